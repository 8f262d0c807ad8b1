package gateway

import "imroute/mesh/wire"

// unreadPhase is how far a program's id is with the stored messages that have waited for it: see node/hold/DESIGN.md.
type unreadPhase uint8

const (
	withoutSync unreadPhase = iota
	catchingUp              // live messages wait in their senders' retry queues
	caughtUp
)

// OffersUnread reports whether the session may sync from its read marks.
func (h *move) OffersUnread() bool { return h.s.role.program != nil && h.HandsOver() }

// MaySyncUnread reports whether the session syncs from its read marks, or is still opening and may do so.
func (h *move) MaySyncUnread() bool {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	return h.unread != withoutSync || h.isPaused()
}

// beginCatchingUp follows a login with keep, and the sync of an id that was started on demand. That sync precedes
// the step Ready, so no live message slips in between. The stored messages that such an id has held back would pass older
// ones. It gets them again, by sync or from its predecessor's list.
func (h *move) beginCatchingUp() {
	s := h.s
	s.mu.Lock()
	defer s.mu.Unlock()
	h.unread = catchingUp
	s.replayer.dropHeldStoredLocked()
}

// CaughtUp admits live messages, which now follow all stored ones that have waited.
func (h *move) CaughtUp() {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	h.unread = caughtUp
}

// unreadRefusal returns why a message must not pass the stored ones, or None. Messages to many pass, because
// nobody would repeat them. So do those for which the handler may be waiting: answers, and its own.
func (h *move) unreadRefusal(o *offer, holder wire.ClientID, instance uint64) wire.Code {
	switch phase := h.unread; {
	case phase == withoutSync:
	case o.stored && o.multicast != nil: // it was dispatched to a session without sync, and the sync will bring it
		return wire.Superseded
	case phase == catchingUp && o.epoch != 0 && !o.answer && o.id.Instance != wire.Sender(holder, instance):
		return wire.NotReady
	}
	return wire.None
}
