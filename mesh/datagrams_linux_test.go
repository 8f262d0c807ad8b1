package mesh

import (
	"errors"
	"net"
	"testing"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"
)

// TestDatagramsInEachFamily: a datagram names its sender, and an answer to that address arrives.
func TestDatagramsInEachFamily(t *testing.T) {
	for _, c := range []struct{ bind, peer string }{
		{"127.0.0.1", "127.0.0.1"}, {"::1", "::1"}, {"::", "127.0.0.1"}, {"::", "::1"},
	} {
		t.Run(c.peer+" to "+c.bind, func(t *testing.T) {
			listen := func(ip string) *net.UDPConn {
				conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP(ip)})
				if err != nil {
					t.Skipf("needs IPv6: %v", err)
				}
				t.Cleanup(func() { _ = conn.Close() })
				_ = conn.SetDeadline(time.Now().Add(testWait))
				return conn
			}
			r, peer := received(listen(c.bind), func() uint64 { return 0 }).(*receiver), listen(c.peer)
			to := &net.UDPAddr{IP: net.ParseIP(c.peer), Port: r.LocalAddr().(*net.UDPAddr).Port}
			if _, err := peer.WriteTo([]byte("ping"), to); err != nil {
				t.Fatal(err)
			}
			b := make([]byte, 16)
			ms := []ipv4.Message{{Buffers: [][]byte{b}}}
			if _, err := r.ReadBatch(ms, 0); err != nil {
				t.Fatal(err)
			}
			from := ms[0].Addr.(*net.UDPAddr)
			if got, want := datagram(from, b[:ms[0].N]), datagram(peer.LocalAddr(), []byte("ping")); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
			if !sendNow(r.batch.socket, []byte("pong"), nil, from) {
				t.Fatal("the answer was not sent")
			}
			if n, err := peer.Read(b); err != nil || string(b[:n]) != "pong" {
				t.Fatalf("read %q, %v", b, err)
			}
			if _, _, err := r.WriteMsgUDP(make([]byte, 1<<16), nil, from); !errors.Is(err, unix.EMSGSIZE) {
				t.Errorf("quic-go needs EMSGSIZE to find the MTU: got %v", err)
			}
		})
	}
}
