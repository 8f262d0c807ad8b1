package gatewaytest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/testdata/kit/tier"
)

// instances returns a node and a guest of another node.
func (s *site) instances() []hold.Instance { return []hold.Instance{s.nodes[0], s.guestAt(s.nodes[1])} }

func (s *site) list(at hold.Instance, prefix string) map[string]node.Holder {
	s.T.Helper()
	all := map[string]node.Holder{}
	for h, err := range at.List(s.Ctx, prefix) {
		s.Must(err)
		if _, twice := all[h.ID]; twice {
			s.T.Errorf("%s is listed twice", h.ID)
		}
		all[h.ID] = h
	}
	return all
}

// holdMany holds the ids PREFIX0, PREFIX1 and so on.
func (s *site) holdMany(at hold.IDs, prefix string, count int) []*node.Held {
	s.T.Helper()
	all, errs := make([]*node.Held, count), make([]error, count)
	var logins sync.WaitGroup
	for i := range all {
		logins.Go(func() { all[i], errs[i] = at.Hold(s.Ctx, fmt.Sprint(prefix, i), node.Handler{}) })
	}
	logins.Wait()
	s.Must(errs...)
	return all
}

func TestListHasInstancesAndDescriptions(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, at hold.IDs) { s.hold(at, id, node.Handler{Description: "about " + id}) })
		s.Must(s.nodes[2].Declare(s.Ctx, node.Kind{Pattern: "room-*", Open: func(context.Context, *node.Held) (node.Handler, error) {
			return node.Handler{Description: "about room-1", Message: func(node.Message) {}}, nil
		}}))
		_, err := s.nodes[0].Send(s.Ctx, "room-1", nil)
		s.Must(err)
		for _, at := range s.instances() {
			all := s.list(at, "")
			want := map[string]string{"in-first-node": "n1", "in-second-node": "n2", "in-guest": "n2", "room-1": "n3"}
			for id, instance := range want {
				h := all[id]
				if h.Instance != instance || h.Description != "about "+id || h.Since.IsZero() || (h.Guest != "") != (id == "in-guest") {
					t.Errorf("%s: %+v", id, h)
				}
			}
			if some := s.list(at, "in-"); len(all) != len(want) || len(some) != 3 {
				t.Errorf("all: %v; with a prefix: %v", all, some)
			}
			if err := at.Watch(s.Ctx, "in-*", nil); !errors.Is(err, node.ErrBadRequest) {
				t.Errorf("a pattern: %v", err)
			}
		}
	})
}

func TestListHasSeveralPages(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.holdMany(s.nodes[2], "tracker-", 1100)
		for _, at := range s.instances() {
			if all := s.list(at, "tracker-"); len(all) != 1100 {
				t.Errorf("%d ids", len(all))
			}
		}
	})
}

func TestListNeedsAQuorum(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.Kill(s.nodes[1])
		s.Kill(s.nodes[2])
		var errs []error
		for _, err := range s.nodes[0].List(s.Ctx, "") {
			errs = append(errs, err)
		}
		if len(errs) != 1 || !errors.Is(errs[0], node.ErrUnavailable) {
			t.Error(errs)
		}
	})
}

// view is what a watch has reported: the instances, by id.
type view struct {
	mu     sync.Mutex // while a test holds it, the watch falls behind
	online map[string]string
}

func (s *site) watch(at hold.Instance, prefix string) *view {
	v := &view{online: map[string]string{}}
	ctx, cancel := context.WithCancel(s.Ctx)
	ended := make(chan error)
	go func() {
		ended <- at.Watch(ctx, prefix, func(e node.Event) {
			v.mu.Lock()
			defer v.mu.Unlock()
			if e.Online {
				v.online[e.ID] = e.Instance
			} else if v.online[e.ID] == e.Instance {
				delete(v.online, e.ID)
			} else {
				s.T.Errorf("%+v after %q", e, v.online[e.ID])
			}
		})
	}()
	s.T.Cleanup(func() {
		if cancel(); !errors.Is(<-ended, context.Canceled) {
			s.T.Error("the watch has ended for another reason than its context")
		}
	})
	return v
}

