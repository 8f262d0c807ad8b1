package gateway

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"syscall"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport"
)

// run is the session's first goroutine: it logs the client in. Another one then reads, because a
// login leaves a large stack behind, and an idle session needs a small one. The reader starts
// before the registration, which may take seconds, so that it notices a client that leaves.
func (s *Session) run() {
	if p := s.role.program; p != nil && p.lost != nil {
		s.carry(p)
		return
	}
	s.mu.Lock()
	s.rearmLocked()
	s.mu.Unlock()
	var f wire.Frame
	if why := s.readLogin(&f); why != nil {
		s.noteClaim(&f)
		s.end(why)
		return
	}
	s.firstRead.Add(1)
	s.registering.Add(1)
	defer s.registering.Done()
	go s.proto.read()
	if why := s.register(&f); why != nil {
		s.Close(why.Code, why.Text)
	}
}

// end ends the session and its last read goroutine. An earlier Close may have given another reason.
func (s *Session) end(why *wire.Error) {
	defer s.g.wg.Done()
	s.Close(why.Code, why.Text)
	<-s.fenced
	s.blocking.end()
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

func (n *native) read() {
	s := (*Session)(n)
	var f wire.Frame
	err := s.conn.Next(&f)
	s.awaitRegistration(endAfterLogin(&f, err))
	if why := s.serveFrom(&f, err); why != nil {
		s.end(why)
	}
}

// serveFrom handles the result of a read, and reads on until the session ends. It returns why, or nil if the
// goroutine has given up its role.
func (s *Session) serveFrom(f *wire.Frame, err error) *wire.Error {
	for ; ; err = s.conn.Next(f) {
		if errors.Is(err, errInboxEmpty) {
			return nil
		}
		if err != nil && !errors.Is(err, wire.ErrReadPast) {
			return readEnd(err)
		}
		s.hear()
		if s.carrier != nil && !s.muted.Load() && s.carrier.forward(f, err) {
			continue
		}
		f.ToSlots = nil // the program may have a field of its own with this name
		if f.Type != wire.TypePing && f.Type != wire.TypeAck && f.Type != wire.TypeBye {
			s.throttle()
		}
		if s.crowded.Load() && (err != nil || f.Type == wire.TypeSend || f.Type.Revises()) {
			s.awaitRoom()
		}
		if s.muted.Load() {
			return &wire.Error{Code: s.CloseCode()}
		}
		if f.Trace != "" && !wire.ValidTrace(f.Trace) {
			f.Trace = "" // as W3C demands; the message goes on without it
		}
		if err == nil {
			err = f.Validate(true)
		}
		var why *wire.Error
		switch {
		case err != nil:
			why = s.reject(f, err)
		case f.Type == wire.TypeSend:
			s.send(f)
		default:
			why = s.handle(f)
		}
		if why != nil {
			return why
		}
		if f.Type == wire.TypeResume && s.slot() == nil { // the last frame of a login, whose joins have grown this stack
			go s.resumeReader()
			return nil
		}
	}
}

// send passes a message to the node.
func (s *Session) send(f *wire.Frame) {
	s.g.st.MessagesIn.Add(1)
	if f.Fault != 0 && s.Protocol() == nil && s.onRefusal(f) {
		return
	}
	if f.Keep != 0 {
		f.Ack = wire.AckOwner // the sender waits until the message is stored
	}
	if s.hasValidTimeout(f) && s.withinLimits(f) && s.mayWait(f) {
		if f.Open != 0 && s.metered() {
			s.ownStreams().Opening(f)
		}
		s.g.cfg.Backend.Send(s, f)
	}
}

// handle takes a valid frame that is not a message. An error ends the session.
func (s *Session) handle(f *wire.Frame) *wire.Error {
	node, service := s.g.cfg.Backend, f.Kind == wire.ToService
	forGood := f.Keep != 0 && (f.Type == wire.TypeJoin || f.Type == wire.TypeLeave)
	if forGood || f.Type.ChangesStore() {
		s.paceChange(f)
		f.Ack = wire.AckOwner // the frame waits for the store like a message
		if !s.muted.Load() && s.mayWait(f) {
			node.Stored(s, f)
		}
		return nil
	}
	if f.Type.QueriesStore() {
		s.pace()
		if f.Type == wire.TypeSync && s.AboutUnread(f) {
			s.beginCatchingUp()
		}
		node.Stored(s, f)
		return nil
	}
	switch f.Type {
	case wire.TypeAck:
		s.onAckFrame(f)
	case wire.TypeDeliver:
		return s.onReturn(f)
	case wire.TypePing:
		if f.Handover != 0 && s.HandsOver() {
			return s.handoverStep(f)
		}
		s.noteBackground(f)
		sent, bundles := f.Sent, f.Bundles != 0
		s.makePong(f) // a new frame would be garbage of idle sessions
		if s.carrier != nil {
			s.carrier.pinged(f, sent, bundles)
		}
		s.control(f)
	case wire.TypeJoin:
		s.pace()
		if service {
			node.Serve(s, f.To, int(f.Count), f.ID)
		} else {
			node.Join(s, f.To, f.ID)
		}
	case wire.TypeLeave:
		if service {
			node.Unserve(s, f.To, f.ID)
		} else {
			node.Leave(s, f.To, f.ID)
		}
	case wire.TypeWatch:
		s.pace()
		node.Watch(s, f)
	case wire.TypeUnwatch:
		node.Watch(s, f)
	case wire.TypeBlock, wire.TypeUnblock, wire.TypeBlocked:
		s.pace()
		s.block(f)
	case wire.TypeRenew:
		s.renew(f)
	case wire.TypeResume:
		if !s.replay.link.Resumes() {
			return wire.Errorf(wire.ProtocolError, "resume: only a session whose welcome has resume sends this")
		}
		s.g.cfg.Backend.Resume(s, f)
	case wire.TypeDeclare:
		s.declare(f)
	case wire.TypeStart:
		if s.carrier == nil {
			return wire.Errorf(wire.ProtocolError, "start: only a connection with kinds sends this, and without slot")
		}
		s.carrier.decline(f)
	case wire.TypeBye:
		if s.carrier != nil {
			s.carrier.giveUp()
		}
		return &wire.Error{Code: wire.Bye}
	case wire.TypeLogin:
		return wire.Errorf(wire.ProtocolError, "second login: one connection carries one session, unless its first login has slots")
	default:
		return wire.Errorf(wire.ProtocolError, "%s is out of place here", f.Type)
	}
	return nil
}

// readEnd turns the error that ended reading into a code for the client.
func readEnd(err error) *wire.Error {
	var ne net.Error
	switch {
	case errors.Is(err, transport.ErrObsoleteSDK):
		return wire.Errorf(wire.BadVersion, "%v", err)
	case errors.Is(err, wire.ErrMalformed), errors.Is(err, wire.ErrTooLarge):
		return wire.Errorf(wire.ProtocolError, "%v", err)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return wire.Errorf(wire.ProtocolError, "connection ended inside a frame")
	case errors.Is(err, transport.ErrBye):
		return &wire.Error{Code: wire.Bye}
	case errors.Is(err, io.EOF), errors.Is(err, net.ErrClosed), errors.Is(err, syscall.ECONNRESET), errors.As(err, &ne):
		return wire.Errorf(wire.ConnectionLost, "connection ended")
	}
	return wire.Errorf(wire.ConnectionLost, "%v", err)
}

// readLogin reads the login frame and finds out who sent it.
func (s *Session) readLogin(f *wire.Frame) *wire.Error {
	if why := s.refuseEarly(f); why != nil {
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
	s.noteLoginWait(f)
	if why := s.awaitLoginTurn(); why != nil {
		return why
	}
	if err := s.identify(f); err != nil {
		return err
	}
	room := s.g.reserve
	if s.tenant != nil {
		room = s.tenant.room
	}
	s.upload.shown = f.Progress != 0
	s.conn.Trust()
	s.conn.Limit(s.g.cfg.MaxPayload, room)
	return s.allowSlots(f, room)
}

// register has the node register the session. It returns nil once welcome is queued.
func (s *Session) register(f *wire.Frame) *wire.Error {
	ctx, done := s.untilClosed()
	defer done()
	s.mu.Lock()
	if s.closing {
		s.mu.Unlock()
		return &wire.Error{Code: s.code, Text: s.text}
	}
	s.phase = loggingIn
	s.rearmLocked()
	s.mu.Unlock()

	defer s.g.watchLogin()()
	epoch, err := s.g.cfg.Backend.Login(ctx, s, f, s.waiting)
	if err != nil {
		return loginError(ctx, err)
	}
	s.Open(epoch)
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

func (s *Session) noteLoginWait(login *wire.Frame) {
	if login.WaitMS != 0 {
		s.loginEnd = s.g.now() + time.Duration(login.WaitMS)*time.Millisecond
	}
}

// identify finds out who logs in, and whether this node accepts logins. Only those whom it knows
// count towards the limit of logins.
func (s *Session) identify(f *wire.Frame) *wire.Error {
	s.mu.Lock()
	s.handover = newHandover(f, s.role.handover)
	s.acceptReceipts(f)
	s.mu.Unlock()
	if p := s.role.program; p != nil { // it needs no token, and no limit applies
		if f.Keep != 0 && s.OffersUnread() {
			s.beginCatchingUp()
		}
		return (*native)(s).checkLogin(f, p.owner == nil && f.Handover == 0)
	}
	if why := s.mayTry(); why != nil {
		return why
	}
	if why := s.proto.recognise(f); why != nil {
		return why
	}
	if why := s.checkName(s.Grants()); why != nil {
		return why
	}
	if l := s.g.limiter; l != nil && !l.AllowN(s.g.cfg.clock.Now(), 1) {
		return s.g.overRate()
	}
	return s.enterTenant()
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
	s.awaitRestart()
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
	if s.believed(f.Token) {
		if fromToken {
			return wire.Errorf(wire.ProtocolError, "login: client is missing, and development mode reads only this cluster's own tokens")
		}
		return nil
	}
	id, why := s.verify(f.Token, f.Client)
	if why != nil {
		return why
	}
	if f.Tenant != "" && f.Tenant != id.Client.Tenant {
		return wire.Errorf(wire.BadToken, "the token is not for tenant %q", f.Tenant)
	}
	s.client, s.namedByToken = id.Client, id.Client.ID != f.Client
	if f.Slots|f.Fenced != 0 && s.slot() == nil && !s.g.mayHold(id.Grants) {
		return errNoSlotsClaim
	}
	s.grants.Store(id.Grants.For(s.client))
	s.mu.Lock()
	s.expireLocked(id.Expires)
	s.mu.Unlock()
	return nil
}
