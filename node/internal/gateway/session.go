package gateway

import (
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/recent"
	"imroute/node/internal/routing/ownership"
)

// phase is how far a session has come.
type phase uint8

const (
	handshaking phase = iota // waits for the login frame
	loggingIn                // Backend.Login runs
	open                     // welcome is queued
	carrying                 // a program's slots, without a login of its own
)

var _ ownership.Holder = (*Session)(nil)

// Session is one client connection, or one slot of it. The Backend knows the session from login on. Several goroutines
// may call the exported methods. None of them waits for the client.
//
// A Session has the life cycle: it opens once, closes once, and is then fenced. It also admits messages, because that
// needs an answer from each of its parts. A part keeps one invariant, which its type states, and only its own methods
// assign to its fields. The parts share mu, so a message takes one lock, and they lie inside the Session, so they cost
// no allocation. Those whose methods the Backend calls are embedded.
type Session struct {
	// Attachment is for the Backend. Only those of its methods may use it that run on the session's
	// read goroutine.
	Attachment any

	// Fixed after construction.
	g      *Gateway
	conn   conn
	out    output
	proto  protocol
	since  time.Duration // on the clock of Gateway.now
	fenced chan struct{} // closed by the last writer: see Fenced

	carrier *carrier // nil unless the connection has slots; set under mu

	mu          sync.Mutex
	phase       phase
	closing     bool
	code        wire.Code
	muted       atomic.Bool // closed by this node: frames that were read ahead are dropped
	text        string
	epoch       wire.Epoch
	opened      time.Duration // when the registration was told; a login may wait for a fence first
	deferredEnd *wire.Error   // with which it closes after ackWait; nil: it does not wait

	identity
	loginState
	reader reader
	open   openMessages
	dedupe dedupe
	latest latest
	writer
	outcomes
	move
	replayer
	liveness
}

// newSession returns the session of a connection.
func newSession(g *Gateway, c conn) *Session {
	s := g.blankSession(c)
	out := &socket{s: s, ended: func() {}}
	s.out = out
	c.Attach(out)
	if c.Codec == nil {
		out.speak()
	}
	if p, ok := c.Transport.(*program); ok {
		s.role.program, s.role.handover, out.ended = p, programHandover, p.ended
	}
	return s
}

// blankSession returns a session with the protocol and the role of an ordinary client. The caller sets its output.
func (g *Gateway) blankSession(c conn) *Session {
	s := &Session{
		g: g, conn: c, since: g.now(), fenced: make(chan struct{}),
		dedupe: dedupe{
			peers: recent.Map[uint64, *peer]{Limit: g.cfg.dedupePeers}, window: g.cfg.dedupeWindow, maxAge: g.cfg.dedupeAge,
		},
	}
	s.proto = (*native)(s)
	s.role = role{connection: s, movesWith: s}
	s.loginState, s.reader, s.writer, s.outcomes = loginState{s: s}, reader{s: s}, writer{s: s}, outcomes{s: s}
	s.move, s.replayer, s.liveness = move{s: s}, replayer{s: s, link: noReplay{}}, liveness{s: s}
	return s
}

// Transport names the front that the client came through, such as TransportTCP.
func (s *Session) Transport() string { return s.conn.front.Name }

// RemoteAddr is the client's address as the connection shows it.
func (s *Session) RemoteAddr() string { return s.conn.Remote() }

// Epoch returns the epoch given to Open, or 0 before that.
func (s *Session) Epoch() wire.Epoch {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.epoch
}

// Age returns how long ago the session was opened, or 0 before that.
func (s *Session) Age() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.phase != open {
		return 0
	}
	return s.g.now() - s.opened
}

// CloseCode returns why the session closes or was closed, or 0.
func (s *Session) CloseCode() wire.Code {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.code
}

// Fenced is closed when no byte of a deliver frame can leave any more and the outcome of every
// accepted message has been reported.
func (s *Session) Fenced() <-chan struct{} { return s.fenced }

// Open tells the client that its registration holds, and then writes what was delivered meanwhile.
// Returning from Backend.Login without an error does the same. Only the first of the two counts.
func (s *Session) Open(epoch wire.Epoch) { s.proto.welcome(epoch) }

