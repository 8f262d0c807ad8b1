package gateway

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/front"
	"imroute/node/internal/front/gate"
	"imroute/node/internal/seam"
)

// spoken is the part of a session whose front has a front.Protocol in place of a codec.
type spoken struct {
	front.Protocol
	handling atomic.Bool // the read goroutine is busy, so the client cannot be heard
	resting  bool        // owned by the read goroutine
	begun    bool        // likewise: it has read past the login

	// Guarded by Session.mu.
	letters  []letter
	held     bool // the first letter waits for Resume
	answered bool // Reply has queued the answer to the login

	unwritten []front.Letter // fixed once the session is fenced
}

// awaitsFixedWindowLocked reports whether the letters wait for a window that cannot grow.
func (s *Session) awaitsFixedWindowLocked() bool {
	if s.spoken == nil || !s.spoken.held {
		return false
	}
	windowed, ok := s.spoken.Protocol.(front.Windowed)
	return ok && windowed.FixedWindow()
}

// speak gives a new session the protocol of its front.
func (s *Session) speak(stream front.ByteStream) {
	s.spoken = &spoken{Protocol: s.conn.front.Speak(stream, host{s})}
	s.spoken.handling.Store(true) // until the client is welcome
	s.conn.Codec = protocolCodec{protocol: s.spoken.Protocol}
}

// protocolCodec lets the steps that all sessions share use a protocol: the login and the last words.
type protocolCodec struct {
	front.Codec // nil: frames and messages do not pass the codec
	protocol    front.Protocol
}

func (c protocolCodec) Login(f *wire.Frame) (front.Codec, error) {
	f.Type = wire.TypeLogin
	return c, c.protocol.Login()
}

func (c protocolCodec) Limit(maxPayload int, room *wire.Room) { c.protocol.Limit(maxPayload, room) }
func (c protocolCodec) Release()                              { c.protocol.Release() }
func (c protocolCodec) Size(f *wire.Frame) int                { return wire.FrameSize(f) }

func (c protocolCodec) Append(dst []byte, kick *wire.Frame) ([]byte, error) {
	out := c.protocol.AppendKick(dst, kick)
	if len(out) == len(dst) {
		return dst, wire.ErrMalformed // the protocol just closes
	}
	return out, nil
}

// recogniseByProtocol is recognise for a session with a protocol.
func (s *Session) recogniseByProtocol() *wire.Error {
	ctx, done := s.untilClosed()
	defer done()
	if why := s.g.awaitAccepting(ctx); why != nil {
		return why
	}
	s.id = wire.SessionID{Instance: max(rand.Uint64(), 1), Attempt: 1}
	id, why := s.spoken.Identify(s.g.gate.Context(ctx))
	s.client = id.Client // also for the log, if the login is refused
	if why != nil {
		return why
	}
	s.grants.Store(id.Grants.For(s.client))
	if !id.Expires.IsZero() {
		s.mu.Lock()
		s.expireLocked(id.Expires)
		s.mu.Unlock()
	}
	return nil
}

// Forgetful reports whether the client's protocol cannot tell the node that two logins come from
// the same program. The limit on takeovers does not apply to such a client, which may just
// reconnect.
func (s *Session) Forgetful() bool { return s.spoken != nil }

// OwnTopics returns the subscriptions that the session's protocol serves without the node's router.
func (s *Session) OwnTopics() []string {
	if s.spoken == nil {
		return nil
	}
	if p, ok := s.spoken.Protocol.(seam.Subscriber); ok {
		return p.OwnTopics()
	}
	return nil
}

// Protocol returns the protocol of a client that does not speak in frames, and otherwise nil.
func (s *Session) Protocol() front.Protocol {
	if s.spoken == nil {
		return nil
	}
	return s.spoken.Protocol
}

// startProtocol lets the protocol welcome a client that is registered.
func (s *Session) startProtocol(ctx context.Context) *wire.Error {
	defer s.listen()
	s.g.gate.Pass(gate.Continuing) // a whole batch is registered at once
	return s.spoken.Start(ctx)
}

// listen starts to count the client's silence.
func (s *Session) listen() {
	s.hear()
	s.spoken.handling.Store(false)
}

// readProtocol is the read goroutine of a session with a protocol. The runtime does not shrink a stack
// to its first size again, so a new goroutine takes over when the client rests.
func (s *Session) readProtocol() {
	if why := s.serveProtocol(); why != nil {
		s.end(why)
		return
	}
	go s.readProtocol()
}

// serveProtocol is serve for a session with a protocol. It returns nil after Host.Rest.
func (s *Session) serveProtocol() *wire.Error {
	p := s.spoken
	err := p.Await()
	if !p.begun {
		p.begun = true
		var why *wire.Error
		if err != nil {
			why = readEnd(err)
		}
		s.awaitRegistration(why)
	}
	for ; err == nil; err = p.Await() {
		p.handling.Store(true)
		if s.crowded.Load() {
			s.awaitRoom()
		}
		if s.muted.Load() {
			return &wire.Error{Code: s.CloseCode()}
		}
		if why := p.Handle(); why != nil {
			return why
		}
		s.listen()
		if p.resting {
			p.resting = false
			return nil
		}
	}
	return readEnd(err)
}

// never is later than any deadline, and far from an overflow.
const never = 100 * 365 * 24 * time.Hour

// idle returns how long the client may be silent.
func (s *Session) idle() time.Duration {
	if s.spoken == nil {
		return s.g.cfg.Idle
	}
	if idle := s.spoken.Idle(); idle > 0 {
		return idle
	}
	return never
}

// host implements front.Host.
type host struct{ *Session }

func (h host) Holder() any { return h.Session }
func (h host) Verify(token string) (auth.Identity, *wire.Error) {
	if h.believed(token) {
		return auth.Identity{}, nil
	}
	return h.verify(token, "")
}
func (h host) Acked(id wire.MessageID) { h.onAck(id) }
func (h host) Send(f *wire.Frame)      { h.g.cfg.Backend.Send(h.Session, f) }

func (h host) Rest() { h.spoken.resting = true }

func (h host) Watch(f *wire.Frame) { h.g.cfg.Backend.Watch(h.Session, f) }

func (h host) Pace() {
	h.throttle()
	h.pace()
}

func (h host) Charge(size int) {
	h.throttle()
	h.g.st.MessagesIn.Add(1)
	h.paceBytes(size)
}

func (h host) Reply(packet []byte) {
	s := h.Session
	s.mu.Lock()
	full := s.ctl.cost >= answersAtMost*s.g.cfg.queueBytes
	// A session may close during its login. The protocol's last words assume that the login was answered.
	if (!s.closing || !s.spoken.answered) && !full {
		s.spoken.answered = true
		c := s.ctl.room(len(packet))
		s.ctl.added(c, append(c.buf, packet...), item{})
		s.crowdedLocked()
	}
	s.unlockAndWrite(answers)
	if full {
		s.Close(wire.SlowReader, "answers were not read in time")
	}
}
