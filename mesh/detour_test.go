package mesh

import (
	"bytes"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// firewall drops the packets from one address to another.
type firewall struct{ cuts sync.Map }

type filtered struct {
	net.PacketConn
	wall *firewall
}

func (f filtered) WriteTo(b []byte, to net.Addr) (int, error) {
	if _, cut := f.wall.cuts.Load([2]string{f.LocalAddr().String(), to.String()}); cut {
		return len(b), nil
	}
	return f.PacketConn.WriteTo(b, to)
}

func (filtered) SetReadBuffer(int) error  { return nil }
func (filtered) SetWriteBuffer(int) error { return nil }

// behindFirewall starts meshes with the ids from 1 on. No packet of the first reaches the second.
func behindFirewall(t *testing.T, count int) (*firewall, []*Mesh) {
	c, wall := newCluster(t), &firewall{}
	listen := configure(func(cfg *Config) {
		cfg.Listen = func(bind string) (net.PacketConn, error) {
			conn, err := net.ListenPacket("udp", bind)
			return filtered{conn, wall}, err
		}
		cfg.Stream = func(wire.NodeID, []byte) (func(net.Conn), error) {
			return func(conn net.Conn) {
				_, _ = io.Copy(conn, conn)
				_ = conn.Close()
			}, nil
		}
	})
	var all []*Mesh
	for i := range count {
		all = append(all, c.start(wire.NodeID(i+1), impatient, listen))
	}
	wall.cuts.Store([2]string{all[0].Addr().String(), all[1].Addr().String()}, true)
	for _, m := range all {
		for _, other := range all {
			m.Connect(other.self)
		}
	}
	return wall, all
}

func TestDetour(t *testing.T) {
	tier.Long(t, "waits for dials to fail")
	t.Parallel()
	wall, all := behindFirewall(t, 4)
	a, b := all[0], all[1]
	callUntilAnswered(t, a, 2)
	callUntilAnswered(t, b, 1)
	large := strings.Repeat("large", 100_000)
	wait.Until(t, "a stream of bytes through the relay", func() bool {
		conn, err := a.OpenStream(testContext(t), 2, nil)
		if err != nil {
			return false
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		go func() { _, _ = conn.Write([]byte(large)) }() // the echo takes no more until it is read
		got, err := io.ReadAll(io.LimitReader(conn, int64(len(large))))
		return err == nil && string(got) == large
	})

	var relay wire.NodeID
	wait.Until(t, "the detour to be reported", func() bool {
		relay = a.peer(2).relay()
		return relay != 0 && slices.Contains(a.Stuck(time.Hour), 2)
	})
	closeMesh(t, all[relay-1])
	wait.Until(t, "the other relay", func() bool { return a.peer(2).relay() == 3+4-relay })
	callUntilAnswered(t, a, 2)

	wall.cuts.Clear()
	wait.Until(t, "direct connections", func() bool {
		return a.peer(2).carrier(kindRaft) != nil && a.peer(2).carrier(kindData) != nil && len(b.Stuck(time.Hour)) == 0
	})
	callUntilAnswered(t, b, 1)
}

// A node with port 0 joins before it has bound its socket. Its peers must dial again, because the network is not at fault.
func TestNoDetourToAnAddressWithoutPort(t *testing.T) {
	a := newCluster(t).start(1)
	if _, err := a.dial(testContext(t), kindData, 2, "127.0.0.1:0", a.hello(2, false)); !errors.Is(err, errNoPort) || noWay(err) {
		t.Errorf("the dial has ended with %v, which leads to a detour: %t", err, noWay(err))
	}
}

func TestBadRequestsForTunnels(t *testing.T) {
	c := newCluster(t)
	a, _ := c.start(1), c.start(2)
	mustCall(t, a, 2, wire.CallDetail, "hello")
	for req, want := range map[string]wire.Code{
		"":                                 wire.BadRequest,
		"too long to be an id":             wire.BadRequest,
		"\x00\x00\x00\x00\x00\x00\x00\x09": wire.Unavailable, // no member
		"\x00\x00\x00\x00\x00\x00\x00\x02": wire.Unavailable, // the relay itself
	} {
		_, err := a.askForTunnel(testContext(t), a.peer(2).carrier(kindData), streamRelay, []byte(req))
		if err == nil || wire.ErrorOf(err, wire.None).Code != want {
			t.Errorf("%q: %v, want %v", req, err, want)
		}
	}
}

func FuzzReadPacket(f *testing.F) {
	f.Add([]byte("\x00\x03abc\x00\x00"))
	f.Add([]byte("\xff\xffa"))
	f.Fuzz(func(t *testing.T, in []byte) {
		b := make([]byte, 16)
		n, err := readPacket(bytes.NewReader(in), b)
		if err == nil && (n != int(in[0])<<8|int(in[1]) || !bytes.Equal(b[:n], in[2:2+n])) {
			t.Errorf("%q is read as %q", in, b[:n])
		}
	})
}
