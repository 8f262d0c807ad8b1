package gateway

import (
	"cmp"
	"context"
	"time"

	"imroute/mesh/wire"
	nodeclock "imroute/node/clock"
	"imroute/node/internal/routing/handover"
)

// handoverState is the node's side of an orderly move: see node/hold/DESIGN.md. Guarded by Session.mu.
type handoverState struct {
	timeout time.Duration // that the holder needs to finish
	refusal wire.Code     // for new messages; None: they are accepted

	// Set by seal.
	finished chan struct{} // closed when done is set
	deadline time.Duration // on the clock of Gateway.now
	expected bool          // a successor is likely
	done     bool
}

// closeGrace is how long a sealed session outlasts its work. In that time a takeover replaces its route, so
// that the id is never offline.
const closeGrace = 2 * time.Second

// newHandover returns nil for a login without an offer.
func newHandover(login *wire.Frame) *handoverState {
	switch login.Handover {
	case handover.Offer:
		return &handoverState{timeout: finishTimeout(login)}
	case handover.Paused:
		return &handoverState{timeout: finishTimeout(login), refusal: wire.NotReady}
	}
	return nil
}

func finishTimeout(f *wire.Frame) time.Duration {
	return min(time.Duration(f.TimeoutMS)*time.Millisecond, handover.MaxTimeout)
}

// HandsOver reports whether the session belongs to a program that finishes its work before its id moves. Such
// a session takes answers with AckOwner at any time and in any order, because its handlers wait for them.
func (s *Session) HandsOver() bool { return s.handover != nil }

// HandOver lets such a program finish before a takeover. It returns when the program has, when its time is
// up, or when ctx ends. The caller must still close the session and wait for its fence.
func (s *Session) HandOver(ctx context.Context) {
	if s.handover == nil || !s.seal(wire.Replaced, handover.MaxTimeout, false) {
		return
	}
	s.mu.Lock()
	finished, left := s.handover.finished, s.handover.deadline-s.g.now()
	s.mu.Unlock()
	select {
	case <-finished:
	case <-s.fenced:
	case <-time.After(left):
	case <-ctx.Done():
	}
}

const (
	streamsPoll   = 100 * time.Millisecond
	minFinishTime = time.Second // what open streams leave of a drain's time
)

// sealAfterStreams seals the session when its streams have ended, or shortly before a deadline on the clock of
// Gateway.now. It does not wait.
func (s *Session) sealAfterStreams(code wire.Code, deadline time.Duration) {
	left := deadline - s.g.now()
	if streaming := s.g.cfg.Streaming; left > minFinishTime && streaming != nil && streaming(s.client) {
		time.AfterFunc(streamsPoll, func() { s.sealAfterStreams(code, deadline) })
		return
	}
	s.seal(code, max(left, minFinishTime), true)
}

// seal refuses further messages, and tells the program after the last accepted one. The session ends with
// code. Only the first call counts. seal returns false if the session is not open.
func (s *Session) seal(code wire.Code, limit time.Duration, expected bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.handover
	if s.closing || s.phase != open {
		return false
	}
	if h.finished != nil {
		return true
	}
	limit = min(limit, h.timeout)
	h.refusal, h.expected = wire.NotOwner, expected
	h.finished, h.deadline = make(chan struct{}), s.g.now()+limit
	s.goawayAt, s.goawayCode = h.deadline+closeGrace, code
	s.rearmLocked()
	_ = s.dlv.add(s.conn.Codec, &wire.Frame{ // the binary form encodes every frame
		Type: wire.TypeGoaway, Code: code, Handover: handover.Sealed,
		TimeoutMS: wire.Deadline(uint32(limit.Milliseconds()), nodeclock.Now().Milliseconds()),
	})
	s.wakeLocked()
	return true
}

// handoverRefusalLocked returns why a session that is paused or sealed does not take a message, or None.
func (s *Session) handoverRefusalLocked(o *offer) wire.Code {
	h := s.handover
	if h.refusal == wire.None || o.answer || o.stored {
		return wire.None
	}
	state, _, _ := s.dedupe.look(o.id.Instance, o.id.Counter)
	switch {
	case state == repeated, state == forgotten && o.repeats == inOrder:
		return wire.None // it gets its first result, and must not reach the successor too
	case o.id.Instance == wire.Sender(s.client, s.id.Instance):
		return wire.Unavailable // the holder would wait for itself
	}
	h.expected = h.expected || o.epoch != 0 // somebody is calling this very id
	return h.refusal
}

// handoverStep takes a step from the program. An error ends the session.
func (s *Session) handoverStep(f *wire.Frame) *wire.Error {
	switch f.Handover {
	case handover.Ready:
		s.unpause(wire.None, finishTimeout(f))
	case handover.Failed:
		s.unpause(wire.Unavailable, finishTimeout(f))
	case handover.Release, handover.Move:
		s.seal(cmp.Or(f.Code, wire.Bye), handover.MaxTimeout, f.Handover == handover.Move)
	case handover.Finished:
		return s.handedOver()
	}
	return nil
}

func (s *Session) unpause(refusal wire.Code, timeout time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if h := s.handover; h.finished == nil {
		h.refusal, h.timeout = refusal, timeout
	}
}

// handedOver ends a session whose program has finished, unless a takeover or the program is about to.
func (s *Session) handedOver() *wire.Error {
	s.mu.Lock()
	h := s.handover
	if h.finished == nil || h.done {
		s.mu.Unlock()
		return nil
	}
	h.done = true
	close(h.finished)
	s.goawayAt = s.g.now() + closeGrace
	s.rearmLocked()
	code, expected := s.goawayCode, h.expected
	s.mu.Unlock()
	if code == wire.Replaced {
		return nil
	}
	if expected && s.g.cfg.Moving != nil {
		s.g.cfg.Moving(s.client)
	}
	if code == wire.Bye {
		return nil
	}
	return &wire.Error{Code: code}
}

// servesHandovers reports whether a login is that of the node's own program while its ids are still finishing.
// Their handlers may be the first to send in its name.
func (s *Session) servesHandovers(login *wire.Frame) bool {
	if owner, program := s.Program(); !program || owner != nil || login.Handover != 0 {
		return false
	}
	for other := range s.g.Sessions {
		if other.HandsOver() {
			return true
		}
	}
	return false
}
