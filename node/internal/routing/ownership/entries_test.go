package ownership

import (
	"slices"
	"testing"

	"imroute/mesh/wire"
)

func TestSeats(t *testing.T) {
	begun := func(ss ...string) *Entry[string] {
		c := &Entry[string]{}
		for _, s := range ss {
			c.Begin(s)
		}
		return c
	}
	empty := func(t *testing.T, c *Entry[string]) {
		t.Helper()
		if !c.Empty() {
			t.Errorf("not empty: %+v", *c)
		}
	}
	learn := func(t *testing.T, c *Entry[string], s string, epoch wire.Epoch, opens bool, closes ...string) {
		t.Helper()
		if open, closing := c.Learn(s, epoch); open != opens || !slices.Equal(closing, closes) {
			t.Errorf("learn: opens %v, closes %v; want %v, %v", open, closing, opens, closes)
		}
	}
	holds := func(t *testing.T, c *Entry[string], s string, epoch wire.Epoch) {
		t.Helper()
		if c.Open != s || c.Epoch != epoch {
			t.Errorf("%q is open under %d, want %q under %d", c.Open, c.Epoch, s, epoch)
		}
	}
	ended := func(t *testing.T, c *Entry[string], s string, unregister wire.Epoch) {
		t.Helper()
		if got := c.Ended(s); got != unregister {
			t.Errorf("the end of %q unregisters %d, want %d", s, got, unregister)
		}
	}
	t.Run("open and end", func(t *testing.T) {
		c := begun("a")
		learn(t, c, "a", 4, true)
		holds(t, c, "a", 4)
		ended(t, c, "a", 4)
		ended(t, c, "a", 0)
		empty(t, c)
	})
	t.Run("a later one closes an earlier one", func(t *testing.T) {
		c := begun("a", "b")
		learn(t, c, "a", 4, true)
		learn(t, c, "b", 5, true, "a")
		holds(t, c, "b", 5)
		ended(t, c, "a", 0)
		holds(t, c, "b", 5)
		ended(t, c, "b", 5)
		empty(t, c)
	})
	t.Run("an earlier epoch that is learnt late does not open", func(t *testing.T) {
		c := begun("a", "b")
		learn(t, c, "b", 5, true)
		learn(t, c, "a", 4, false)
		holds(t, c, "b", 5)
	})
	t.Run("ended before its epoch is known", func(t *testing.T) {
		c := begun("a")
		ended(t, c, "a", 0)
		learn(t, c, "a", 4, false)
		empty(t, c)
	})
	t.Run("a revoke closes what is open up to its epoch", func(t *testing.T) {
		c := begun("a")
		learn(t, c, "a", 4, true)
		if _, was := c.Revoke(3, 0); was {
			t.Error("an older revoke closed a newer holder")
		}
		if s, was := c.Revoke(4, 0); !was || s != "a" {
			t.Errorf("closes %q, %v", s, was)
		}
		holds(t, c, "", 0)
		if !slices.Equal(c.Closing, []string{"a"}) {
			t.Errorf("%v are awaited, want the revoked one", c.Closing)
		}
		ended(t, c, "a", 4) // the node that sent the Revoke may have stopped waiting
		empty(t, c)
	})
	t.Run("a refused epoch in flight", func(t *testing.T) {
		c := begun("a")
		if _, was := c.Revoke(4, 9); was {
			t.Error("no holder was open")
		}
		c.Answered(8) // another batch
		learn(t, c, "a", 4, false)
		c.Answered(9)
		empty(t, c)
	})
	t.Run("a refusal concerns no later epoch", func(t *testing.T) {
		c := begun("a")
		c.Revoke(4, 9)
		learn(t, c, "a", 5, true)
		c.Answered(9)
		holds(t, c, "a", 5)
	})
	t.Run("nothing in flight, so no refusal is kept", func(t *testing.T) {
		c := begun()
		c.Revoke(4, 0)
		empty(t, c)
	})
}

// An entry is kept exactly as long as it holds knowledge.
func TestSeatsAreForgotten(t *testing.T) {
	c, bob := newEntries(), wire.ClientID{ID: "bob"}
	size := func() int { return len(c.shard(bob).by) }
	c.change(bob, func(c *Entry[Holder]) { c.Revoke(4, 9) })
	if size() != 1 {
		t.Errorf("%d seats after a refusal", size())
	}
	c.change(bob, func(c *Entry[Holder]) { c.Answered(9) })
	if h, epoch := c.open(bob); size() != 0 || h != nil || epoch != 0 {
		t.Errorf("%d seats, %v is open under %d", size(), h, epoch)
	}
	c.closing(bob)
	if size() != 0 {
		t.Error("a look-up made a seat")
	}
}
