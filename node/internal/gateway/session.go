package gateway

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/access"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/recent"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/transport/overload"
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
type Session struct {
	// Attachment is for the Backend. Only those of its methods may use it that run on the session's
	// read goroutine.
	Attachment any

	// Fixed after construction.
	g     *Gateway
	conn  conn
	out   output
	proto protocol
	role  role
	since time.Time

	// Written by the read goroutine before it calls Backend.Login, and only read after that.
	client wire.ClientID
	id     wire.SessionID
	tenant *tenant // nil: no limits are set

	carrier  *carrier      // nil unless the connection has slots; also set under mu
	loginEnd time.Duration // when the client gives up its login, on the clock of Gateway.now; 0: it has not said so

	firstStored uint64 // see AnnounceFirstStored

	receipts     bool // see receipts.go
	namedByToken bool // the login asked for another id than client, or for none

	// Owned by the read goroutine.
	meter    *meter        // set if tenant is
	renewals *rate.Limiter // nil before the first renewal
	blocking *blocking     // nil before the first frame about blocks
	upload   upload
	credit   overload.Credit

	patientUntil atomic.Int64 // on the coarse clock: see PongEarly

	grants      atomic.Pointer[auth.Grants] // written by the read goroutine
	consents    atomic.Pointer[access.Consents]
	hidesSender atomic.Bool
	streams     atomic.Pointer[heartbeats] // likewise; nil until it streams under a limit

	registering sync.WaitGroup // the read goroutine waits here until Backend.Login has returned
	firstRead   sync.WaitGroup // done when that goroutine has what follows the login

	muted      atomic.Bool  // closed by this node: frames that were read ahead are dropped
	crowded    atomic.Bool  // many answers wait to be written
	background atomic.Bool  // see InBackground
	askedToGo  atomic.Bool  // it was sent goaway
	heard      atomic.Int64 // the last sign of life, on the coarse clock: see progress.go
	drainEnds  atomic.Int64 // how far a drain may put goawayAt off; 0: not at all
	openBytes  atomic.Int64 // bytes of this client's messages that wait for their outcome

	fenced chan struct{} // closed by the last writer: see Fenced

	mu          sync.Mutex
	phase       phase
	epoch       wire.Epoch
	closing     bool
	deferredEnd *wire.Error // with which it closes after ackWait; nil: it does not wait
	code        wire.Code
	text        string
	opened      time.Time // when the registration was told; a login may wait for a fence first
	cancelLogin context.CancelCauseFunc
	earlyLeaves []*wire.Frame // that wait for the welcome; only the login's groups can have one
	open        openMessages
	dedupe      dedupe
	latest      latest

	// Each of these parts keeps one invariant, which its type states. mu guards them too.
	outbox
	writerState
	deadlines
	outcomes outcomes
	handover handoverState
	replay   replayState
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
		s.role.mostOpen *= openTimesForProgram
	}
	return s
}

// blankSession returns a session with the protocol and the role of an ordinary client. The caller sets its output.
func (g *Gateway) blankSession(c conn) *Session {
	s := &Session{
		g: g, conn: c, since: g.cfg.clock.Now(), fenced: make(chan struct{}), replay: replayState{link: noReplay{}},
		dedupe: dedupe{
			peers: recent.Map[uint64, *peer]{Limit: g.cfg.dedupePeers}, window: g.cfg.dedupeWindow, maxAge: g.cfg.dedupeAge,
		},
	}
	s.proto = (*native)(s)
	s.role = role{connection: s, movesWith: s, drainStall: clientStall}
	s.role.mostOpen = int64(max(openMost, 2*g.cfg.MaxPayload)) // the largest message must not need an idle client
	return s
}

// Client returns who logged in.
func (s *Session) Client() wire.ClientID { return s.client }

// ID returns the client's instance and its attempt to connect.
func (s *Session) ID() wire.SessionID { return s.id }

// Transport names the front that the client came through, such as TransportTCP.
func (s *Session) Transport() string { return s.conn.front.Name }

// RemoteAddr is the client's address as the connection shows it.
func (s *Session) RemoteAddr() string { return s.conn.Remote() }

// Grants returns what the client may send to and join. Nil leaves all of that to the node.
func (s *Session) Grants() *auth.Grants { return s.grants.Load() }

// OfServer reports whether the session is a program's, or that of a holder whose token has the claim "slots", or one
// of their slots.
func (s *Session) OfServer() bool {
	if sl := s.slot(); sl != nil {
		return s.role.program != nil || sl.c.own.OfServer()
	}
	return s.role.program != nil || s.Grants().Slots()
}

// MarkDevice notes that an MQTT client has logged in without a token. It precedes Backend.Login.
func (s *Session) MarkDevice() { s.role.device = true }

// IsDevice reports whether MarkDevice was called.
func (s *Session) IsDevice() bool { return s.role.device }

// HideSenders notes that the client's application does not learn who has sent a message. It precedes the first message.
func (s *Session) HideSenders() { s.hidesSender.Store(true) }

// HidesSender reports whether HideSenders was called.
func (s *Session) HidesSender() bool { return s.hidesSender.Load() }

// Consents implements access.Client. Only the sessions of a node with a join hook need memory for them.
func (s *Session) Consents() *access.Consents {
	if s.consents.Load() == nil {
		s.consents.CompareAndSwap(nil, new(access.Consents))
	}
	return s.consents.Load()
}

// MaySendTo reports whether the token lets this client send to another one, by that id.
func (s *Session) MaySendTo(client string) bool { return access.MayReach(s.Grants(), client) }

// Restrict adds grants that must allow an action as well. Only Backend.Login may call Restrict,
// before it opens the session.
func (s *Session) Restrict(g *auth.Grants) { s.grants.Store(s.Grants().And(g.For(s.client))) }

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
	if s.opened.IsZero() {
		return 0
	}
	return s.g.cfg.clock.Now().Sub(s.opened)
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
	s.epoch, s.phase, s.opened = epoch, open, s.g.cfg.clock.Now()
	s.heard.Store(int64(s.g.now()))
	welcomeLocked()
	s.out.wakeLocked()
	s.g.st.sessions.Add(1)
	s.rearmLocked()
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
	moved := code == wire.Superseded && s.goawayAt != 0 && !s.writeClosed
	owesReceipt := code == wire.Replaced && s.outcomes.unconfirmed.first != nil && !s.writeClosed
	if s.deferredEnd == nil && (owesReceipt || moved && s.outcomes.expectsAck()) {
		s.deferredEnd = &wire.Error{Code: code, Text: text}
		s.g.cfg.clock.AfterFunc(ackWait, func() { s.Close(code, text) })
		s.mu.Unlock()
		return
	}
	if moved { // the log shows who wanted the client to move
		text = "it connected elsewhere, as this node had asked it to (" + s.goawayCode.String() + ")"
	}
	if code == wire.Superseded {
		s.noteMove()
	}
	s.closeListLocked(code)
	s.closing, s.code, s.text = true, code, text
	s.muted.Store(code != wire.ConnectionLost || s.phase != open) // a client may send and hang up
	s.drainedLocked()
	s.conn.Interrupt()
	cancel := s.cancelLogin
	s.out.wakeLocked()
	s.stopTimer()
	s.mu.Unlock()
	if cancel != nil {
		cancel(&wire.Error{Code: code, Text: text})
	}
}
