package mesh

import (
	"context"
	"crypto/tls"
	"net"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

func wantTexts(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v, want %q in it", err, text)
		}
	}
}

var versioned = configure(func(cfg *Config) { cfg.Version = "v9.9" })

// The hello of protocol 1 is refused with words that the old node puts into its log. The long tests
// of package upgradetest try both directions with the real release.
func TestOlderPeerIsTold(t *testing.T) {
	c := newCluster(t)
	a := c.start(1, versioned)
	s, err := dialSocket(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	conf, _ := clientTLS(c.identity(2), kindData.alpn(), 1)
	conn, err := s.Dial(testContext(t), a.Addr(), conf, defaultLimits.quicConfig())
	if err != nil {
		t.Fatal(err)
	}
	st, err := conn.OpenStreamSync(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	const oldHello = "\x01" + "\x00\x05" + "\xa2\x01\x02\x02\x07" // kind of stream, length, {Node: 2, Process: 7}
	if _, err := st.Write([]byte(oldHello)); err != nil {
		t.Fatal(err)
	}
	<-conn.Context().Done()
	wantTexts(t, context.Cause(conn.Context()), "0.1.0 (mesh protocol 1)", "v9.9 (mesh protocol 2)", "stop all nodes")
}

func TestNewerPeerIsNamed(t *testing.T) {
	c := newCluster(t)
	s, err := dialSocket(func(string) (net.PacketConn, error) { return net.ListenPacket("udp", "127.0.0.1:0") })
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	newer, err := s.Listen(&tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{"imroute-data/3"}, Certificates: []tls.Certificate{c.identity(2).Cert},
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer newer.Close()
	c.dir.set(2, newer.Addr().String())
	_, err = c.start(1, versioned).Call(testContext(t), 2, wire.CallDetail, nil)
	wantTexts(t, err, "v9.9 (mesh protocol 2)", "runs a newer imroute", "start this node with that version")
}
