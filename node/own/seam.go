package own

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/seam"
)

// owning implements seam.Owning.
type owning struct{ l *Life }

func init() {
	seam.OwningOf = func(life any) seam.Owning { return owning{life.(*Life)} }
}

func (o owning) Hold(ctx context.Context, h any, ifFree bool, waiting func(time.Duration)) (epoch wire.Epoch, met bool, err error) {
	epoch, err = o.l.hold(ctx, h.(Holder), ifFree, waiting, &met)
	return epoch, met, err
}

func (o owning) Agreed() uint64 { return o.l.proposer.agreed.Load() }
func (o owning) Gather()        { o.l.proposer.gather() }
func (o owning) Flush()         { o.l.proposer.flush() }
