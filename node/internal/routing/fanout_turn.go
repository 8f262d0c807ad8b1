package routing

import (
	"runtime"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
)

// takeTurn moves the oldest messages to turn: at least one, and more if they have the same
// recipients.
func (q *fanoutQueue) takeTurn(turn []*fanoutMessage) (_ []*fanoutMessage, bytes int) {
	first := q.messages[0]
	for _, m := range q.messages {
		alike := m.address.named() && m.address == first.address && m.incarnation == first.incarnation && m.stored == first.stored
		if m != first && (!alike || m.after > first.after || len(turn) == fanoutTurn || bytes+m.bytes > fanoutTurnBytes) {
			break
		}
		turn, bytes = append(turn, m), bytes+m.bytes
	}
	clear(q.messages[:len(turn)])
	q.messages = q.messages[len(turn):]
	return turn, bytes
}

// serve gives a queue its turn, and returns the bytes of its messages and the result of deliver. Queueing
// costs far less than writing, so messages that arrive meanwhile still join the same writes.
func (f *fanout) serve(q *fanoutQueue, cork *ownership.Cork) (bytes int, rest func()) {
	defer cork.Release()
	var room [fanoutTurn]*fanoutMessage
	for count := 0; count < fanoutTurn && rest == nil; {
		f.mu.Lock()
		if count > 0 && (len(q.messages) == 0 || !q.messages[0].address.named() || q.bytes > fanoutTurnBytes) {
			f.mu.Unlock()
			break
		}
		if next := q.messages[0]; next.mustWait() {
			f.mu.Unlock()
			return bytes, next.awaitStored
		}
		turn, size := q.takeTurn(room[:0])
		f.mu.Unlock()
		count, bytes = count+len(turn), bytes+size
		setCork(turn, cork)
		rest = f.deliver(turn)
	}
	return bytes, rest
}

var _ ownership.Corking = (*fanoutMessage)(nil)

func (m *fanoutMessage) Cork() *ownership.Cork { return m.cork }

func setCork(turn []*fanoutMessage, cork *ownership.Cork) {
	for _, m := range turn {
		m.cork = cork
	}
}

// deliver gives the messages of a turn to every session in their address. If some sessions must be
// checked first, it returns a function that does the rest and may wait for the store.
func (f *fanout) deliver(turn []*fanoutMessage) (rest func()) {
	now, reported := time.Now(), false
	turn = slices.DeleteFunc(turn, func(m *fanoutMessage) bool {
		overdue := !m.multicast.Deadline.IsZero() && !now.Before(m.multicast.Deadline)
		if overdue && !reported { // the messages of a turn have the same recipients
			m.reportLoss()
			reported = true
		}
		if overdue {
			m.answer()
		}
		return overdue
	})
	if len(turn) == 0 {
		return nil
	}
	n := 0
	give := func(s Session) bool {
		f.give(turn, s)
		if n++; n%fanoutYield == 0 {
			runtime.Gosched() // other messages must not wait for thousands of sessions
		}
		return true
	}
	if !turn[0].address.named() {
		turn[0].recipients(give)
		endTurn(turn, true)
		return nil
	}
	unchecked, guests := turn[0].audience()
	unchecked.each(give)
	if len(guests) > 0 {
		return f.admission(slices.Clone(turn), guests)
	}
	endTurn(turn, true)
	return nil
}

// admission returns the end of a turn in a private group.
func (f *fanout) admission(turn []*fanoutMessage, guests []*Member) func() {
	setCork(turn, nil) // the rest runs on other goroutines
	return func() {
		decided := f.r.admit(turn[0].address.to, guests, func(s Session) { f.give(turn, s) })
		endTurn(turn, decided)
	}
}

// audience returns the sessions that get m at once, and those whose access must be checked.
func (m *fanoutMessage) audience() (unchecked audience, guests []*Member) {
	all := m.r.audienceOf(m.incarnation, m.address)
	switch guarded := m.r.guarded(m.address, all); {
	case guarded && m.stored:
		return audience{}, all.guests()
	case guarded:
		return audience{members: all.members}, all.guests()
	case m.stored:
		return audience{members: all.guests()}, nil
	}
	return all, nil
}

func (f *fanout) give(turn []*fanoutMessage, s Session) {
	reached := uint64(0)
	for _, m := range turn {
		if m.giveTo(s) {
			reached++
		}
	}
	f.r.stats.FanoutReached.Add(reached)
}

// endTurn notes that every session got the messages. decided is false if the access of some is
// unknown.
func endTurn(turn []*fanoutMessage, decided bool) {
	for _, m := range turn {
		m.multicast = nil // the receipts keep m, and its bytes are not reserved any more
		if m.reply != nil {
			m.given(decided)
		}
	}
}

// giveTo reports whether s took the message.
func (m *fanoutMessage) giveTo(s Session) bool {
	if m.stored {
		return s.QueueShared(m.multicast.Frame) == wire.None
	}
	if m.reply != nil {
		m.addRecipients(1)
	}
	code := s.DeliverMulticast(m.multicast)
	switch {
	case m.reply == nil:
	case code == wire.None && m.multicast.Ack == wire.AckNone: // a publish: no receipt follows
		m.receipt(wire.Outcome{Code: wire.Delivered, Count: 1})
	case code == wire.None:
	case code == wire.NotOwner: // the client is logging in, or has left and is not expected back
		m.receipt(wire.Outcome{Code: code})
	case code == wire.Gone: // a replay list that its client has fetched, or a client that has closed
		m.addRecipients(-1)
	default:
		m.Receipt(s.Client(), 0, code)
	}
	return code == wire.None
}

func (m *fanoutMessage) addRecipients(n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.open += n
	m.offered += n
}

// given notes that every session got the message.
func (m *fanoutMessage) given(decided bool) {
	m.mu.Lock()
	m.done, m.undecided = true, !decided
	m.open--
	last := m.open == 0
	m.mu.Unlock()
	if last {
		m.answer()
	}
}
