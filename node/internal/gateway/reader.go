package gateway

import (
	"errors"
	"io"
	"net"
	"sync/atomic"
	"syscall"

	"golang.org/x/time/rate"

	"imroute/mesh/wire"
	"imroute/node/internal/transport"
	"imroute/node/internal/transport/overload"
)

// reader handles the frames that a client sends after its login.
//
// Invariant: one goroutine at a time has this role, and it handles the frames in their order. Each is charged to the
// limits of the client, its tenant and the node before the Backend sees it, and a renewal takes effect between two
// frames. Only that goroutine uses the fields, except for streams.
type reader struct {
	s        *Session
	meter    *meter                     // set if the session has a tenant
	renewals *rate.Limiter              // nil before the first renewal
	blocking *blocking                  // nil before the first frame about blocks
	streams  atomic.Pointer[heartbeats] // nil until the client streams under a limit
	credit   overload.Credit
}

func (n *native) read() {
	s := (*Session)(n)
	var f wire.Frame
	err := s.conn.Next(&f)
	s.loginState.awaitRegistration(endAfterLogin(&f, err))
	if why := s.reader.serveFrom(&f, err); why != nil {
		s.end(why)
	}
}

// serveFrom handles the result of a read, and reads on until the session ends. It returns why, or nil if the
// goroutine has given up its role.
func (r *reader) serveFrom(f *wire.Frame, err error) *wire.Error {
	s := r.s
	for ; ; err = s.conn.Next(f) {
		if errors.Is(err, errInboxEmpty) {
			return nil
		}
		if err != nil && !errors.Is(err, wire.ErrReadPast) {
			return readEnd(err)
		}
		s.liveness.hear()
		if s.carrier != nil && !s.muted.Load() && s.carrier.forward(f, err) {
			continue
		}
		f.ToSlots = nil // the program may have a field of its own with this name
		if f.Type != wire.TypePing && f.Type != wire.TypeAck && f.Type != wire.TypeBye {
			r.throttle()
		}
		if s.writer.crowded.Load() && (err != nil || f.Type == wire.TypeSend || f.Type.Revises()) {
			s.writer.awaitRoom()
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
			why = r.reject(f, err)
		case f.Type == wire.TypeSend:
			r.send(f)
		default:
			why = r.handle(f)
		}
		if why != nil {
			return why
		}
		if f.Type == wire.TypeResume && s.slot() == nil { // the last frame of a login, whose joins have grown this stack
			go r.resumeReader()
			return nil
		}
	}
}

// send passes a message to the node.
func (r *reader) send(f *wire.Frame) {
	s := r.s
	s.g.st.MessagesIn.Add(1)
	if f.Fault != 0 && s.Protocol() == nil && s.outcomes.onRefusal(f) {
		return
	}
	if f.Keep != 0 {
		f.Ack = wire.AckOwner // the sender waits until the message is stored
	}
	if r.hasValidTimeout(f) && r.withinLimits(f) && r.mayWait(f) {
		if f.Open != 0 && s.metered() {
			r.ownStreams().Opening(f)
		}
		s.g.cfg.Backend.Send(s, f)
	}
}

// handle takes a valid frame that is not a message. An error ends the session.
func (r *reader) handle(f *wire.Frame) *wire.Error {
	s := r.s
	node, service := s.g.cfg.Backend, f.Kind == wire.ToService
	forGood := f.Keep != 0 && (f.Type == wire.TypeJoin || f.Type == wire.TypeLeave)
	if forGood || f.Type.ChangesStore() {
		r.paceChange(f)
		f.Ack = wire.AckOwner // the frame waits for the store like a message
		if !s.muted.Load() && r.mayWait(f) {
			node.Stored(s, f)
		}
		return nil
	}
	if f.Type.QueriesStore() {
		r.pace()
		if f.Type == wire.TypeSync && s.AsksForWork(f) {
			s.move.beginCatchingUp()
		}
		node.Stored(s, f)
		return nil
	}
	switch f.Type {
	case wire.TypeAck:
		s.outcomes.onAckFrame(f)
	case wire.TypeDeliver:
		return s.move.onReturn(f)
	case wire.TypePing:
		if f.Handover != 0 && s.HandsOver() {
			return s.move.handoverStep(f)
		}
		s.liveness.noteBackground(f)
		sent, bundles := f.Sent, f.Bundles != 0
		s.liveness.makePong(f) // a new frame would be garbage of idle sessions
		if s.carrier != nil {
			s.carrier.pinged(f, sent, bundles)
		}
		s.control(f)
	case wire.TypeJoin:
		r.pace()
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
		r.pace()
		node.Watch(s, f)
	case wire.TypeUnwatch:
		node.Watch(s, f)
	case wire.TypeBlock, wire.TypeUnblock, wire.TypeBlocked:
		r.pace()
		r.block(f)
	case wire.TypeRenew:
		r.renew(f)
	case wire.TypeResume:
		if !s.replayer.link.Resumes() {
			return wire.Errorf(wire.ProtocolError, "resume: only a session whose welcome has resume sends this")
		}
		s.g.cfg.Backend.Resume(s, f)
	case wire.TypeDeclare:
		r.declare(f)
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
