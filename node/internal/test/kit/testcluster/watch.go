package testcluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/testdata/kit/wait"
)

// Sightings are the presence events of a watcher.
type Sightings struct {
	t      testing.TB
	Mu     sync.Mutex
	All    []client.Presence
	Last   map[string]client.Presence
	Stop   context.CancelFunc
	Result chan error
}

// Watches watches the presence of ids, or of the friends if there are none.
func (u *User) Watches(ids ...string) *Sightings {
	ctx, cancel := context.WithCancel(context.Background())
	s := &Sightings{t: u.T, Last: map[string]client.Presence{}, Stop: cancel, Result: make(chan error, 1)}
	u.T.Cleanup(cancel)
	go func() {
		if len(ids) == 0 {
			s.Result <- u.WatchFriends(ctx, s.saw)
			return
		}
		s.Result <- u.Watch(ctx, ids, s.saw)
	}()
	return s
}

func (s *Sightings) saw(p client.Presence) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if last, ok := s.Last[p.Client]; ok && (p.Epoch < last.Epoch || p.Online && !last.Online && p.Epoch == last.Epoch || !p.Online && !last.Online) {
		s.t.Errorf("%+v after %+v", p, last)
	}
	s.All = append(s.All, p)
	s.Last[p.Client] = p
}

func (s *Sightings) sees(what string, want func(last map[string]client.Presence) bool) {
	s.t.Helper()
	wait.For(s.t, what, func() error {
		s.Mu.Lock()
		defer s.Mu.Unlock()
		if !want(s.Last) {
			return fmt.Errorf("%+v", s.Last)
		}
		return nil
	})
}

func (s *Sightings) SeesOnline(id, node string) {
	s.t.Helper()
	s.sees(id+" on "+node, func(last map[string]client.Presence) bool { p := last[id]; return p.Online && p.Node == node })
}

func (s *Sightings) SeesOffline(id string) {
	s.t.Helper()
	s.sees(id+" offline", func(last map[string]client.Presence) bool { p, ok := last[id]; return ok && !p.Online })
}

func (s *Sightings) Epoch(id string) wire.Epoch {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	return s.Last[id].Epoch
}

// RoomView is what a watcher of a group was told.
type RoomView struct {
	t       testing.TB
	mu      sync.Mutex
	members map[string]bool
	calls   int
	left    []string // everybody who has ever left
	Stop    context.CancelFunc
	Result  chan error
}

func (u *User) WatchesGroup(group string) *RoomView {
	ctx, cancel := context.WithCancel(context.Background())
	v := &RoomView{t: u.T, members: map[string]bool{}, Stop: cancel, Result: make(chan error, 1)}
	u.T.Cleanup(cancel)
	go func() { v.Result <- u.WatchGroup(ctx, group, v.saw) }()
	return v
}

func (v *RoomView) saw(m client.Members) {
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

func (v *RoomView) Sees(want ...string) {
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

func (v *RoomView) NeverLeft(id string) {
	v.t.Helper()
	v.mu.Lock()
	defer v.mu.Unlock()
	if slices.Contains(v.left, id) {
		v.t.Errorf("%s never left, but was reported", id)
	}
}
