package chattest

import (
	"net"
	"time"

	"imroute/mesh/wire"
	"imroute/testdata/kit/wait"
)

// rawClient sends only the frames that a test gives it.
type rawClient struct {
	w      *world
	conn   net.Conn
	frames *wire.FrameReader
}

func (w *world) rawClient(name string) *rawClient {
	conn, err := net.Dial("tcp", w.Nodes[0].Addrs().ClientTCP)
	w.check(err)
	w.t.Cleanup(func() { _ = conn.Close() })
	c := &rawClient{w: w, conn: conn, frames: wire.NewFrameReader(conn, 0)}
	c.ask(wire.Frame{
		Type: wire.TypeLogin, Version: wire.ProtocolVersion, Tenant: w.tenant, Client: name, Instance: 1, Attempt: 1,
	})
	return c
}

func (c *rawClient) send(f wire.Frame) {
	c.w.check(c.conn.SetDeadline(time.Now().Add(wait.Patience)))
	_, err := c.conn.Write(wire.AppendFrame(nil, &f))
	c.w.check(err)
}

func (c *rawClient) ask(f wire.Frame) (answer wire.Frame) {
	c.send(f)
	for answer.Type != wire.TypeWelcome && (answer.Type != wire.TypeResult || answer.ID != f.ID) {
		c.w.check(c.frames.Next(&answer))
	}
	return answer
}
