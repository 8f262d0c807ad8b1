package gateway

import (
	"context"
	"fmt"
	"net"

	"imroute/mesh/wire"
	"imroute/node/internal/base/pipe"
	"imroute/node/internal/front"
)

// program is the connection of a Go program that belongs to the cluster. Its logins need no token,
// and no limit for clients holds for them.
type program struct {
	*front.Stream
	owner any // nil: the program around this node
	ended func()
	pipe  *pipe.Conn // nil for a guest
}

// programs is the front of programs. It has no listener: see Connect and Take.
var programs = &front.Front{Name: TransportProgram, OverStream: front.NewBinary}

func (p *program) Remote() string {
	if p.owner == nil {
		return "this process"
	}
	if guest, ok := p.owner.(fmt.Stringer); ok {
		return guest.String()
	}
	return "a guest"
}

// Connect opens a connection for the program around this node. ended is called once, before the
// session is fenced. After Close, the connection has ended already.
func (g *Gateway) Connect(_ context.Context, ended func()) (net.Conn, error) {
	ours, theirs := pipe.New()
	g.Take(ours, nil, ended)
	return theirs, nil
}

// Take serves the connection of a program elsewhere. Session.Program returns the owner. ended may
// take seconds.
func (g *Gateway) Take(nc net.Conn, owner any, ended func()) {
	p := &program{Stream: front.NewStream(nc, nil), owner: owner, ended: ended}
	p.pipe, _ = nc.(*pipe.Conn)
	if !g.admit(conn{p, programs.OverStream(p.Stream), programs}) {
		ended()
	}
}

// Program tells whether the session belongs to a program. owner is nil for the program around this
// node: see Take.
func (s *Session) Program() (owner any, ok bool) {
	switch t := s.conn.Transport.(type) {
	case *program:
		return t.owner, true
	case *slot:
		return t.c.own.Program()
	}
	return nil, false
}

// ClosePrograms closes all sessions of programs, because the lease has ended.
func (g *Gateway) ClosePrograms() {
	for _, s := range g.snapshot() {
		if _, ok := s.conn.Transport.(*program); ok {
			s.Close(wire.LeaseLost, "")
		}
	}
}

// parkReader reports whether the read goroutine of an idle program or slot must return. Another one then takes
// its place when the next frame comes.
func (s *Session) parkReader() bool {
	if sl := s.slot(); sl != nil {
		return sl.park()
	}
	p := s.conn.Transport.(*program)
	codec, ok := s.conn.Codec.(*front.Binary)
	if p.pipe == nil || !ok || codec.Buffered() > 0 {
		return false
	}
	codec.Release()
	return p.pipe.Park(s.resumeReader)
}

func (s *Session) resumeReader() {
	f := frames.Get().(*wire.Frame)
	why := s.serveFrom(f, s.conn.Next(f))
	*f = wire.Frame{}
	frames.Put(f)
	if why != nil {
		s.end(why)
	}
}
