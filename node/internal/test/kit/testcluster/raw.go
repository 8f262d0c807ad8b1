package testcluster

import (
	"net"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/testdata/kit/wait"
)

// Raw is a client without an SDK, for frames that the SDK would never send.
type Raw struct {
	t    testing.TB
	Conn net.Conn
	In   *wire.FrameReader
}

// RawLogin sends a login, and does not wait for the answer.
func (c *Cluster) RawLogin(at *node.Node, id string, instance, attempt uint64) *Raw {
	c.T.Helper()
	return c.RawLoginFrame(at, &wire.Frame{Type: wire.TypeLogin, Client: id, Instance: instance, Attempt: attempt, Version: wire.ProtocolVersion})
}

func (c *Cluster) RawLoginFrame(at *node.Node, login *wire.Frame) *Raw {
	c.T.Helper()
	conn, err := c.DialContext(c.Ctx, "tcp", at.Addrs().ClientTCP)
	if err != nil {
		c.T.Fatal(err)
	}
	_ = conn.SetDeadline(time.Now().Add(wait.Patience))
	r := &Raw{c.T, conn, wire.NewFrameReader(conn, wire.MaxPayload)}
	c.T.Cleanup(func() {
		_ = conn.Close()
		r.In.Close()
	})
	r.Write(login)
	return r
}

func (r *Raw) Write(f *wire.Frame) {
	r.t.Helper()
	if _, err := r.Conn.Write(wire.AppendFrame(nil, f)); err != nil {
		r.t.Fatalf("writing %v: %v", f.Type, err)
	}
}

// Want reads up to a frame of that type.
func (r *Raw) Want(typ wire.Type) *wire.Frame {
	r.t.Helper()
	for {
		var f wire.Frame
		if err := r.In.Next(&f); err != nil {
			r.t.Fatalf("waiting for %v: %v", typ, err)
		}
		if f.Type == typ {
			return f.Clone()
		}
	}
}

// Ask writes a frame and returns its result, and the frames that came before.
func (r *Raw) Ask(f wire.Frame) (result *wire.Frame, before []*wire.Frame) {
	r.t.Helper()
	r.Write(&f)
	for {
		var got wire.Frame
		if err := r.In.Next(&got); err != nil {
			r.t.Fatalf("waiting for the result of %v: %v", f.Type, err)
		}
		if err := got.Validate(false); err != nil {
			r.t.Errorf("%+v: %v", got, err)
		}
		if got.Type == wire.TypeResult && got.ID == f.ID {
			return got.Clone(), before
		}
		before = append(before, got.Clone())
	}
}
