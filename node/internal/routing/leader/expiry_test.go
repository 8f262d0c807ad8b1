package leader

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

func TestGrants(t *testing.T) {
	const s = time.Second
	m := raftfsm.Node{ID: 1, Incarnation: 5, State: raftfsm.Up}
	fresh := func() *Grants {
		g := NewGrants(4*s, s)
		g.Observe(0, []raftfsm.Node{m})
		return g
	}
	expired := func(g *Grants, at time.Duration, m raftfsm.Node) bool {
		return len(g.Expired(at, []raftfsm.Node{m})) == 1
	}

	g := fresh()
	if expired(g, 5*s, m) || !expired(g, 5*s+1, m) {
		t.Error("a new leader must treat every node as renewed at its barrier, for length + margin")
	}
	if code := g.Renew(5*s, m, 5); code != wire.BadIncarnation {
		t.Errorf("an expiring incarnation was granted: %v", code)
	}
	if !expired(g, 6*s, m) {
		t.Error("the mark was removed before the table shows the end")
	}
	next := raftfsm.Node{ID: 1, Incarnation: 6, State: raftfsm.Up}
	if expired(g, 7*s, next) || g.Renew(7*s, next, 6) != wire.OK {
		t.Error("the next incarnation begins with a full timer")
	}
	if g.Renew(7*s, next, 5) != wire.BadIncarnation {
		t.Error("a former incarnation was granted")
	}
	g = fresh()
	if g.Renew(4*s, m, 5) != wire.OK || expired(g, 9*s, m) || !expired(g, 9*s+1, m) {
		t.Error("the lease does not count from the receipt")
	}
	g = fresh()
	g.Renew(4*s, m, 5)
	g.Renew(2*s, m, 5) // overtaken
	if expired(g, 9*s, m) {
		t.Error("an older renewal shortened the lease")
	}
	dead := m
	dead.State = raftfsm.Down
	if g.Renew(3*s, dead, 5) != wire.BadIncarnation || expired(g, 100*s, dead) {
		t.Error("a node that is down is neither granted nor expired")
	}
	g = fresh()
	m.Role = raftfsm.RoleRemoved
	if g.Renew(2*s, m, 5) != wire.Refused || expired(g, 5*s, m) || !expired(g, 5*s+1, m) {
		t.Error("a node that is being removed gets no lease and expires")
	}
}

// A member from a table before the NodeUp gets no lease, and does not clear the marks of the later
// incarnation.
func TestGrantsKeepTheLaterIncarnation(t *testing.T) {
	g := NewGrants(time.Second, 100*time.Millisecond)
	older, later := raftfsm.Node{ID: 7, Incarnation: 1, State: raftfsm.Up}, raftfsm.Node{ID: 7, Incarnation: 2, State: raftfsm.Up}
	g.Observe(0, []raftfsm.Node{older})
	g.Observe(0, []raftfsm.Node{later})
	if got := g.Expired(2*time.Second, []raftfsm.Node{later}); len(got) != 1 {
		t.Fatalf("%v expired", got)
	}
	if code := g.Renew(2*time.Second, older, 1); code != wire.BadIncarnation {
		t.Errorf("the older incarnation was answered %v", code)
	}
	if got := g.Expired(2*time.Second, []raftfsm.Node{older}); len(got) != 0 {
		t.Errorf("the older incarnation expired: %v", got)
	}
	if code := g.Renew(2*time.Second, later, 2); code != wire.BadIncarnation {
		t.Errorf("an expired incarnation was answered %v", code)
	}
}

// While an operator removes a node, the node gets no lease and its incarnation ends. The removal
// comes before any new incarnation.
func TestRemovedNodeGetsNothing(t *testing.T) {
	const lease, margin = 2 * time.Second, 250 * time.Millisecond
	g := NewGrants(lease, margin)
	m := raftfsm.Node{ID: 7, Incarnation: 4, State: raftfsm.Up}
	g.Observe(0, []raftfsm.Node{m})
	if code := g.Renew(time.Second, m, 4); code != wire.OK {
		t.Fatalf("a renewal: %s", code)
	}
	m.Role = raftfsm.RoleRemoved
	if code := g.Renew(1500*time.Millisecond, m, 4); code != wire.Refused {
		t.Errorf("a renewal of a node that is being removed: %s", code)
	}
	if due := g.Expired(time.Second+lease+margin, []raftfsm.Node{m}); len(due) != 0 {
		t.Errorf("the incarnation expired before the end of its lease")
	}
	if due := g.Expired(time.Second+lease+margin+1, []raftfsm.Node{m}); len(due) != 1 {
		t.Errorf("the incarnation did not expire: %v", due)
	}
}
