package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/testdata/wait"
)

// sightings are the presence events of a watcher.
type sightings struct {
	t      testing.TB
	mu     sync.Mutex
	all    []client.Presence
	last   map[string]client.Presence
	stop   context.CancelFunc
	result chan error
}

func (u *user) watch(ids ...string) *sightings {
	ctx, cancel := context.WithCancel(context.Background())
	s := &sightings{t: u.t, last: map[string]client.Presence{}, stop: cancel, result: make(chan error, 1)}
	u.t.Cleanup(cancel)
	go func() {
		if len(ids) == 0 {
			s.result <- u.WatchFriends(ctx, s.saw)
			return
		}
		s.result <- u.Watch(ctx, ids, s.saw)
	}()
	return s
}

func (s *sightings) saw(p client.Presence) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if last, ok := s.last[p.Client]; ok && (p.Epoch < last.Epoch || p.Online && !last.Online && p.Epoch == last.Epoch || !p.Online && !last.Online) {
		s.t.Errorf("%+v after %+v", p, last)
	}
	s.all = append(s.all, p)
	s.last[p.Client] = p
}

func (s *sightings) sees(what string, want func(last map[string]client.Presence) bool) {
	s.t.Helper()
	wait.For(s.t, what, func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if !want(s.last) {
			return fmt.Errorf("%+v", s.last)
		}
		return nil
	})
}

func (s *sightings) seesOnline(id, node string) {
	s.t.Helper()
	s.sees(id+" on "+node, func(last map[string]client.Presence) bool { p := last[id]; return p.Online && p.Node == node })
}

func (s *sightings) seesOffline(id string) {
	s.t.Helper()
	s.sees(id+" offline", func(last map[string]client.Presence) bool { p, ok := last[id]; return ok && !p.Online })
}

func (s *sightings) epoch(id string) wire.Epoch {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last[id].Epoch
}

