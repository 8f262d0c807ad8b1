package ownership

import (
	"testing"
	"time"
)

func TestLease(t *testing.T) {
	l := NewLease(4*time.Second, time.Second)
	if l.Holds(0) || l.Left(time.Second) > 0 {
		t.Error("valid without a grant")
	}
	l.Extend(l.Until(10*time.Second, 0))
	if !l.Holds(13*time.Second-1) || l.Holds(13*time.Second) || l.Left(11*time.Second) != 2*time.Second {
		t.Error("the lease does not count from the sending")
	}
	l.Extend(l.Until(9*time.Second, 0)) // the answer to an older renewal arrives late
	if !l.Holds(13*time.Second - 1) {
		t.Error("an older grant shortened the lease")
	}
	l.Drop()
	if l.Holds(11 * time.Second) {
		t.Error("holds after drop")
	}
}

// A node has a longer lease than its leader grants. It stops before the leader may end its
// incarnation.
func TestLeaseIsNoLongerThanTheLeaders(t *testing.T) {
	const sent = 10 * time.Second
	for _, c := range []struct {
		own, leader, want time.Duration
	}{
		{4 * time.Second, 2 * time.Second, sent + 1750*time.Millisecond},
		{2 * time.Second, 4 * time.Second, sent + 1750*time.Millisecond},
		{2 * time.Second, 0, sent + 1750*time.Millisecond},
	} {
		h := NewLease(c.own, 250*time.Millisecond)
		until := h.Until(sent, c.leader)
		h.Extend(until)
		if until != c.want || !h.Holds(c.want-1) || h.Holds(c.want) {
			t.Errorf("own lease %v, the leader's %v: until %v, want %v", c.own, c.leader, until, c.want)
		}
	}
}
