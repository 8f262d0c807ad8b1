package lane

import (
	"encoding/binary"
	"fmt"

	"imroute/mesh/wire"
)

// ackBytesDue is the number of received bytes after which an ack is sent at once.
const ackBytesDue = 64 << 10

// read handles records until the stream ends. It waits only for bytes.
func (a *attachment) read() error {
	a.now = a.s.millis() // the hello may have brought more
	for {
		kind, body, err := a.in.next()
		if err != nil {
			return err
		}
		if kind == 0 { // a batch is complete: take the lock once for all of it
			if a.messages > 0 {
				a.s.cfg.Handler.Handled(a.s)
			}
			a.publish()
			if err := a.in.fill(); err != nil {
				return fmt.Errorf("lane: read: %w", err)
			}
			a.now = a.s.millis()
			continue
		}
		a.bytes += headBytes + len(body)
		if err := a.handle(kind, body); err != nil {
			return err
		}
	}
}

func (a *attachment) handle(kind byte, body []byte) error {
	if (a.nextMessage == 0) != (kind == kindResume) {
		return fmt.Errorf("%w: a record of kind %d out of place", ErrMalformed, kind)
	}
	switch kind {
	case kindMessage, kindDefine, kindShort:
		return a.message(kind, body)
	case kindStatus:
		return a.status(body)
	case kindAck:
		return a.ack(body)
	case kindClock:
		a.s.peer.clock.Heard(int64(binary.BigEndian.Uint64(body)), a.now)
		return nil
	case kindResume:
		return a.resume(body)
	}
	return fmt.Errorf("%w: a second hello", ErrMalformed)
}

// resume sets where the peer continues. The peer must not leave anything out.
func (a *attachment) resume(body []byte) error {
	p := &a.s.peer
	message, status := readPair(body)
	if message == 0 || status == 0 {
		return fmt.Errorf("%w: resume from zero", ErrMalformed)
	}
	if !p.resumed {
		p.message, p.status = message-1, status-1
	}
	if message > p.message+1 || status > p.status+1 {
		return fmt.Errorf("%w: resume from message %d and status %d, but %d and %d were the last accepted",
			ErrMalformed, message, status, p.message, p.status)
	}
	p.resumed = true
	a.nextMessage, a.nextStatus = message, status
	return nil
}

func (a *attachment) message(kind byte, body []byte) error {
	s := a.s
	seq := a.nextMessage
	a.nextMessage++
	if seq <= s.peer.message {
		return nil
	}
	if err := s.peer.decodeReceived(kind, body, &s.fwd); err != nil {
		return fmt.Errorf("%w: message %d: %w", ErrMalformed, seq, err)
	}
	ref := s.fwd.Ref
	if a.full {
		return ErrStatusFull // the Handler must not see the message: a refusal would have no room
	}
	code, index, text := wire.Timeout, uint64(0), "" // the sender gave up: nobody may get the message any more
	theirs, _ := s.peer.clock.Now(a.now)
	if remaining(&s.fwd, theirs) {
		code, index, text = s.cfg.Handler.Message(s, seq, &s.fwd)
	}
	s.peer.message = seq
	a.messages++
	if code == wire.None {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queueStatusLocked(&wire.Status{Seq: seq, Ref: ref, Code: code, Index: index, Text: text})
	s.nack = s.statuses.last
	a.full = s.statusesFullLocked()
	a.checkStatusesLocked()
	s.wakeLocked()
	return nil
}

func (a *attachment) status(body []byte) error {
	s := a.s
	seq := a.nextStatus
	a.nextStatus++
	if seq <= s.peer.status {
		return nil
	}
	var st wire.Status
	if err := wire.DecodeStatus(body, &st); err != nil {
		return fmt.Errorf("%w: status %d: %w", ErrMalformed, seq, err)
	}
	if st.Seq == 0 {
		s.peer.status = seq
		s.cfg.Handler.Status(s, st, nil)
		return nil
	}
	found, err := s.kept(st.Seq)
	if err != nil {
		return fmt.Errorf("lane: queued message %d cannot be read: %w", st.Seq, err)
	}
	if !found {
		return fmt.Errorf("%w: status %d refuses message %d, which is not open", ErrMalformed, seq, st.Seq)
	}
	s.peer.status, s.peer.nacked = seq, st.Seq
	s.cfg.Handler.Status(s, st, &s.fwd)
	return nil
}

// kept reads a message of this side into fwd, if the peer may refuse the message now. The message's
// bytes stay valid: only this goroutine handles acks.
func (s *Session) kept(seq uint64) (found bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if seq <= s.msgs.acked || seq <= s.peer.nacked || seq > s.msgs.sentEver {
		return false, nil
	}
	kind, body := s.msgs.find(seq)
	if kind == 0 {
		return false, nil
	}
	err = s.defs.decodeKept(kind, body, &s.fwd)
	remaining(&s.fwd, s.millis())
	return true, err
}

func (a *attachment) ack(body []byte) error {
	s := a.s
	message, status := readPair(body)
	s.peer.knewUs = true // a peer acknowledges only after it has read our resume
	s.mu.Lock()
	if message > s.msgs.sent || status > s.statuses.sent {
		defer s.mu.Unlock()
		return fmt.Errorf("%w: ack of message %d and status %d, only %d and %d were sent",
			ErrMalformed, message, status, s.msgs.sent, s.statuses.sent)
	}
	news := message > s.msgs.acked // an ack may bring news of statuses only
	s.msgs.ack(message)
	s.statuses.ack(status)
	s.mu.Unlock()
	if news {
		s.cfg.Handler.Acked(s, message)
		s.settle(message)
	}
	return nil
}

// publish lets the writer acknowledge the batch.
func (a *attachment) publish() {
	s := a.s
	if a.bytes == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t := &s.taken
	t.message, t.status = s.peer.message, s.peer.status
	t.bytes += a.bytes
	a.bytes, a.messages = 0, 0
	a.full = s.statusesFullLocked()
	if !t.wanted() || !s.idle {
		return
	}
	if t.due = t.due || t.bytes >= ackBytesDue; t.due {
		s.wakeLocked()
	} else {
		a.armLocked()
	}
}
