package slotstest

import (
	"bytes"
	"fmt"
	"net"
	"sync/atomic"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/internal/test/kit/testcluster"
)

// countedSocket counts the bytes in both directions.
type countedSocket struct {
	net.PacketConn
	bytes *atomic.Int64
}

func (s countedSocket) ReadFrom(b []byte) (int, net.Addr, error) {
	n, from, err := s.PacketConn.ReadFrom(b)
	s.bytes.Add(int64(n))
	return n, from, err
}

func (s countedSocket) WriteTo(b []byte, to net.Addr) (int, error) {
	s.bytes.Add(int64(len(b)))
	return s.PacketConn.WriteTo(b, to)
}

// The messages exceed a slot's first credit, so both ends must count bundles alike.
func TestBroadcastReachesAGuestOnce(t *testing.T) {
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		const name, secret, messages = "slots", "correct horse battery staple", 40
		n := c.Start(1, func(cfg *node.Config) { cfg.Discover = node.Discover{Mode: "off", Cluster: name, Secret: secret} })[0]
		var traffic atomic.Int64
		listen := func(bind string) (net.PacketConn, error) {
			socket, err := c.ListenPacket(bind)
			return countedSocket{socket, &traffic}, err
		}
		g, err := guest.Start(t.Context(), guest.Config{Join: []string{n.Addrs().Mesh}, Cluster: name, Secret: secret, ListenPacket: listen}, nil)
		c.Must(err)
		defer g.Close()
		sender, err := n.Hold(t.Context(), "sender", node.Handler{})
		c.Must(err)
		payload := bytes.Repeat([]byte("x"), 8<<10)
		handle := func(m client.Message) {
			if !bytes.Equal(m.Payload, payload) || m.Epoch == 0 {
				t.Errorf("epoch %d, payload %.20q", m.Epoch, m.Payload)
			}
			clear(m.Payload)
		}
		for _, members := range []int{20, 200} {
			group := fmt.Sprint("room", members)
			for i := range members {
				_, err := g.Hold(t.Context(), fmt.Sprint(group, "-", i), node.Handler{Groups: []string{group}, Message: handle})
				c.Must(err)
			}
			traffic.Store(0)
			for range messages {
				result, err := sender.SendTo(t.Context(), client.ToGroup(group), payload, client.WithAck(wire.AckClient))
				if err != nil || int(result.Count) != members {
					t.Fatalf("%+v, %v", result, err)
				}
			}
			if each := int(traffic.Load()) / messages; each > len(payload)*5/4+16*members {
				t.Errorf("a message to %d members takes %d bytes", members, each)
			}
		}
	})
}
