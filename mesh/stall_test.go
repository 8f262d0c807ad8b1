package mesh

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/testdata/kit/wait"

	"github.com/quic-go/quic-go"
)

// shapedLink delays the packets that leave, and drops those above a size.
type shapedLink struct {
	net.PacketConn
	largest atomic.Int64 // 0: no limit
	pause   atomic.Int64 // before each packet, in nanoseconds
}

func (c *shapedLink) listen(bind string) (_ net.PacketConn, err error) {
	c.PacketConn, err = net.ListenPacket("udp", bind)
	return c, err
}

func (c *shapedLink) WriteTo(b []byte, to net.Addr) (int, error) {
	if largest := c.largest.Load(); largest > 0 && int64(len(b)) > largest {
		return len(b), nil
	}
	time.Sleep(time.Duration(c.pause.Load()))
	return c.PacketConn.WriteTo(b, to)
}

func TestStalledConnectionIsReplaced(t *testing.T) {
	c, link := newCluster(t), &shapedLink{}
	a := c.start(1, configure(func(cfg *Config) { cfg.Listen = link.listen }), limited(func(l *limits) { l.stallWait = 1500 * time.Millisecond }))
	c.start(2)
	mustCall(t, a, 2, wire.CallDetail, "small")
	conn := a.peer(2).slots[kindData].current().conn
	if probeUnanswered(conn, testWait) {
		t.Error("a sound connection fails the probe")
	}
	link.largest.Store(1000)
	large := make([]byte, 5000)
	// One call may not be enough: the peer resets its stream after streamHeadWait, also before the stall is certain.
	wait.Until(t, "the end of the stalled connection", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 2*streamHeadWait)
		defer cancel()
		_, err := a.Call(ctx, 2, wire.CallDetail, large)
		if err == nil {
			t.Fatal("a large call passed")
		}
		return strings.Contains(err.Error(), stallReason) || endedByStall(conn)
	})
	link.largest.Store(0)
	callUntilAnswered(t, a, 2)
}

func TestProbeFailsWithoutStreams(t *testing.T) {
	c := newCluster(t)
	a := c.start(1)
	c.start(2)
	mustCall(t, a, 2, wire.CallDetail, "small")
	conn := a.peer(2).slots[kindData].current().conn
	wait.Until(t, "a failed probe", func() bool {
		for {
			if _, err := conn.OpenStream(); err != nil {
				return probeUnanswered(conn, 50*time.Millisecond)
			}
		}
	})
}

func TestWhatLooksLikeAStall(t *testing.T) {
	for name, c := range map[string]struct {
		now  quic.ConnectionStats
		want bool
	}{
		"idle":                  {quic.ConnectionStats{PacketsReceived: 1, BytesSent: 40}, false},
		"paused peer":           {quic.ConnectionStats{BytesSent: 9000, BytesLost: 3000}, false},
		"slow reader":           {quic.ConnectionStats{PacketsReceived: 5, BytesSent: 9000, LatestRTT: 1}, false},
		"losses at full speed":  {quic.ConnectionStats{PacketsReceived: 900, BytesSent: 9 << 20, BytesLost: 1 << 20, LatestRTT: 1}, false},
		"only small ones pass":  {quic.ConnectionStats{PacketsReceived: 5, BytesSent: 9000, BytesLost: 8000, LatestRTT: 1}, true},
		"none are acknowledged": {quic.ConnectionStats{PacketsReceived: 1, BytesSent: 9000}, true},
	} {
		if got := new(stallWatch).suspect(c.now); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestPageOutlastsDeadline(t *testing.T) {
	c, link := newCluster(t), &shapedLink{}
	page := make([]byte, 300*firstPacketSize)
	a := c.start(1)
	c.start(2, configure(func(cfg *Config) { cfg.Listen = link.listen }),
		handle(wire.CallSessions, func(context.Context, wire.NodeID, []byte) ([]byte, error) { return page, nil }))
	link.pause.Store(int64(2 * time.Millisecond))
	wait.Until(t, "a page that takes twice the time-out", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		got, err := a.Call(ctx, 2, wire.CallSessions, nil)
		return err == nil && len(got) == len(page)
	})
}
