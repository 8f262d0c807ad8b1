package walltime

import (
	"context"
	"errors"

	"imroute/mesh/wire"
)

// Caller sends calls to other nodes, as quorum.Client does.
type Caller interface {
	Ask(ctx context.Context, to wire.NodeID, kind wire.CallKind, req, reply any) error
}

// Ask reads a voter's clock. Releases up to 0.4.0 refuse the call, but have the time among their details.
func Ask(ctx context.Context, c Caller, voter wire.NodeID) (r Reading, err error) {
	err = c.Ask(ctx, voter, wire.CallClock, struct{}{}, &r)
	if refusal, ok := errors.AsType[*wire.Error](err); ok && refusal.Code != wire.Overloaded {
		var detail struct { // a part of admin.Detail
			ClockMS uint64 `cbor:"clock_ms"`
		}
		err = c.Ask(ctx, voter, wire.CallDetail, struct{}{}, &detail)
		r.System = int64(detail.ClockMS)
	}
	return r, err
}

// Answer answers wire.CallClock.
func (c *Clock) Answer(context.Context, wire.NodeID, *struct{}) (*Reading, error) {
	return new(c.Reading()), nil
}