func (s *site) awaitViews(views []*view, want map[string]string) {
	s.T.Helper()
	for _, v := range views {
		s.Until("the watch has caught up", func() error {
			v.mu.Lock()
			defer v.mu.Unlock()
			if !maps.Equal(v.online, want) {
				return fmt.Errorf("it has %v", v.online)
			}
			return nil
		})
	}
}

func TestWatchFollowsHoldsTakeoversAndFailures(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.hold(s.nodes[2], "tracker-1", node.Handler{})
		s.hold(s.nodes[0], "other", node.Handler{})
		var views []*view
		for _, at := range s.instances() {
			views = append(views, s.watch(at, "tracker-"))
		}
		second := s.hold(s.nodes[0], "tracker-2", node.Handler{})
		s.hold(s.nodes[0], "tracker-3", node.Handler{})
		s.awaitViews(views, map[string]string{"tracker-1": "n3", "tracker-2": "n1", "tracker-3": "n1"})
		s.hold(s.nodes[1], "tracker-3", node.Handler{})
		s.Must(second.Release())
		s.awaitViews(views, map[string]string{"tracker-1": "n3", "tracker-3": "n2"})
		s.Kill(s.nodes[2])
		s.awaitViews(views, map[string]string{"tracker-3": "n2"})
	})
}

func TestWatchThatFallsBehindCatchesUp(t *testing.T) {
	tier.CI(t, "it holds thousands of ids")
	withSite(t, func(t *testing.T, s *site) {
		stays, goes := s.hold(s.nodes[1], "tracker-stays", node.Handler{}), s.hold(s.nodes[1], "tracker-goes", node.Handler{})
		events := make(chan node.Event) // unread, it holds the watch up
		ctx, cancel := context.WithCancel(s.Ctx)
		defer cancel()
		go func() { _ = s.nodes[0].Watch(ctx, "tracker-", func(e node.Event) { events <- e }) }()
		<-events
		for _, h := range s.holdMany(s.nodes[0], "other-", 2100) { // more events than a watch buffers
			go h.Release()
		}
		s.Until("the others are gone", func() error { return isCount(len(s.list(s.nodes[0], "other-")), 0) })
		s.Must(goes.Release())
		s.hold(s.nodes[1], "tracker-comes", node.Handler{})
		s.list(s.nodes[0], "") // its table is up to date
		<-events
		got := map[string]bool{}
		for range 2 {
			e := <-events
			got[e.ID] = e.Online
		}
		if !maps.Equal(got, map[string]bool{"tracker-comes": true, "tracker-goes": false}) {
			t.Errorf("%v, while %s has not changed", got, stays.ID())
		}
	})
}

func isCount(got, want int) error {
	if got != want {
		return fmt.Errorf("%d, want %d", got, want)
	}
	return nil
}

func TestRouteHasDescriptionAndReason(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, at hold.IDs) {
			h := s.hold(at, id, node.Handler{Groups: []string{"all"}, Description: "a\x1b[2J\xff" + strings.Repeat("€", 100)})
			if r := s.Route(s.nodes[2], id); r.Description != "a [2J"+strings.Repeat("€", 64) {
				t.Errorf("%s: %q", id, r.Description)
			}
			s.Must(h.ReleaseWith("no\nheartbeat"))
			s.AwaitNoRoute(s.nodes[2], id)
			s.Until("the reason is known", func() error {
				if r := s.Route(s.nodes[2], id); len(r.Incidents) != 1 || r.Incidents[0].Text != "no heartbeat" {
					return fmt.Errorf("%+v", r.Incidents)
				}
				return nil
			})
			if _, err := at.Request(s.Ctx, client.ToClient(id), nil, client.WithTimeout(time.Second)); !errors.Is(err, node.ErrOffline) {
				t.Errorf("%s: %v", id, err)
			}
		})
	})
}