// openWith opens a session that is logging in. welcomeLocked queues the frames that precede all messages.
func (s *Session) openWith(epoch wire.Epoch, welcomeLocked func()) {
	s.mu.Lock()
	if s.closing || s.phase != loggingIn {
		s.mu.Unlock()
		return
	}
	s.epoch, s.phase, s.opened = epoch, open, s.g.now()
	s.g.byID.Add(s.client, epoch, s) // before the welcome, after which a message must reach the client
	s.liveness.hearAt(s.opened)
	welcomeLocked()
	s.out.wakeLocked()
	s.g.st.sessions.Add(1)
	s.liveness.rearmLocked()
	s.mu.Unlock()
	s.noteLogin(epoch)
}

// clockField is the clock of the deadlines that clients may name. It goes on while the machine
// sleeps.
func clockField() uint32 { return wire.ClockField(int64(clock.Now() / time.Millisecond)) }

// ackWait is how long a client may still acknowledge messages after it has moved as it was asked to, or send receipts
// after another login has replaced it. Their senders would otherwise get Unknown. The session writes no further messages
// meanwhile, because the client may no longer read. To the fence, the wait is the same as a late call of Close.
const ackWait = 100 * time.Millisecond

// Close ends the session and returns at once. Messages that were not written are reported as
// NotOwner. The client is told code and text if it still reads. Only the first call counts.
// See ackWait for a session that ends a moment later.
func (s *Session) Close(code wire.Code, text string) {
	s.mu.Lock()
	if s.closing {
		s.mu.Unlock()
		return
	}
	if s.deferredEnd != nil {
		code, text = s.deferredEnd.Code, s.deferredEnd.Text
	}
	moved := code == wire.Superseded && s.liveness.goawayAt != 0 && !s.writer.writeClosed
	owesReceipt := code == wire.Replaced && s.outcomes.expectsReceipt() && !s.writer.writeClosed
	if s.deferredEnd == nil && (owesReceipt || moved && s.outcomes.expectsAck()) {
		s.deferredEnd = &wire.Error{Code: code, Text: text}
		s.g.cfg.clock.AfterFunc(ackWait, func() { s.Close(code, text) })
		s.mu.Unlock()
		return
	}
	if moved { // the log shows who wanted the client to move
		text = "it connected elsewhere, as this node had asked it to (" + s.liveness.goawayCode.String() + ")"
	}
	if code == wire.Superseded {
		s.liveness.noteMove()
		s.move.noteRelocationLocked()
	}
	s.replayer.closeListLocked(code)
	s.closing, s.code, s.text = true, code, text
	s.muted.Store(code != wire.ConnectionLost || s.phase != open) // a client may send and hang up
	s.writer.drainedLocked()
	s.conn.Interrupt()
	cancel := s.loginState.cancelLogin
	s.out.wakeLocked()
	s.liveness.stopTimer()
	s.mu.Unlock()
	if cancel != nil {
		cancel(&wire.Error{Code: code, Text: text})
	}
}

// finish is the last act of the last writer. It reports what was not written, and marks the
// session as fenced.
func (s *Session) finish() {
	s.mu.Lock()
	returned, due := s.move.takeReturnedLocked(nil)
	dropped, due := s.writer.dropAllLocked(due)
	due = s.outcomes.abandonLocked(due)
	list := s.replayer.listLocked()
	s.replayer.leavePositionLocked(list)
	s.dedupe = dedupe{}
	s.writer.giveBackLocked()
	relocated := s.move.relocated
	s.mu.Unlock()
	s.g.st.drop(DropClosed, dropped)
	sendReceipts(due)
	if relocated == nil {
		s.out.beforeFence()
	}
	s.replayer.link.AwaitDone()
	if returned != nil {
		s.g.services.Moves.Forward(*returned)
	}
	if list != nil {
		list.AwaitAnnouncement()
	}
	if relocated != nil { // the guest confirms only after its next session is open
		s.g.services.Moves.Relocated()
		close(relocated)
		s.out.beforeFence()
	}
	close(s.fenced)
}

// end ends the session and its last read goroutine. An earlier Close may have given another reason.
func (s *Session) end(why *wire.Error) {
	defer s.g.wg.Done()
	s.Close(why.Code, why.Text)
	<-s.fenced
	s.reader.blocking.end()
	s.proto.end()
	if s.phase == loggingIn || s.phase == open {
		s.g.cfg.Backend.Closed(s)
	}
	s.out.hangUp()
	if s.tenant != nil {
		s.g.tenants.leave(s.tenant, s.client)
	}
	s.noteEnd()
	s.g.remove(s)
}
