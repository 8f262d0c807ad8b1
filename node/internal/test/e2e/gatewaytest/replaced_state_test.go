package gatewaytest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/store"
	"imroute/node/internal/test/kit/testcluster"
)

// holdWithState returns an id that must not be finished, because that would save its variables.
func (s *site) holdWithState(at hold.IDs, id, state string) *node.Held {
	s.T.Helper()
	h, _ := s.holdLoaded(at, id, node.Handler{Finish: func(context.Context) { s.T.Errorf("%s is finished", id) }})
	s.Must(h.Save(s.Ctx, []byte(state)))
	return h
}

// expectKicked does not wait.
func (s *site) expectKicked(all ...*node.Held) {
	s.T.Helper()
	for _, h := range all {
		if why := context.Cause(h.Context()); !errors.Is(why, node.ErrKicked) {
			s.T.Errorf("%s: %v, want a kick", h.ID(), why)
		}
	}
}

func (s *site) expectHeld(all ...*node.Held) {
	s.T.Helper()
	for _, h := range all {
		if why := context.Cause(h.Context()); why != nil {
			s.T.Errorf("%s is lost: %v", h.ID(), why)
		}
	}
}

func (s *site) forget(at *node.Node, user string) {
	s.T.Helper()
	_, err := at.Parts().ForgetUser(s.Ctx, wire.ClientID{ID: user})
	s.Must(err)
}

func TestDeletionReleasesLoadedIDs(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(user string, holder hold.IDs) {
			loaded, empty := s.holdWithState(holder, user+"/cart", "7"), s.holdWithState(holder, user+"/list", "")
			socket := s.hold(holder, user+"/socket", node.Handler{})
			other, _ := s.holdLoaded(holder, user+"-other", node.Handler{})
			phone := s.Dial(user+"/phone", s.nodes[2])
			epoch := phone.State().Epoch
			s.forget(s.nodes[0], user)
			s.expectKicked(loaded, empty)
			s.wantState(s.hold(holder, user+"/cart", node.Handler{}), nil)
			s.expectHeld(socket, other)
			if route := s.Route(s.nodes[0], user+"/phone"); route.Epoch != epoch {
				t.Errorf("the phone has the epoch %v, and had %v", route.Epoch, epoch)
			}
		})
	})
}

func TestRepeatedDeletionReleasesIDWithoutRows(t *testing.T) {
	onNodeAndGuest(t, func(t *testing.T, s *site, at hold.Instance) {
		h := s.holdWithState(at, "cart", "7")
		_, err := s.nodes[0].Parts().Coordinator.DoAll(s.Ctx, time.Minute, store.IDRowName{ID: h.ID(), Key: []byte("s")}.DropOp())
		s.Must(err)
		s.forget(s.nodes[2], "cart")
		s.expectKicked(h)
	})
}

func TestDeletionWaitsForANodeThatIsCutOff(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		writer, holder, _ := s.aroundWriter()
		h := s.holdWithState(holder, "cart", "7")
		s.Net.Isolate(s.hostOf(holder))
		s.Until("the deletion", func() error {
			_, err := writer.Parts().ForgetUser(s.Ctx, h.ID())
			return err
		})
		if h.Context().Err() == nil {
			t.Error("the id is still held")
		}
		s.Net.Heal()
	})
}

func TestRestoreReleasesLoadedIDs(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		var changed, others []*node.Held
		s.placements(func(id string, holder hold.IDs) {
			changed = append(changed, s.holdWithState(holder, id, "old"))
			others = append(others, s.hold(holder, id+"-socket", node.Handler{}))
		})
		backup := s.Backup(s.nodes[0])
		for _, h := range changed {
			s.Must(h.Save(s.Ctx, []byte("new")))
		}
		newer := s.holdWithState(s.nodes[2], "newer", "new")
		s.Must(s.nodes[0].Parts().Restore(s.Ctx, bytes.NewReader(backup), true))
		s.expectKicked(append(changed, newer)...)
		for _, h := range changed {
			s.wantState(s.hold(s.nodes[2], h.ID().ID, node.Handler{}), []byte("old"))
		}
		s.expectHeld(others...)
	})
}

