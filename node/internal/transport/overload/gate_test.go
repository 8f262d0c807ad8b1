package overload

import (
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// newGate returns a gate with one place.
func newGate(overdue bool) *Gate {
	g := New(Config{Timeout: 10 * time.Second, MaxLag: 100 * time.Millisecond, Host: fakeHost{overdue}})
	g.logins.places = func() int { return 1 }
	return g
}

type fakeHost struct{ overdue bool }

func (h fakeHost) Overdue() bool { return h.overdue }
func (fakeHost) OverRate() bool  { return false }
func (fakeHost) Delayed()        {}
func (fakeHost) Shed()           {}

type caller struct {
	net.Conn
	host   byte
	leaves time.Time
	closed bool
}

func (c *caller) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, c.host)} }
func (c *caller) Close() error         { c.closed = true; return nil }
func hasLeft(c net.Conn) bool          { return time.Now().After(c.(*caller).leaves) }

func TestOnlyAnOverdueLeaseCostsTime(t *testing.T) {
	for _, overdue := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			g := newGate(overdue)
			g.prolong(&g.congestedUntil)
			var all sync.WaitGroup
			for range 200 {
				all.Go(func() {
					if !g.Pass(Beginning) {
						t.Error("refused")
					}
					g.Throttle(nil)
				})
			}
			all.Wait()
			if took := g.now(); (took > 0) != overdue || took > time.Second || g.Shedding() {
				t.Errorf("overdue %v: took %v, shedding %v", overdue, took, g.Shedding())
			}
		})
	}
}

func TestIdleNodeWithoutALeaseAnswersAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate(true)
		for range 1000 {
			g.Pass(Beginning)
		}
		if g.now() > 0 {
			t.Errorf("took %v", g.now())
		}
	})
}

// Clients wait for a second, and ten times more come than can be served.
func TestTurnsGoToClientsThatStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const cost, capacity = 50 * time.Millisecond, 200
		g, served := newGate(false), 0
		var all sync.WaitGroup
		for i := range 10 * capacity {
			c := &caller{host: byte(i), leaves: time.Now().Add(time.Second)}
			all.Go(func() {
				if turn := g.Enter(Beginning, c, hasLeft); turn != nil {
					defer turn.End()
					if time.Sleep(cost); !hasLeft(c) {
						served++
					}
				}
			})
			time.Sleep(cost / 10)
		}
		all.Wait()
		if served < capacity*95/100 || !g.Shedding() {
			t.Errorf("%d of %d turns were of use; shedding %v", served, capacity, g.Shedding())
		}
		if time.Sleep(calmAfter); g.Shedding() {
			t.Error("still shedding")
		}
	})
}

func TestLaterStagesGoFirstUntilClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate(false)
		first := g.Enter(Beginning, nil, nil)
		var order []Stage
		for _, stage := range []Stage{arriving, Beginning, Continuing} {
			go func() {
				if turn := g.Enter(stage, nil, nil); turn != nil {
					if order = append(order, stage); stage == Beginning {
						g.Close()
					}
					turn.End()
				}
			}()
			synctest.Wait()
		}
		first.End()
		synctest.Wait()
		if !slices.Equal(order, []Stage{Continuing, Beginning}) {
			t.Errorf("served %v", order)
		}
	})
}

func TestAFloodPaysForItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := queue{policy: &policy{gate: newGate(false), timeout: AcceptTimeout}}
		other, last := &caller{host: 1}, new(caller)
		q.push(entry{conn: other})
		for range MaxWaiting + 100 {
			q.push(entry{conn: new(caller)})
		}
		if q.len() != MaxWaiting || other.closed {
			t.Fatalf("%d wait; the other client is closed: %v", q.len(), other.closed)
		}
		for turns := 0; q.pop().conn != other; turns++ {
			if q.push(entry{conn: new(caller)}); turns > 2*perSource {
				t.Fatal("one address takes all turns")
			}
		}
		q.push(entry{conn: last})
		time.Sleep(AcceptTimeout + time.Second)
		if q.pop() != nil || !last.closed {
			t.Error("a connection has outlasted the time-out")
		}
	})
}

func TestThrottleSparesQuietClientsAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate(true)
		g.traffic.pause = func() time.Duration {
			time.Sleep(20 * time.Millisecond)
			return slice
		}
		g.probing.Store(true) // a probe that the scheduler does not get to
		time.Sleep(time.Second)
		g.probe()
		g.probing.Store(false)
		var flood sync.WaitGroup
		for range 200 {
			flood.Go(func() {
				for range 20 {
					g.Throttle(nil)
				}
			})
		}
		time.Sleep(5 * time.Second)
		began := time.Now()
		g.Throttle(new(Credit))
		if took := time.Since(began); took > 100*time.Millisecond || !g.Shedding() {
			t.Errorf("a quiet client waited %v; shedding %v", took, g.Shedding())
		}
		flood.Wait()
		time.Sleep(calmAfter)
		if g.Throttle(nil); g.throttledUntil.Load() != 0 || g.Shedding() {
			t.Error("the throttle outlasts the flood")
		}
	})
}
