package hold

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// StoredSender, "node:all", is the sender of the stored messages of IDs.Send, in all instances of a program. No client
// can log in under this name.
const StoredSender = handover.StoredSender

// Sync makes the stored messages that have waited for an id reach Handler.Message: all of them, in the order in
// which they were stored, and before later messages and requests to the id. Those wait within their time-outs, also
// while the store is unavailable. The id's own messages, recalled ones and those that are marked as read are left out.
//
// A message is done when the handler has returned without refusing it, and the cluster then marks it as read. After
// Message.Refuse or a panic, that message and all later stored ones wait for the next holder. An orderly move repeats
// nothing. After a crash or a takeover, the last few may come again, with the same Message.ID.
//
// Read marks belong to a user, so ids such as "car/modem" and "car/radio" share their position. Leave Sync out if
// the marks should say what people have read. Groups count if the id is a persistent member.
type Sync struct {
	// MaxAge marks older messages as done without the handler: see Message.Age. Default: no limit.
	MaxAge time.Duration
}

func (s *Sync) validate() error {
	if s != nil && s.MaxAge < 0 {
		return wire.Errorf(wire.BadRequest, "Sync.MaxAge is %v: want a positive time, or 0 for no limit", s.MaxAge)
	}
	return nil
}

// beginSync asks the node for the stored messages that have waited, if the handler wants them.
func (h *Held) beginSync(handler *Handler) {
	if handler.Sync != nil {
		h.link.Sync(handler.Sync.MaxAge)
	}
}

// leavesStored reports whether the remaining stored messages are left to the next holder, so that no backlog delays a
// move. That needs the seal and no live message in the inbox, which would otherwise pass them. An id
// whose connection was closed for a taker leaves them in any case.
func (h *Held) leavesStored() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.yielding {
		return true
	}
	if h.move == nil || !h.move.sealed || h.link.Waiting() > 0 {
		return false
	}
	h.move.final = true
	return true
}
