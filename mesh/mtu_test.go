package mesh

import (
	"net"
	"strings"
	"testing"
	"time"

	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/testdata/kit/wait"
)

// narrowLink drops, without a word, each packet that exceeds an MTU of 1,280 over IPv6.
type narrowLink struct{ net.PacketConn }

func (c narrowLink) WriteTo(b []byte, to net.Addr) (int, error) {
	const mtu, headers = 1280, 40 + 8
	if len(b)+headers > mtu {
		return len(b), nil
	}
	return c.PacketConn.WriteTo(b, to)
}

func listenBehindTunnel(string) (net.PacketConn, error) {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	return narrowLink{conn}, err
}

func TestJoinAndTalkWithSmallMTU(t *testing.T) {
	c := newCluster(t)
	token := identity.NewToken(c.ca.Hash())
	narrow := configure(func(cfg *Config) { cfg.Listen, stubOf(cfg).join = listenBehindTunnel, joinPolicy(c, token.Hash()) })
	a := c.start(1, narrow)
	wait.Until(t, "a join", func() bool { // on a busy machine, the handshake of a join may take too long
		_, err := Join(testContext(t), JoinConfig{
			Addrs: []string{a.Addr().String()}, Token: token, Key: identity.NewKey(), Listen: listenBehindTunnel, Timeout: time.Minute,
			Request: JoinRequest{Node: 2, Name: "n2", Addrs: wire.Addrs{Mesh: "127.0.0.1:9"}},
		})
		return err == nil
	})
	b := c.start(2, narrow)
	long := strings.Repeat("x", 64<<10)
	mustCall(t, b, 1, wire.CallDetail, long)
	mustCall(t, a, 2, wire.CallRenew, long)
}
