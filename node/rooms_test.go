package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/testdata/wait"
)

// roomView is what a watcher of a group was told.
type roomView struct {
	t       testing.TB
	mu      sync.Mutex
	members map[string]bool
	calls   int
	left    []string // everybody who has ever left
	stop    context.CancelFunc
	result  chan error
}

func (u *user) watchGroup(group string) *roomView {
	ctx, cancel := context.WithCancel(context.Background())
	v := &roomView{t: u.t, members: map[string]bool{}, stop: cancel, result: make(chan error, 1)}
	u.t.Cleanup(cancel)
	go func() { v.result <- u.WatchGroup(ctx, group, v.saw) }()
	return v
}

func (v *roomView) saw(m client.Members) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.calls++
	for _, id := range m.Joined {
		if v.members[id] {
			v.t.Errorf("%s came in twice", id)
		}
		v.members[id] = true
	}
	for _, id := range m.Left {
		if !v.members[id] {
			v.t.Errorf("%s left, but was not in", id)
		}
		delete(v.members, id)
		v.left = append(v.left, id)
	}
}

func (v *roomView) sees(want ...string) {
	v.t.Helper()
	slices.Sort(want)
	wait.For(v.t, fmt.Sprintf("members %v", want), func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		if got := slices.Sorted(maps.Keys(v.members)); v.calls == 0 || !slices.Equal(got, want) {
			return fmt.Errorf("%v after %d calls", got, v.calls)
		}
		return nil
	})
}

func (v *roomView) neverLeft(id string) {
	v.t.Helper()
	v.mu.Lock()
	defer v.mu.Unlock()
	if slices.Contains(v.left, id) {
		v.t.Errorf("%s never left, but was reported", id)
	}
}

// A watcher of a group sees its members on all nodes, while they come, go and move, and while nodes
// end.
func TestWatchGroup(t *testing.T) {
	c := newCluster(t)
	n1, n2, n3 := c.three()
	alice, eve := c.dial("alice", n1), c.dial("eve", n3, n1)
	v, w := alice.watchGroup("lobby"), eve.watchGroup("lobby")
	v.sees()
	w.sees()

	t.Log("members of all nodes, with one and with two devices")
	bob, phone, web := c.dial("bob", n1), c.dial("carol/phone", n2), c.dial("carol/web", n3)
	for _, u := range []*user{bob, phone, web} {
		u.join("lobby")
	}
	v.sees("bob", "carol")
	w.sees("bob", "carol")
	if err := alice.WatchGroup(t.Context(), "lobby", nil); err == nil {
		t.Error("two watches of one group")
	}
	late := c.dial("late", n1).watchGroup("lobby")
	late.sees("bob", "carol")
	phone.leave("lobby")
	dan := c.dial("dan", n2, n3)
	dan.join("lobby")
	v.sees("bob", "carol", "dan")
	v.neverLeft("carol")
	web.hangUp()
	v.sees("bob", "dan")

	t.Log("a takeover")
	cfg, again := dialConfig("bob", n3)
	cfg.Groups = []string{"lobby"}
	if err := c.dialErr(cfg, again); err != nil {
		t.Fatal(err)
	}
	bob.ended(wire.Replaced)
	phone.join("lobby")
	v.sees("bob", "carol", "dan")
	v.neverLeft("bob")

	t.Log("a node ends: its members move, and a watcher too")
	c.stop(n3)
	eve.sees("the other node", connectedElsewhere(n3))
	again.sees("the other node", connectedElsewhere(n3))
	again.leave("lobby")
	v.sees("carol", "dan")
	w.sees("carol", "dan")
	late.stop()
	if err := <-late.result; !errors.Is(err, context.Canceled) {
		t.Errorf("the watch ended with %v", err)
	}
}
