package coordinator

import (
	"context"
	"log/slog"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/store"
)

// A session that follows no revisions gets a streamed message once, when it ends. The end takes the
// message's place in the order of changes, so nothing waits for it, and a position reports whether a
// client has it.

// bringsMessage reports whether an op is a new message to some recipients.
func bringsMessage(op *store.Op) bool { return op.Kind == store.Send || store.Ends(op.Kind) }

// beginsStream reports whether c is a streamed message whose end follows. A recall deletes the end.
func beginsStream(c *store.Change) bool { return c.Streamed && !c.Gone }

// isPlainMessage reports whether a session that follows no revisions gets c as a message.
func isPlainMessage(c *store.Change) bool {
	return store.Ends(c.Kind) || c.Kind == store.Send && !beginsStream(c)
}

// plain returns the frame of a change for which isPlainMessage is true.
func (l *live) plain() *wire.Shared {
	if l.Kind == store.Send {
		return l.encoded().shared
	}
	if l.whole == nil {
		l.whole = wire.NewShared(store.FrameOf(store.WholeMessage(&l.Change), ""))
	}
	return l.whole
}

// asMulticast returns the plain frame in the form in which the replay lists of all sessions here share it.
func (l *live) asMulticast() *ownership.Multicast {
	if l.multicast == nil {
		l.multicast = &ownership.Multicast{Frame: l.plain()}
	}
	return l.multicast
}

// takesAsMessage reports whether c is an end that the client gets as a message.
func (r *Reader) takesAsMessage(c *store.Change) bool {
	return store.Ends(c.Kind) && !r.follows.Load()
}

// endToShares returns an answer that also gives an ended message to the shared subscriptions.
func (k *Coordinator) endToShares(end store.Op, answer func(store.Answer, *wire.Error)) func(store.Answer, *wire.Error) {
	return func(a store.Answer, why *wire.Error) {
		if why != nil || a.Code != wire.OK || a.Seq == 0 {
			answer(a, why)
			return
		}
		started := k.group.Go(func() {
			defer answer(a, nil) // last, so that the sender's limits bound these reads
			ctx, cancel := context.WithTimeout(k.ctx, defaultTimeout)
			defer cancel()
			reply, err := k.read(ctx, store.OneMessageQuery(&end))
			if err != nil {
				k.log.Write(slog.LevelWarn, "shares", "shared subscriptions without a persistent member miss a streamed message", "err", err)
			} else if len(reply.Changes) > 0 && !reply.Changes[0].Gone {
				k.clients.KeptToShares(&reply.Changes[0].Op)
			}
		})
		if !started {
			answer(a, nil)
		}
	}
}

// mostCounted bounds Reader.counted, from which a recall deletes nothing.
const mostCounted = 256

// recordCountedLocked records an open message of a reply. The client's head of the conversation includes it.
func (r *Reader) recordCountedLocked(c *store.Change) {
	if r.counted == nil || len(r.counted) == mostCounted {
		r.counted = map[wire.MessageID]bool{}
	}
	r.counted[wire.MessageID{Instance: c.Sender, Counter: c.ID}] = true
}

// endsCountedLocked reports, once, whether c ends such a message. It must come as a replay, with a new
// head. Otherwise the client would count it twice, or keep its beginning in the list of conversations.
func (r *Reader) endsCountedLocked(c *store.Change) bool {
	id := wire.MessageID{Instance: c.Sender, Counter: c.ID}
	if !r.takesAsMessage(c) || !r.counted[id] {
		return false
	}
	delete(r.counted, id)
	return true
}
