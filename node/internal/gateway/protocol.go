package gateway

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/transport"
	"imroute/node/internal/transport/overload"
)

// packetConn is the protocol and the output of a session whose front has a transport.Protocol in place of a codec. It writes
// like a socket, but its messages wait as outbound messages: see outbound.go.
type packetConn struct {
	*socket
	transport.Protocol
	handling atomic.Bool // the read goroutine is busy, so the client cannot be heard
	resting  bool        // owned by the read goroutine
	begun    bool        // likewise: it has read past the login

	// Guarded by Session.mu.
	outbounds []outbound
	held      bool // the first outbound message waits for Resume
	answered  bool // Reply has queued the answer to the login

	unwritten []transport.Outbound // fixed once the session is fenced
}

// speak gives a new session the protocol of its front.
func (o *socket) speak() {
	s, p := o.s, &packetConn{socket: o}
	s.out, s.proto = p, p
	p.Protocol = s.conn.front.Speak(s, s.conn.Transport.(transport.ByteStream), host{s, p})
	p.handling.Store(true) // until the client is welcome
	s.conn.Codec = protocolCodec{protocol: p.Protocol}
}

func (p *packetConn) foreign() transport.Protocol { return p.Protocol }
func (p *packetConn) welcome(epoch wire.Epoch)    { p.s.openWith(epoch, func() {}) } // start answers the login
func (p *packetConn) end()                        { p.End(p.unwritten) }
func (p *packetConn) control(f *wire.Frame) bool  { return p.Notice(f) }
func (p *packetConn) presence(f *wire.Frame) bool { return p.Notice(f) }

func (p *packetConn) claimed(*wire.Frame) wire.ClientID {
	if p.s.client.ID != "" {
		return p.s.client
	}
	return p.Claimed(p.s.g.namedBy)
}

// protocolCodec lets the steps that all sessions share use a protocol: the login and the last words.
type protocolCodec struct {
	transport.Codec // nil: frames and messages do not pass the codec
	protocol        transport.Protocol
}

