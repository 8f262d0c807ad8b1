package coordinator

import (
	"bytes"
	"cmp"
	"context"
	"math/rand/v2"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// This file has the second steps of streams: see store.Reopens and store.Overlaps.

// comparesAtOnce bounds the pieces that are being compared. Each has its whole message in memory.
const comparesAtOnce = 16

var errStopping = wire.Errorf(wire.Timeout, "this node is stopping")

// open stores an open message, and finds out whether its sender is the author.
func (k *Coordinator) open(op store.Op, timeout time.Duration, end func(wire.Outcome)) {
	deadline := clock.Now() + timeout
	op.Author = cmp.Or(op.Author, rand.Uint64()|1) // writerConn may repeat the op
	op.MostOpen = k.cfg.MaxOpenStreams
	k.Do(op, timeout, func(a store.Answer, why *wire.Error) {
		if why == nil && a.Code == store.Reopens {
			if !k.group.Go(func() { end(k.claim(op, a, deadline-clock.Now())) }) {
				end(outcome(a, errStopping))
			}
			return
		}
		o := outcome(a, why)
		if o.Code == wire.Stored {
			o.Claim = wire.ClaimWon
		}
		end(o)
	})
}

// claim follows an open message that was stored before.
func (k *Coordinator) claim(op store.Op, stored store.Answer, timeout time.Duration) wire.Outcome {
	op.Kind, op.Seq, op.Refs = store.Claim, stored.Seq, nil
	answers, err := k.DoAll(k.ctx, max(timeout, time.Millisecond), op)
	if err != nil { // any other code would say that the message is not stored
		return wire.Outcome{Code: wire.Timeout, Text: "the store has not reported who the author is: " + err.Error()}
	}
	claim := store.ClaimOf(answers[0])
	if claim == "" {
		return outcome(answers[0], nil)
	}
	return wire.Outcome{Code: wire.Stored, Seq: uint64(stored.Seq), At: uint64(stored.At), Claim: claim}
}

// addPiece brings an Append or End to the writer, and refuses it if it differs from the stored text.
func (k *Coordinator) addPiece(op store.Op, timeout time.Duration, answer func(store.Answer, *wire.Error)) {
	deadline := clock.Now() + timeout
	op.Strict = true
	compare := func() {
		ctx, cancel := context.WithTimeout(k.ctx, deadline-clock.Now())
		defer cancel()
		if rest, why := k.withoutStored(ctx, op); why != nil {
			answer(store.Answer{}, why)
		} else {
			k.addPiece(rest, max(deadline-clock.Now(), time.Millisecond), answer)
		}
	}
	k.writerConn.Add(op, timeout, func(a store.Answer, why *wire.Error) {
		if why != nil || a.Code != store.Overlaps {
			answer(a, why)
		} else if !k.group.Go(compare) {
			answer(store.Answer{}, errStopping)
		}
	})
}

// withoutStored takes from a piece the bytes that its message has already. Those change only with the
// author, whom the store checks again.
func (k *Coordinator) withoutStored(ctx context.Context, op store.Op) (store.Op, *wire.Error) {
	k.compares <- struct{}{}
	defer func() { <-k.compares }()
	reply, err := k.read(ctx, store.OneMessageQuery(&op))
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return op, wire.Errorf(wire.Timeout, "the stored text could not be read: %v", err)
	}
	if len(reply.Changes) == 0 {
		return op, nil
	}
	m := &reply.Changes[0]
	if m.State == nil || m.State.Edited != 0 || m.State.Exclusive && m.State.Author != op.Author {
		return op, nil // it has changed meanwhile, so the store has another answer now
	}
	stored := m.Payload[min(int(op.ID), len(m.Payload)):]
	same := min(len(stored), len(op.Payload))
	if !bytes.Equal(stored[:same], op.Payload[:same]) {
		return op, wire.Errorf(wire.Refused, "the piece at offset %d differs from the stored text, which has %d bytes: "+
			"another author has written that, or the offset does not count bytes", op.ID, len(m.Payload))
	}
	op.ID, op.Payload = op.ID+uint64(same), op.Payload[same:]
	return op, nil
}
