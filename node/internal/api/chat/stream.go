package chat

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/clock"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/history"
)

// gapWait is how long a piece waits for earlier ones.
const gapWait = 5 * time.Second

// Append adds a piece to an open message. Requests that are under way together may overtake each other,
// so a piece that leaves a gap is tried again for a while.
func (a *Calls) Append(ctx context.Context, of admin.ConversationRef, seq uint64, p admin.Piece) error {
	op := revisionOf(history.Append, of, seq, p.Payload)
	if op.ID = uint64(p.Offset); p.End {
		op.Kind = history.End
	}
	pauses := backoff.Policy{First: 4 * time.Millisecond, Max: 50 * time.Millisecond, Jitter: backoff.Around}
	for try, until := 0, clock.Now()+gapWait; ; try++ {
		answer, err := a.do(ctx, op)
		if err != nil {
			return err
		}
		if answer.Code != wire.OutOfOrder || clock.Now() > until || !clock.Sleep(ctx, pauses.Pause(try)) {
			return refusalOf(op.Kind, answer)
		}
	}
}
