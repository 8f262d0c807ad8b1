package gateway

import (
	"math"
	"time"

	"imroute/mesh/wire"
)

// Pieces of streams would use up any rate, but lose nothing by waiting: their author joins them. So they
// leave a part of the burst to messages, which are refused. In turn, a part of each rate is theirs.
const (
	pieceBurstDivisor = 3
	pieceRateDivisor  = 2
)

// chargePiece is charge for a piece of a stream.
func (ts *tenants) chargePiece(t *tenant, own *meter, size int, now int64) (wait int64, why Drop) {
	common := ts.budgetOf(t, own)
	commonWait, _ := common.charge(ts.limiting.Burst/pieceBurstDivisor, size, now)
	if commonWait == 0 {
		return 0, 0
	}
	reserved := common
	reserved.client, reserved.tenant, reserved.divisor = &own.pieces, &t.meter.pieces, pieceRateDivisor
	if wait, why = reserved.charge(ts.limiting.Burst/pieceRateDivisor, size, now); wait != 0 {
		return min(wait, commonWait), why
	}
	return common.charge(math.MaxInt64, size, now) // as a debt, so that the limit holds for the sum
}

// pacePiece waits until a metered session may send a piece. The heartbeat of an open stream is free.
func (r *reader) pacePiece(f *wire.Frame) {
	stream := r.ownStreams().Piece(f)
	if len(f.Payload) == 0 && f.Data == "" && f.End == 0 && r.ownStreams().Free(stream, f.ID, r.s.g.coarseNow()) {
		return
	}
	r.paceBy(r.s.g.tenants.chargePiece, len(f.Payload))
	if f.End != 0 {
		r.ownStreams().Forget(stream)
	}
}

// ownStreams is for the session's read goroutine only.
func (r *reader) ownStreams() *heartbeats {
	if r.streams.Load() == nil {
		r.streams.Store(newHeartbeats())
	}
	return r.streams.Load()
}

// keepStreamsAlive follows a pause in which the session has read nothing, and so no heartbeats either.
func (r *reader) keepStreamsAlive(pause time.Duration) {
	streams := r.streams.Load()
	if streams == nil {
		return
	}
	for _, stream := range streams.Due(pause) {
		r.s.g.cfg.Backend.SendHeartbeat(r.s.client, stream, func() { streams.Forget(stream) })
	}
}
