package chattest

import (
	"context"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

func TestLastSeen(t *testing.T) {
	inEachStore(t, 2, func(cfg *node.Config) { cfg.LastSeen = true }, stories{"is told, hidden and deleted": lastSeenStory})
}

// presence watches an id until a state is the wanted one, and returns that. first runs after the first state.
func (w *world) presence(c *client.Client, id string, online bool, first func()) (last client.Presence) {
	w.t.Helper()
	ctx, stop := context.WithCancel(w.ctx())
	defer stop()
	found := false
	err := c.Watch(ctx, []string{id}, func(p client.Presence) {
		if first != nil {
			first()
			first = nil
		} else if p.Online == online && !found {
			last, found = p, true
			stop()
		}
	})
	if !found {
		w.t.Fatal(err)
	}
	return last
}

func (w *world) lastSeen(user string) time.Time {
	w.t.Helper()
	all, err := w.Admin.Presence(w.ctx(), w.id(user))
	w.check(err)
	return all.LastSeen
}

func lastSeenStory(w *world) {
	ann, bob := w.dial("ann/phone", nil), w.dial("bob", nil)
	var left time.Time
	live := w.presence(bob, "ann", false, func() {
		left = time.Now().Truncate(time.Millisecond)
		w.check(ann.Close(w.ctx()))
	})
	if live.LastSeen.Before(left) {
		w.t.Errorf("a watcher has %v, and she left at %v", live.LastSeen, left)
	}
	wait.Until(w.t, "the store has the time", func() bool { return !w.lastSeen("ann").Before(left) })
	for _, name := range []string{"carl", "dora"} { // one on each node
		wait.Until(w.t, name+" gets it", func() bool { return !w.presence(w.dial(name, nil), "ann", false, nil).LastSeen.Before(left) })
	}
	w.same("a device has none", w.presence(bob, "ann/phone", false, nil).LastSeen.IsZero(), "true")
	w.same("a user who is online has none", w.lastSeen("bob").IsZero(), "true")
	elsewhere, err := w.Admin.Presence(w.ctx(), wire.ClientID{Tenant: "other", ID: "ann"})
	w.check(err)
	w.same("another tenant has none", elsewhere.LastSeen.IsZero(), "true")

	w.check(w.Admin.Block(w.ctx(), w.id("ann"), "eve"))
	w.same("a blocked user gets none", w.presence(w.dial("eve", nil), "ann", false, nil).LastSeen.IsZero(), "true")
	w.same("the feed", w.feed(), "")

	_, err = w.Admin.ForgetUser(w.ctx(), w.id("ann"))
	w.check(err)
	wait.Until(w.t, "the time is deleted", func() bool { return w.lastSeen("ann").IsZero() })
}

func TestLastSeenIsOffByDefault(t *testing.T) {
	w := &world{Cluster: testcluster.Start(t, 1), t: t}
	ann := w.dial("ann", nil)
	p := w.presence(w.dial("bob", nil), "ann", false, func() { w.check(ann.Close(w.ctx())) })
	w.same("unknown", p.LastSeen.IsZero() && w.lastSeen("ann").IsZero(), "true")
}
