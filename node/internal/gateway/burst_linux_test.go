package gateway

import (
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

func withBursts(c *Config, _ *fakeNode) { c.queueBurst = defaultTuning.queueBurst }

// burst queues messages of 10 kB, which expire after leftMS unless that is 0.
func burst(t *testing.T, s *Session, count uint64, leftMS uint32) {
	t.Helper()
	for i := range count {
		m := message(i+1, wire.AckNone, strings.Repeat("x", 10_000))
		m.LeftMS = leftMS
		if code := s.deliverCode(m, nil, nil); code != wire.None {
			t.Fatalf("message %d: %v", i+1, code)
		}
	}
}

func TestBusyReaderGetsABurst(t *testing.T) {
	both(t, withBursts, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		s := r.login(c, "bob")
		burst(t, s, 550, 0)
		if _, waiting := s.conn.Progress(); waiting > 512<<10 {
			t.Errorf("a pong would wait for %d bytes in the kernel", waiting)
		}
		for range 550 {
			expect(t, c, wire.TypeDeliver)
		}
	})
}

func TestBurstSpillsIntoTheKernel(t *testing.T) {
	tier.Long(t, "waits in real time")
	for name, given := range map[string]struct {
		lent   int
		leftMS uint32
	}{
		"scarce reserve":       {lent: defaultTuning.queueReserve / 2},
		"messages that expire": {leftMS: 600_000},
	} {
		t.Run(name, func(t *testing.T) {
			both(t, withBursts, func(t *testing.T, r *rig, dial func() client) {
				r.reserve.Take(given.lent)
				defer r.reserve.Give(given.lent)
				c := dial()
				s := r.login(c, "bob")
				burst(t, s, 100, given.leftMS)
				wait.Until(t, "the kernel has the burst", func() bool {
					s.mu.Lock()
					defer s.mu.Unlock()
					return s.writer.dlv.cost == 0
				})
				for range 100 {
					expect(t, c, wire.TypeDeliver)
				}
				wait.Until(t, "the kernel has its limit again", func() bool {
					s.mu.Lock()
					defer s.mu.Unlock()
					return !s.out.(*socket).spills
				})
			})
		})
	}
}
