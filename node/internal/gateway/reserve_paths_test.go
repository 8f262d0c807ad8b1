package gateway

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/wait"
)

// TestReserveBalance: the free reserve plus the loans of all sessions always equals the whole
// reserve. At the end, no loan is left. Messages may be written, expire or be dropped, and may
// be shared or not.
func TestReserveBalance(t *testing.T) {
	const sure, most, more = 16 << 10, 256 << 10, 700 << 10
	clock := newManualClock()
	both(t, func(c *Config, _ *fakeNode) {
		c.queueBytes, c.queueMost, c.queueReserve = sure, most, more
		c.clock, c.writeTimeout, c.Idle = clock, time.Minute, time.Hour
	}, func(t *testing.T, r *rig, dial func() client) {
		seed := seed.Of(t)
		rnd := rand.New(rand.NewPCG(seed, 0))
		var rc receipts
		var clients []client
		var sessions []*Session
		for i := range 5 {
			clients = append(clients, dial())
			sessions = append(sessions, r.login(clients[i], fmt.Sprint("c", i)))
		}
		balance := func(when string) {
			t.Helper()
			lent := 0
			for _, s := range sessions {
				s.mu.Lock()
				lent += s.writer.borrowed
				if s.writer.borrowed < 0 || s.writer.borrowed > most-sure || s.writer.dlv.cost > sure+s.writer.borrowed || s.writer.dlv.cost < 0 {
					t.Errorf("seed %d, %s: %s holds %d bytes and borrowed %d", seed, when, s.Client(), s.writer.dlv.cost, s.writer.borrowed)
				}
				s.mu.Unlock()
			}
			if free := r.reserve.Free(); free+lent != more { // without a lease, the writers wait
				t.Errorf("seed %d, %s: %d free and %d lent of %d", seed, when, free, lent, more)
			}
		}
		ref := uint64(0)
		for round := range 6 {
			r.node.mayNot.Store(true)
			for range 1500 {
				ref++
				m := message(ref, wire.AckMode(rnd.IntN(3)), strings.Repeat("x", rnd.IntN(3000)))
				m.LeftMS = uint32(rnd.IntN(3)) * 3000
				s := sessions[rnd.IntN(len(sessions))]
				if rnd.IntN(2) == 0 {
					s.deliverCode(m, &rc, nil)
					continue
				}
				m.Kind, m.To = wire.ToGroup, "g"
				s.DeliverMulticast(ownership.NewMulticast(m, ref, &rc))
			}
			wait.Until(t, "the writers to end", func() bool { return r.writers() == 0 })
			balance("filled")
			clock.advance(3500 * time.Millisecond) // a part expires
			balance("expired")
			if round == 4 {
				sessions[0].Close(wire.Kicked, "")
				<-sessions[0].Done()
				balance("one closed")
			}
			if round%2 == 0 {
				continue
			}
			r.node.mayNot.Store(false)
			read := make(chan struct{}, len(clients))
			for i, c := range clients {
				if i == 0 && round >= 4 { // closed
					continue
				}
				go func() {
					defer func() { read <- struct{}{} }()
					for {
						var f wire.Frame
						if c.recv(&f) != nil || f.Type == wire.TypePong && f.Count == 0 {
							return
						}
					}
				}()
			}
			clock.advance(tick)
			wait.Until(t, "the queues to be written", func() bool {
				for _, s := range sessions {
					s.mu.Lock()
					n := s.writer.dlv.cost
					s.mu.Unlock()
					if n != 0 {
						return false
					}
				}
				return true
			})
			if free := r.reserve.Free(); free != more {
				t.Errorf("seed %d: %d of %d are free after all was written", seed, free, more)
			}
			for i, c := range clients {
				if i == 0 && round >= 4 {
					continue
				}
				c.send(&wire.Frame{Type: wire.TypePing})
				<-read
			}
		}
	})
}
