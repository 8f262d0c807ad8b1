package gateway

import (
	"context"
	"fmt"
	"net"

	"imroute/mesh/wire"
	"imroute/node/internal/transport"
)

// program is the connection of a Go program that belongs to the cluster. Its logins need no token,
// and no limit for clients holds for them.
type program struct {
	*transport.Stream
	owner any // nil: the program around this node
	ended func()
	lost  func(slot uint32, why wire.Code) // nil unless it only carries slots
}

// programs is the front of programs. It has no listener: see Connect and Take.
var programs = &Front{Name: TransportProgram, OverStream: transport.NewBinary}

func (p *program) Remote() string {
	if p.owner == nil {
		return "this process"
	}
	if guest, ok := p.owner.(fmt.Stringer); ok {
		return guest.String()
	}
	return "a guest"
}

// ConnectSlot opens a slot for one login of the program around this node. ended is called before the session is
// fenced, and may be called again.
func (g *Gateway) ConnectSlot(ctx context.Context, ended func(why wire.Code)) (net.Conn, error) {
	conn, err := g.ownSlots.Open(ctx, ended)
	if err != nil {
		return nil, err
	}
	return conn, nil
}

func (g *Gateway) connectOwnSlots(context.Context) (net.Conn, error) {
	ours, theirs := net.Pipe()
	g.TakeSlots(ours, nil, g.ownSlots.Lose)
	return theirs, nil
}

// TakeSlots serves the slots of a program elsewhere: see package slotmux. Session.Program returns the owner. lost
// precedes the fence of each slot, and may take seconds.
func (g *Gateway) TakeSlots(nc net.Conn, owner any, lost func(slot uint32, why wire.Code)) {
	g.admitProgram(&program{Stream: transport.NewStream(nc, nil), owner: owner, ended: func() {}, lost: lost})
}

func (g *Gateway) admitProgram(p *program) bool {
	return g.admit(conn{p, programs.OverStream(p.Stream), programs})
}

// carry is the read goroutine of a connection from TakeSlots. It has no login, and so the Backend never sees it.
func (s *Session) carry(p *program) {
	s.conn.Trust()
	s.conn.Limit(s.g.cfg.MaxPayload, s.g.reserve)
	c := newCarrier(s, s.conn.Codec.(transport.SlotCodec), wire.NewRoom(mostWaitingBytes+s.g.cfg.MaxPayload), programTerms(p))
	s.mu.Lock()
	s.phase = carrying
	s.setCarrierLocked(c)
	closed := s.closing
	s.mu.Unlock()
	if closed {
		s.end(&wire.Error{Code: s.CloseCode()})
		return
	}
	s.reader.resumeReader()
}

// ClosePrograms closes all sessions of programs, because the lease has ended.
func (g *Gateway) ClosePrograms() {
	for _, s := range g.snapshot() {
		if s.conn.front == programs {
			s.Close(wire.LeaseLost, "")
		}
	}
}

func (r *reader) resumeReader() {
	f := frames.Get().(*wire.Frame)
	why := r.serveFrom(f, r.s.conn.Next(f))
	*f = wire.Frame{}
	frames.Put(f)
	if why != nil {
		r.s.end(why)
	}
}