func TestEachStoreReleasesLoadedIDs(t *testing.T) {
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, withStore func(*node.Config)) {
		n := c.Found("n1", withStore, testcluster.KeepLease)
		s := &site{c, []*node.Node{n}}
		deleted, restored, socket := s.holdWithState(n, "deleted", "7"), s.holdWithState(n, "restored", "7"), s.hold(n, "socket", node.Handler{})
		s.forget(n, "deleted")
		s.expectKicked(deleted)
		s.expectHeld(restored)
		s.Must(n.Parts().Restore(s.Ctx, bytes.NewReader(s.Backup(n)), true))
		s.expectKicked(restored)
		s.expectHeld(socket)
	})
}

func TestRelocatedIDsAreReleased(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		g := s.guestAt(s.nodes[1])
		deleted, restored := s.holdWithState(g, "deleted", "7"), s.holdWithState(g, "restored", "7")
		backup := s.Backup(s.nodes[0])
		s.Must(s.nodes[1].Stop(s.Ctx))
		s.expectHeld(deleted, restored)
		s.forget(s.nodes[0], "deleted")
		s.expectKicked(deleted)
		s.Must(restored.Save(s.Ctx, []byte("8")), s.nodes[0].Parts().Restore(s.Ctx, bytes.NewReader(backup), true))
		s.expectKicked(restored)
	})
}

// The rows go without a word to the nodes, as if the command had passed between the id's two sessions.
func TestRelocationNoticesAReplacedState(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		g := s.guestAt(s.nodes[1])
		h := s.holdWithState(g, "cart", "7")
		_, err := s.nodes[0].Parts().Coordinator.DoAll(s.Ctx, time.Minute, store.IDRowName{ID: h.ID(), Key: []byte("s")}.DropOp())
		s.Must(err, s.nodes[1].Stop(s.Ctx))
		s.expectLoss(h, node.ErrKicked)
	})
}

// The backup has two jobs, of which the first has failed once. A later holder has done both, and is open at the restore.
func TestOpenIDsContinueWithRestoredJobs(t *testing.T) {
	for _, loads := range []bool{false, true} {
		t.Run(fmt.Sprint("loads=", loads), func(t *testing.T) {
			onNodeAndGuest(t, func(t *testing.T, s *site, at hold.Instance) {
				got, opened := make(chan string, 100), make(chan *node.Held, 100)
				s.Must(at.Declare(s.Ctx, node.Kind{Pattern: "worker-*", Open: func(ctx context.Context, h *node.Held) (_ node.Handler, err error) {
					if opened <- h; loads {
						_, err = h.Load(ctx)
					}
					return node.Handler{Message: func(m node.Message) {
						got <- fmt.Sprint(string(m.Payload), " ", m.Attempt)
						if string(m.Payload) == "first" && m.Attempt == 1 {
							m.Refuse(client.RetryAfter(10*time.Second, errors.New("not yet")))
						}
					}}, err
				}}))
				s.store(s.nodes[0], "worker-1", "first", "second")
				s.expectText(got, "first 1")
				time.Sleep(time.Second) // until the store has the failure
				backup := s.Backup(s.nodes[0])
				s.Must((<-opened).Release())
				s.expectText(got, "first 2")
				s.expectText(got, "second 1")
				time.Sleep(time.Second) // until the store has both ends

				s.Must(s.nodes[0].Parts().Restore(s.Ctx, bytes.NewReader(backup), true))
				s.expectText(got, "first 2")
				s.expectText(got, "second 1")
				s.store(s.nodes[0], "worker-1", "third")
				s.expectText(got, "third 1")
				if h := <-opened; loads {
					s.expectKicked(h)
				} else {
					s.expectHeld(h)
				}
			})
		})
	}
}
