package gateway

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport"
	"imroute/node/internal/transport/handover"
)

// loginState takes a session from its first frame to its welcome.
//
// Invariant: a client may send further frames right after its login, but the session handles none of them until the
// registration has finished. Likewise, the client receives nothing that concerns its groups before the welcome. Close
// cancels anything that a login or a token renewal is waiting for.
type loginState struct {
	s *Session

	// Written by the login's goroutine before the session opens.
	loginEnd     time.Duration // when the client gives up its login, on the clock of Gateway.now; 0: it has not said so
	firstStored  uint64        // see AnnounceFirstStored
	namedByToken bool          // the login asked for another id than the session has, or for none

	registering sync.WaitGroup // the read goroutine waits here until Backend.Login has returned
	firstRead   sync.WaitGroup // done when that goroutine has what follows the login

	// Guarded by Session.mu.
	cancelLogin context.CancelCauseFunc
	earlyLeaves []*wire.Frame // that wait for the welcome; only the login's groups can have one
}

// run is the session's first goroutine: it logs the client in. Another one then reads, because a
// login leaves a large stack behind, and an idle session needs a small one. The reader starts
// before the registration, which may take seconds, so that it notices a client that leaves.
func (l *loginState) run() {
	s := l.s
	if p := s.role.program; p != nil && p.lost != nil {
		s.carry(p)
		return
	}
	s.mu.Lock()
	s.liveness.rearmLocked()
	s.mu.Unlock()
	var f wire.Frame
	if why := l.readLogin(&f); why != nil {
		l.noteClaim(&f)
		s.end(why)
		return
	}
	l.firstRead.Add(1)
	l.registering.Add(1)
	defer l.registering.Done()
	go s.proto.read()
	if why := l.register(&f); why != nil {
		s.Close(why.Code, why.Text)
	}
}

// readLogin reads the login frame and finds out who sent it.
func (l *loginState) readLogin(f *wire.Frame) *wire.Error {
	s := l.s
	if why := l.refuseEarly(f); why != nil {
		return why
	}
	err := s.conn.readLogin(f)
	if errors.Is(err, wire.ErrReadPast) && f.Type == wire.TypeLogin {
		err = nil // the payload of a login is ignored
	}
	if err != nil {
		return readEnd(err)
	}
	if f.Type != wire.TypeLogin {
		return wire.Errorf(wire.ProtocolError, "first frame is %s: want login", f.Type)
	}
	l.noteLoginWait(f)
	if why := l.awaitLoginTurn(); why != nil {
		return why
	}
	if err := l.identify(f); err != nil {
		return err
	}
	room := s.g.reserve
	if s.tenant != nil {
		room = s.tenant.room
	}
	s.liveness.offerProgress(f)
	s.conn.Trust()
	s.conn.Limit(s.g.cfg.MaxPayload, room)
	return l.allowSlots(f, room)
}

// register has the node register the session. It returns nil once welcome is queued.
func (l *loginState) register(f *wire.Frame) *wire.Error {
	s := l.s
	ctx, done := l.untilClosed()
	defer done()
	s.mu.Lock()
	if s.closing {
		s.mu.Unlock()
		return &wire.Error{Code: s.code, Text: s.text}
	}
	s.phase = loggingIn
	s.liveness.rearmLocked()
	s.mu.Unlock()

	defer s.g.watchLogin()()
	epoch, err := s.g.cfg.Backend.Login(ctx, s, f, s.waiting)
	if err != nil {
		return loginError(ctx, err)
	}
	s.Open(epoch)
	s.g.cfg.Backend.Ready(s)
	return s.proto.start(ctx)
}

// loginError turns an error of Backend.Login into one for the client.
func loginError(ctx context.Context, err error) *wire.Error {
	we, told := errors.AsType[*wire.Error](err)
	switch {
	case told && we.Code == wire.NotReady:
		return &wire.Error{Code: wire.NoQuorum, Text: we.Text}
	case told:
		return we
	case ctx.Err() != nil:
		return wire.Errorf(wire.LoginTimeout, "the registration was not confirmed in time")
	}
	return wire.Errorf(wire.Internal, "login failed: %v", err)
}

func (l *loginState) noteLoginWait(login *wire.Frame) {
	if login.WaitMS != 0 {
		l.loginEnd = l.s.g.now() + time.Duration(login.WaitMS)*time.Millisecond
	}
}

// identify finds out who logs in, and whether this node accepts logins. Only those whom it knows
// count towards the limit of logins.
func (l *loginState) identify(f *wire.Frame) *wire.Error {
	s := l.s
	s.mu.Lock()
	s.move.takeOffer(f, s.role.handover)
	s.outcomes.acceptReceipts(f)
	s.mu.Unlock()
	if p := s.role.program; p != nil { // it needs no token, and no limit applies
		if f.Keep != 0 && s.OffersUnread() {
			s.move.beginCatchingUp()
		}
		return (*native)(s).checkLogin(f, p.owner == nil && f.Handover == 0)
	}
	if why := l.mayTry(); why != nil {
		return why
	}
	if why := s.proto.recognise(f); why != nil {
		return why
	}
	if why := s.g.checkName(&s.identity, s.Grants()); why != nil {
		return why
	}
	if limit := s.g.limiter; limit != nil && !limit.AllowN(s.g.cfg.clock.Now(), 1) {
		return s.g.overRate()
	}
	return s.reader.enterTenant()
}

