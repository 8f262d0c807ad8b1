package gateway

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/idempotency"
	"imroute/node/internal/base/work"
)

const (
	maxBlockFrames = 64               // that wait in one session
	blockTimeout   = 15 * time.Second // a change may have to wait for the lease of a dead node
)

// blocking answers the frames block, unblock and blocked of one session, in their order.
type blocking struct {
	group  work.Group
	frames work.Queue[*wire.Frame]
	cancel context.CancelFunc
}

// block takes one of these frames. It runs on the read goroutine, and does not wait for the answer.
func (r *reader) block(f *wire.Frame) {
	if r.blocking == nil {
		ctx, cancel := context.WithCancel(context.Background())
		b := &blocking{cancel: cancel}
		answer := func(one []*wire.Frame) { r.answerBlock(ctx, one[0]) }
		b.frames = work.Queue[*wire.Frame]{Group: &b.group, Limit: maxBlockFrames, Batch: 1, Do: answer}
		r.blocking = b
	}
	if r.blocking.frames.Add(f.Clone()) != nil {
		r.s.Result(f.ID, wire.Overloaded, "", "wait for the results of earlier blocks")
	}
}

// end gives up the frames that have no answer yet. b may be nil.
func (b *blocking) end() {
	if b != nil {
		b.cancel()
		b.group.Wait()
	}
}

func (r *reader) answerBlock(ctx context.Context, f *wire.Frame) {
	s := r.s
	ctx, cancel := context.WithTimeout(ctx, blockTimeout)
	defer cancel()
	user := wire.ClientID{Tenant: s.client.Tenant, ID: s.client.User()}
	var list []string
	var err error
	switch {
	case ctx.Err() != nil: // the session has ended
		return
	case f.Type == wire.TypeBlocked:
		list, err = s.g.services.Blocks.Blocked(ctx, user)
	default:
		stamp := wire.Stamp{Caller: wire.Sender(s.client, s.ID().Instance), Number: f.Order}
		err = s.g.services.Blocks.SetBlocked(idempotency.With(ctx, idempotency.NewCall(stamp)), user, f.To, f.Type == wire.TypeBlock)
	}
	if err != nil {
		why := wire.ErrorOf(err, wire.Unavailable)
		s.Result(f.ID, why.Code, "", why.Text)
		return
	}
	for len(list) > 0 {
		n := wire.WatchIDs(list)
		s.control(&wire.Frame{Type: wire.TypeBlocked, ID: f.ID, IDs: list[:n]})
		list = list[n:]
	}
	s.Result(f.ID, wire.OK, "", "")
}
