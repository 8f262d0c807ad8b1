package api

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// gapWait is how long a piece waits for earlier ones.
const gapWait = 5 * time.Second

// Append adds a piece to an open message. Requests that are under way together may overtake each other,
// so a piece that leaves a gap is tried again for a while.
func (s *Service) Append(ctx context.Context, of admin.ConversationRef, seq uint64, p admin.Piece) error {
	op := revisionOf(store.Append, of, seq, p.Payload)
	op.Author = AuthorOf(p.Author)
	if op.ID = uint64(p.Offset); p.End {
		op.Kind, op.Failed, op.Data = store.End, p.Incomplete, string(p.Data)
	}
	pauses := backoff.Policy{First: 4 * time.Millisecond, Max: 50 * time.Millisecond, Jitter: backoff.Around}
	for try, until := 0, clock.Now()+gapWait; ; try++ {
		answer, err := s.doOnce(ctx, op)
		if err != nil {
			return err
		}
		if answer.Code != wire.OutOfOrder || clock.Now() > until || !clock.Sleep(ctx, pauses.Pause(try)) {
			return revisionRefusal(op.Kind, answer)
		}
	}
}

// AuthorOf returns the number that stands for a back end's name of an author, or 0 for none.
func AuthorOf(name string) uint64 {
	if name == "" {
		return 0
	}
	sum := sha256.Sum256([]byte(name))
	return binary.BigEndian.Uint64(sum[:]) | 1
}

// Stop ends an open message with its text so far.
func (s *Service) Stop(ctx context.Context, of admin.ConversationRef, seq uint64) error {
	return s.revise(ctx, revisionOf(store.Stop, of, seq, nil))
}

// SetData replaces the data of a message.
func (s *Service) SetData(ctx context.Context, of admin.ConversationRef, seq uint64, data admin.JSON, author string) error {
	op := revisionOf(store.SetData, of, seq, []byte(data))
	op.Author = AuthorOf(author)
	return s.revise(ctx, op)
}