// checkLogin takes the names from a login, unless that is invalid or the node refuses it. With servesHandovers, a
// drain does not refuse it while ids are still finishing: their handlers may be the first to send in its name.
func (n *native) checkLogin(f *wire.Frame, servesHandovers bool) *wire.Error {
	if f.Version != 0 && f.Version != wire.ProtocolVersion {
		return wire.Errorf(wire.BadVersion, "protocol version %d: this node speaks %d", f.Version, wire.ProtocolVersion)
	}
	if err := f.Validate(true); err != nil {
		return wire.Errorf(wire.ProtocolError, "%v", err)
	}
	ledBack := f.Node != "" && f.Node == n.g.cfg.Backend.NodeName()
	if ledBack && n.conn.front.Name == transport.WS {
		n.g.sticky.add(n.conn.Remote(), 1, n.g.now())
	}
	if why := n.g.refusal(); why != nil && !(why.Code == wire.Draining && servesHandovers && n.g.hasHandovers()) {
		return why
	}
	if ledBack {
		return wire.Errorf(wire.Draining, "this node has asked the client to go: try another one")
	}
	n.id = wire.SessionID{Instance: f.Instance, Attempt: f.Attempt}
	n.client = wire.ClientID{Tenant: f.Tenant, ID: f.Client} // for the log, if the token is refused
	return nil
}

func (n *native) recognise(f *wire.Frame) *wire.Error {
	s := (*Session)(n)
	s.loginState.awaitRestart()
	fromToken := f.Client == "" && f.Token != ""
	if fromToken {
		f.Client = "-" // passes Validate; the token has the real id
	}
	why := n.checkLogin(f, false)
	if fromToken {
		f.Client, s.client.ID = "", ""
	}
	if why = cmp.Or(why, s.g.mayAdmit()); why != nil {
		return why
	}
	if s.g.believed(f.Token) {
		if fromToken {
			return wire.Errorf(wire.ProtocolError, "login: client is missing, and development mode reads only this cluster's own tokens")
		}
		return nil
	}
	id, why := s.loginState.verify(f.Token, f.Client)
	if why != nil {
		return why
	}
	if f.Tenant != "" && f.Tenant != id.Client.Tenant {
		return wire.Errorf(wire.BadToken, "the token is not for tenant %q", f.Tenant)
	}
	s.loginState.takeName(id.Client, f)
	if f.Slots|f.Fenced != 0 && s.slot() == nil && !s.g.mayHold(id.Grants) {
		return errNoSlotsClaim
	}
	s.grants.Store(id.Grants.For(s.client))
	s.mu.Lock()
	s.liveness.expireLocked(id.Expires)
	s.mu.Unlock()
	return nil
}

// takeName gives the session the id in its token.
func (l *loginState) takeName(named wire.ClientID, login *wire.Frame) {
	l.s.client, l.namedByToken = named, named.ID != login.Client
}

// deferLeave reports whether a leave frame has to wait for the welcome, and keeps it if so.
func (l *loginState) deferLeave(f *wire.Frame) bool {
	s := l.s
	s.mu.Lock()
	defer s.mu.Unlock()
	early := s.phase == loggingIn && s.Protocol() == nil
	if early {
		l.earlyLeaves = append(l.earlyLeaves, f)
	}
	return early
}

// takeLeavesLocked returns the frames that deferLeave has kept.
func (l *loginState) takeLeavesLocked() (leaves []*wire.Frame) {
	leaves, l.earlyLeaves = l.earlyLeaves, nil
	return leaves
}

// AnnounceFirstStored puts a position into the welcome, below which all stored changes precede the login. Only
// Backend.Login may call it, before it opens the session.
func (l *loginState) AnnounceFirstStored(at uint64) { l.firstStored = at }

// LoginWait returns how long the client still waits for its welcome. That is at least a millisecond, and an hour
// if the client has named no limit.
func (l *loginState) LoginWait() time.Duration {
	if l.loginEnd == 0 {
		return handover.NoLimit
	}
	return min(max(l.loginEnd-l.s.g.now(), time.Millisecond), handover.NoLimit)
}

// untilClosed returns a context that ends with the session, or after Config.LoginTimeout.
func (l *loginState) untilClosed() (context.Context, func()) {
	s := l.s
	timed, stop := context.WithTimeout(context.Background(), s.g.cfg.LoginTimeout)
	ctx, cancel := context.WithCancelCause(timed)
	s.mu.Lock()
	l.cancelLogin = cancel
	closing := s.closing
	s.mu.Unlock()
	if closing {
		cancel(nil)
	}
	return ctx, func() {
		s.mu.Lock()
		l.cancelLogin = nil
		s.mu.Unlock()
		cancel(nil)
		stop()
	}
}
