package hold

import (
	"cmp"
	"math"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/transport/handover"
)

// StoredSender, "node:all", is the sender of the stored messages of IDs.Send, in all instances of a program. No client
// can log in under this name.
const StoredSender = handover.StoredSender

// Sync delivers the stored messages that have waited for an id to Handler.Message. All of them arrive, in the order in
// which they were stored, and before later messages and requests to the id. Later messages and requests wait within
// their time-outs, also while the store is unavailable. Recalled messages, those that are marked as read, and the id's
// own messages to others are left out. A message that the id stores for itself arrives from StoredSender.
//
// A message is done when the handler has returned without refusing it, and the cluster then marks it as read. An orderly
// move causes no duplicates. After a crash, the last few messages may come again, with the same Message.ID.
//
// If the handler calls Message.Refuse or panics, or if the holder stops, the message is delivered again: see
// Message.Attempt. The pause doubles from half a second up to a minute. Later stored messages wait meanwhile, and live
// ones and requests do not. An id with Handler.Conn does not try again: that message and all later stored ones wait for
// the next holder.
//
// Read marks belong to a user, so ids such as "car/modem" and "car/radio" share their position. Leave Sync out if
// the marks should record what people have read. Groups count if the id is a persistent member.
type Sync struct {
	// MaxAge marks older messages as done without the handler: see Message.Age. Default: no limit.
	MaxAge time.Duration
	// MaxAttempts is how often a message is tried. Then it is set aside for an operator, and the next one starts: see
	// `imctl failed`. Default 10, which takes about three minutes.
	MaxAttempts int
}

func (s *Sync) validate() error {
	switch {
	case s == nil:
	case s.MaxAge < 0:
		return wire.Errorf(wire.BadRequest, "Sync.MaxAge is %v: want a positive time, or 0 for no limit", s.MaxAge)
	case s.MaxAttempts < 0 || s.MaxAttempts > math.MaxInt32:
		return wire.Errorf(wire.BadRequest, "Sync.MaxAttempts is %d: want 1 to %d, or 0 for the default", s.MaxAttempts, math.MaxInt32)
	}
	return nil
}

// beginSync asks the node for the stored messages that have waited, if the handler wants them.
func (h *Held) beginSync(handler *Handler) {
	if handler.Sync == nil {
		return
	}
	maxAttempts := cmp.Or(handler.Sync.MaxAttempts, handover.DefaultAttempts)
	if handler.Conn != nil { // the failure is probably that of the connection, which only the next holder can replace
		maxAttempts = 0
	}
	h.link.Sync(handler.Sync.MaxAge, maxAttempts)
}

// firstWorkWait is how long an id that has handled nothing may still be waiting for its first stored message.
const firstWorkWait = 5 * time.Second

// releaseIdle answers ondemand.Request.ReleaseIdle.
func (k *kind) releaseIdle() {
	movable, staying := k.movable()
	idle := map[*Held]time.Duration{}
	for _, h := range movable {
		if idle[h] = time.Since(h.lastActive()); h.handled.Load() == 0 {
			idle[h] -= firstWorkWait
		}
	}
	for _, h := range ondemand.Surplus(idle, len(movable)+staying, k.Limit) {
		h.noteReason("idle, and other ids had work")
		h.letGo(handover.Release, wire.Bye)
	}
}