func (c protocolCodec) Login(f *wire.Frame) (transport.Codec, error) {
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

func (p *packetConn) recognise(*wire.Frame) *wire.Error {
	s := p.s
	ctx, done := s.loginState.untilClosed()
	defer done()
	if why := s.g.awaitAccepting(ctx, startWait); why != nil {
		return why
	}
	if why := s.g.mayAdmit(); why != nil {
		return why
	}
	s.id = wire.SessionID{Instance: max(rand.Uint64(), 1), Attempt: 1}
	id, why := p.Identify(s.g.gate.Context(ctx))
	s.client = id.Client // also for the log, if the login is refused
	if why != nil {
		return why
	}
	s.grants.Store(id.Grants.For(s.client))
	if !id.Expires.IsZero() {
		s.mu.Lock()
		s.liveness.expireLocked(id.Expires)
		s.mu.Unlock()
	}
	return nil
}

// LacksInstanceID reports whether the client's protocol cannot tell the node that two logins come from
// the same program. The limit on takeovers does not apply to such a client, which may just
// reconnect.
func (s *Session) LacksInstanceID() bool { return s.Protocol() != nil }

// OwnTopics returns the subscriptions that the session's protocol serves without the node's router.
func (s *Session) OwnTopics() []string {
	if p := s.Protocol(); p != nil {
		return p.OwnTopics()
	}
	return nil
}

// Protocol returns the protocol of a client that does not speak in frames, and otherwise nil.
func (s *Session) Protocol() transport.Protocol { return s.proto.foreign() }

// start lets the protocol welcome a client that is registered.
func (p *packetConn) start(ctx context.Context) *wire.Error {
	defer p.listen()
	p.s.g.gate.Pass(overload.Continuing) // a whole batch is registered at once
	return p.Start(ctx)
}

// listen starts to count the client's silence.
func (p *packetConn) listen() {
	p.s.liveness.hear()
	p.handling.Store(false)
}

// read passes on to a new goroutine when the client rests, because the runtime does not shrink a stack to its
// first size again.
func (p *packetConn) read() {
	if why := p.serve(); why != nil {
		p.s.end(why)
		return
	}
	go p.read()
}

// serve handles packets, and returns why the session ends, or nil after Host.Rest.
func (p *packetConn) serve() *wire.Error {
	s := p.s
	err := p.Await()
	if !p.begun {
		p.begun = true
		var why *wire.Error
		if err != nil {
			why = readEnd(err)
		}
		s.loginState.awaitRegistration(why)
	}
	for ; err == nil; err = p.Await() {
		p.handling.Store(true)
		if s.writer.crowded.Load() {
			s.writer.awaitRoom()
		}
		if s.muted.Load() {
			return &wire.Error{Code: s.CloseCode()}
		}
		if why := p.Handle(); why != nil {
			return why
		}
		p.listen()
		if p.resting {
			p.resting = false
			return nil
		}
	}
	return readEnd(err)
}

// never is later than any deadline, and far from an overflow.
const never = 100 * 365 * 24 * time.Hour

// idleLimitLocked goes by the time that the client has chosen. That may be too short to see it read: its kernel
// takes a backlog in large steps, and still holds the last one when the backlog is gone. So a client that was last
// seen reading gets at least as long as a write does.
func (p *packetConn) idleLimitLocked() idleLimit {
	idle := p.Idle()
	if idle <= 0 {
		idle = never
	}
	silence := idle
	if p.backlog.movedIn == p.s.liveness.heardTick() {
		silence = max(idle, p.s.g.cfg.writeTimeout)
	}
	limit := p.limitOf(idle, silence)
	if p.handling.Load() {
		limit.at = p.s.g.now() + idle + tick
	}
	return limit
}

func (p *packetConn) deadlineLocked() time.Duration {
	limit := p.idleLimitLocked()
	return min(p.nextLookLocked(limit), p.s.g.now()+limit.idle+tick) // a byte that arrives can end the longer silence of a reader
}

func (p *packetConn) checkLineLocked(now time.Duration) (wire.Code, string) {
	if p.s.phase != open { // the protocol may not know its idle time yet
		return wire.None, ""
	}
	p.lookLocked()
	return p.checkSilenceLocked(now, p.idleLimitLocked())
}

// host implements transport.ProtocolSession.
type host struct {
	*Session
	packetConn *packetConn
}

func (h host) Verify(token string) (auth.Identity, *wire.Error) {
	if h.g.believed(token) {
		return auth.Identity{}, nil
	}
	return h.loginState.verify(token, "")
}
func (h host) Acked(id wire.MessageID) { h.outcomes.onAck(id) }
func (h host) Send(f *wire.Frame)      { h.g.cfg.Backend.Send(h.Session, f) }

func (h host) Rest() { h.packetConn.resting = true }

func (h host) Watch(f *wire.Frame) { h.g.cfg.Backend.Watch(h.Session, f) }

func (h host) Pace() {
	h.reader.throttle()
	h.reader.pace()
}

func (h host) Charge(size int) {
	h.reader.throttle()
	h.g.st.MessagesIn.Add(1)
	h.reader.paceBytes(size)
}

func (h host) Reply(packet []byte) {
	s := h.Session
	s.mu.Lock()
	full := s.writer.ctl.cost >= answersAtMost*s.g.cfg.queueBytes
	// A session may close during its login. The protocol's last words assume that the login was answered.
	if (!s.closing || !h.packetConn.answered) && !full {
		h.packetConn.answered = true
		c := s.writer.ctl.room(len(packet))
		s.writer.ctl.added(c, append(c.buf, packet...), item{})
		s.writer.crowdedLocked()
	}
	s.out.unlockAndWrite(answers)
	if full {
		s.Close(wire.SlowReader, "answers were not read in time")
	}
}
