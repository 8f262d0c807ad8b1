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

// Sync gives an id a queue of jobs, as each id of a Kind has, and sets the rules of that queue. A job is a stored direct
// message. It waits until Handler.Message has returned without refusing it, also while nobody holds the id, and whatever
// retention rules say. Jobs run one at a time, in the order in which they were stored. An orderly move causes no duplicates.
// After a crash, the last few may come again, with the same Message.ID, unless they were committed: see Held.Commit.
//
// If the handler calls Message.Refuse or panics, or if the holder dies, the job is tried again: see Message.Attempt. The pause
// doubles from half a second up to a minute. Later jobs wait meanwhile, and live messages and requests do not. See also
// client.Permanent and client.RetryAfter. An id with Handler.Conn does not try again: that job and all later ones wait for
// the next holder.
//
// With Sync, the stored messages of the id's persistent groups count as jobs too, and live messages and requests wait within
// their time-outs for the jobs that were stored before the id was opened, also while the store is unavailable. A message that
// the id stores for itself arrives from StoredSender.
//
// A job that is also a chat message is marked as read when it is done. Read marks belong to a user, so ids such as "car/modem"
// and "car/radio" share their position. Leave Sync out if the marks should record what people have read.
type Sync struct {
	// MaxAge skips older jobs, whose status is then client.MessageExpired: see Message.Age. Default: no limit.
	MaxAge time.Duration
	// MaxAttempts is how often a job is tried. Then it is set aside for an operator, and the next one starts: see
	// `imctl failed`. Default: no limit, so no job overtakes one that fails.
	MaxAttempts int
}

func (s *Sync) validate() error {
	switch {
	case s == nil:
	case s.MaxAge < 0:
		return wire.Errorf(wire.BadRequest, "Sync.MaxAge is %v: want a positive time, or 0 for no limit", s.MaxAge)
	case s.MaxAttempts < 0 || s.MaxAttempts > math.MaxInt32:
		return wire.Errorf(wire.BadRequest, "Sync.MaxAttempts is %d: want 1 to %d, or 0 for no limit", s.MaxAttempts, math.MaxInt32)
	}
	return nil
}

// beginSync asks the node for the stored messages that have waited, if the handler wants them.
func (h *Held) beginSync(handler *Handler) {
	if handler.Sync == nil {
		return
	}
	maxAttempts := cmp.Or(handler.Sync.MaxAttempts, handover.NoAttemptLimit)
	if handler.Conn != nil { // the failure is probably that of the connection, which only the next holder can replace
		maxAttempts = 0
	}
	h.link.Sync(handler.Sync.MaxAge, maxAttempts)
}

// onRests gives the id's place to the next one with jobs, unless callers have come meanwhile.
func (h *Held) onRests() {
	if !h.crowded.Load() {
		return
	}
	h.mu.Lock()
	isUsed := h.streamingLocked() || h.began.Load() != 0 || h.link.Waiting() > 0
	h.mu.Unlock()
	if !isUsed {
		h.noteReason("idle, and other ids had work")
		h.letGo(handover.Release, wire.Bye)
	}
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