// E4: a watcher hears when others come and go, whichever nodes they are on.
func TestPresence(t *testing.T) {
	c := newCluster(t)
	n1, n2, n3 := c.three()
	bob := c.dial("bob", n2)
	alice := c.dial("alice", n1)
	started := time.Now()
	w := alice.watch("bob", "carol", "dave")
	w.seesOnline("bob", "n2")
	w.seesOffline("carol")
	w.seesOffline("dave")
	var we *wire.Error
	if err := <-alice.watch().result; !errors.As(err, &we) || we.Code != wire.Refused {
		t.Errorf("friends without a friend source: %v", err)
	}
	w.mu.Lock()
	if p := w.last["bob"]; p.Since.IsZero() || p.Since.After(started.Add(time.Second)) || started.Sub(p.Since) > time.Minute {
		t.Errorf("bob since %v, now %v", p.Since, started)
	}
	w.mu.Unlock()

	t.Log("coming and going")
	carol := c.dial("carol", n3)
	w.seesOnline("carol", "n3")
	carol.hangUp()
	w.seesOffline("carol")

	t.Log("a takeover is an online state with a higher epoch")
	before := w.epoch("bob")
	c.dial("bob", n3)
	w.seesOnline("bob", "n3")
	if got := w.epoch("bob"); got <= before {
		t.Errorf("epoch %d after %d", got, before)
	}
	bob.ended(wire.Replaced)

	t.Log("a user is online if any device is")
	phone, web := c.dial("dave/phone", n1), c.dial("dave/web", n2)
	w.seesOnline("dave", "n2")
	web.hangUp()
	w.seesOnline("dave", "n1")
	phone.hangUp()
	w.seesOffline("dave")

	t.Log("a second watch of the same ids gets their present states, and survives the end of the first")
	v := alice.watch("bob", "carol")
	v.seesOnline("bob", "n3")
	v.seesOffline("carol")
	v.stop()
	if err := <-v.result; !errors.Is(err, context.Canceled) {
		t.Errorf("the second watch ended with %v", err)
	}
	c.dial("carol", n1)
	w.seesOnline("carol", "n1")

	t.Log("a watcher that moves to another node continues to watch")
	cfg, mover := dialConfig("mover", n2, n3)
	if err := c.dialErr(cfg, mover); err != nil {
		t.Fatal(err)
	}
	m := mover.watch("bob", "eve")
	m.seesOnline("bob", "n3")
	m.seesOffline("eve")

	t.Log("when a node ends, all its clients go offline")
	var ids []string
	for i := range 40 {
		id := fmt.Sprintf("many-%d", i)
		ids = append(ids, id)
		cfg, u := dialConfig(id, n2)
		cfg.DisableReconnect = true
		if err := c.dialErr(cfg, u); err != nil {
			t.Fatal(err)
		}
	}
	crowd := alice.watch(ids...)
	for _, id := range ids {
		crowd.seesOnline(id, "n2")
	}
	c.stop(n2)
	for _, id := range ids {
		crowd.seesOffline(id)
	}
	c.until("the client has moved", func() error {
		if r, ok := n3.fsm.Lookup(wire.ClientID{ID: "mover"}); !ok || r.Node == n2.id {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
	c.dial("eve", n1)
	m.seesOnline("eve", "n1")

	t.Log("watchers that have left leave nothing behind")
	for _, s := range []*sightings{w, crowd, m} {
		s.stop()
		<-s.result
	}
	c.until("nobody is watched", func() error {
		if a, b := n1.presence.Stats().Watched.Load(), n3.presence.Stats().Watched.Load(); a != 0 || b != 0 {
			return fmt.Errorf("%d, %d", a, b)
		}
		return nil
	})

	t.Log("the count")
	counted := func(what string, clients, users uint32, on1, on3 admin.PresenceNode) {
		t.Helper()
		c.until(what, func() error {
			got, err := n3.ops.PresenceCount(c.ctx, nil)
			if err != nil || len(got.Nodes) != 3 || got.Clients != clients || got.Users != users || got.Nodes[0] != on1 || got.Nodes[1] != (admin.PresenceNode{Node: "n2"}) || got.Nodes[2] != on3 {
				return fmt.Errorf("%+v, %v", got, err)
			}
			return nil
		})
	}
	var had admin.PresenceCount
	c.until("clients that left are no longer counted", func() (err error) {
		had, err = n3.ops.PresenceCount(c.ctx, nil)
		if err != nil || had.Clients != 5 || had.Users != 5 || len(had.Nodes) != 3 || had.Nodes[0].Users+had.Nodes[2].Users != 5 {
			return fmt.Errorf("%+v, %v", had, err)
		}
		return nil
	})
	at := func(old admin.PresenceNode, clients, users uint32) admin.PresenceNode {
		return admin.PresenceNode{Node: old.Node, Clients: old.Clients + clients, Users: old.Users + users}
	}
	c.dial("frank/a", n1)
	c.dial("frank/b", n1)
	counted("two devices on one node are one user", had.Clients+2, had.Users+1, at(had.Nodes[0], 2, 1), had.Nodes[2])
	away := c.dial("frank/c", n3)
	counted("a third device on another node: still one user", had.Clients+3, had.Users+1, at(had.Nodes[0], 2, 1), at(had.Nodes[2], 1, 1))
	away.hangUp()
	counted("and gone again", had.Clients+2, had.Users+1, at(had.Nodes[0], 2, 1), had.Nodes[2])
	for tenant, want := range map[string]uint32{"": had.Clients + 2, "acme": 0} {
		got, err := n3.ops.PresenceCount(c.ctx, &tenant)
		if err != nil || got.Clients != want || len(got.Nodes) != 3 || got.Tenant == nil || *got.Tenant != tenant {
			t.Errorf("tenant %q: %+v, %v", tenant, got, err)
		}
	}
}

// ended waits until the client's session has ended for good with this code.
func (u *user) ended(code wire.Code) {
	u.t.Helper()
	for {
		select {
		case s := <-u.states:
			if s.Kind == client.Closed && s.Code == code {
				return
			}
		case <-time.After(patience):
			u.t.Fatalf("%v did not end with %v", u.ID(), code)
		}
	}
}

// E4: a friend source of the program that embeds the node.
func TestFriends(t *testing.T) {
	c := newCluster(t)
	source := func(_ context.Context, of wire.ClientID) ([]string, error) {
		switch of.ID {
		case "alice":
			return []string{"bob", "carol", "not*valid"}, nil
		case "hermit":
			return nil, nil
		}
		return nil, errors.New("no such person")
	}
	n := c.found("n1", func(cfg *Config) { cfg.Friends = source })
	alice := c.dial("alice", n)
	w := alice.watch()
	w.seesOffline("bob")
	w.seesOffline("carol")
	bob := c.dial("bob", n)
	w.seesOnline("bob", "n1")
	bob.hangUp()
	w.seesOffline("bob")

	t.Log("a friend that is also watched by name stays watched after the watch of the list ends")
	v := alice.watch("bob")
	v.seesOffline("bob")
	w.stop()
	<-w.result
	c.dial("bob", n)
	v.seesOnline("bob", "n1")

	c.dial("hermit", n).watch()
	var we *wire.Error
	if err := <-c.dial("mallory", n).watch().result; !errors.As(err, &we) || we.Code != wire.Unavailable {
		t.Errorf("mallory: %v", err)
	}
}
