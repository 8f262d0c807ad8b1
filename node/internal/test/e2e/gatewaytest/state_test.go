package gatewaytest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/store"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/internal/transport/handover"
)

// committing is a kind that counts its messages.
type committing struct {
	handled, opened atomic.Int32
	sync            *node.Sync
	after           func(node.Message) // follows each commit; may be nil
}

func (c *committing) kind() node.Kind {
	return node.Kind{Pattern: "counter-*", Sync: c.sync, Open: func(ctx context.Context, h *node.Held) (node.Handler, error) {
		c.opened.Add(1)
		state, err := h.Load(ctx)
		n, _ := strconv.Atoi(string(state))
		return node.Handler{Message: func(m node.Message) {
			c.handled.Add(1)
			n++
			count := []byte(strconv.Itoa(n))
			if h.Commit(m, count, count) == nil && c.after != nil {
				c.after(m)
			}
		}}, err
	}}
}

func (s *site) wantCount(from hold.IDs, id, want string, opts ...client.SendOption) {
	s.T.Helper()
	reply, err := from.Request(s.Ctx, client.ToClient(id), nil, append(opts, storeTimeout)...)
	if string(reply.Payload) != want {
		s.T.Fatalf("%s answers %q (%v), want %s", id, reply.Payload, err, want)
	}
}

func (s *site) wantState(h *node.Held, want []byte) {
	s.T.Helper()
	if got, err := h.Load(s.Ctx); err != nil || !bytes.Equal(got, want) {
		s.T.Fatalf("the state of %s is %.20q (%v), want %.20q", h.ID(), got, err, want)
	}
}

func TestStateFollowsItsID(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, holder hold.IDs) {
			largest := bytes.Repeat([]byte("x"), wire.MaxPayload)
			former := s.hold(s.nodes[2], id, node.Handler{})
			s.wantState(former, nil)
			s.Must(former.Save(s.Ctx, []byte("one")))

			h := s.hold(holder, id, node.Handler{})
			s.wantState(h, []byte("one"))
			if err := former.Save(s.Ctx, []byte("stale")); !errors.Is(err, node.ErrReplaced) {
				t.Errorf("the former holder saves: %v", err)
			}
			s.Must(h.Save(s.Ctx, largest))
			err := h.Save(s.Ctx, append(largest, 'x'))
			s.Must(testcluster.IsError(err, "too_large", strconv.Itoa(wire.MaxPayload)))
			s.expectLoss(h, node.ErrReleased)
			h = s.hold(holder, id, node.Handler{})
			s.wantState(h, largest)
			if state := s.Route(s.nodes[0], id).State; state == nil || state.Bytes != wire.MaxPayload {
				t.Errorf("the route shows %+v", state)
			}
			s.Must(h.Save(s.Ctx, nil))
			s.wantState(h, nil)
			if state := s.Route(s.nodes[0], id).State; state != nil {
				t.Errorf("the route shows %+v", state)
			}
		})
	})
}

// A whole machine that was paused still believes in its lease, so only the store can refuse it.
func TestStoreRefusesFormerHolder(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		former := s.hold(s.nodes[0], "room", node.Handler{})
		load := &handover.StateCall{Step: handover.LoadState, ID: "room", Epoch: former.Epoch()}
		loaded, err := s.nodes[0].Parts().Coordinator.State(s.Ctx, load)
		s.Must(err)
		h := s.hold(s.nodes[1], "room", node.Handler{})
		s.Must(h.Save(s.Ctx, []byte("successor")))

		save := &handover.StateCall{Step: handover.SaveState, ID: "room", Version: loaded.Version, Next: 1, Value: []byte("stale")}
		_, err = s.nodes[0].Parts().Coordinator.State(s.Ctx, save)
		s.expect("its save", resultCode(err), wire.Superseded)
		_, err = s.nodes[0].Parts().Coordinator.State(s.Ctx, load)
		s.expect("its load", resultCode(err), wire.NotOwner)
		s.wantState(h, []byte("successor"))
	})
}

// aroundWriter returns the node that writes the store, and the two others.
func (s *site) aroundWriter() (writer, first, second *node.Node) {
	s.store(s.nodes[0], "anybody", "founds the store")
	status, err := s.nodes[0].Parts().StoreStatus(s.Ctx)
	s.Must(err)
	writer = s.Named(status.Writer)
	others := slices.DeleteFunc(slices.Clone(s.nodes), func(n *node.Node) bool { return n == writer })
	return writer, others[0], others[1]
}

func (s *site) hostOf(n *node.Node) int { return s.Host(fmt.Sprint("n", slices.Index(s.nodes, n)+1)) }

// The holder commits, and dies before the caller's node has heard of it. So the cluster delivers the request again.
func TestRetryGetsCommittedReply(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		writer, holder, caller := s.aroundWriter()
		var counter committing
		s.Must(holder.Declare(s.Ctx, counter.kind()))
		s.wantCount(caller, "counter-1", "1")
		s.Must(s.guestAt(writer).Declare(s.Ctx, counter.kind()))

		s.Net.Set(s.hostOf(holder), s.hostOf(caller), simnet.Path{Cut: true})
		time.AfterFunc(200*time.Millisecond, func() { s.Net.Isolate(s.hostOf(holder)) })
		s.wantCount(caller, "counter-1", "2")
		s.wantCount(caller, "counter-1", "3")
		if handled, opened := counter.handled.Load(), counter.opened.Load(); handled != 3 || opened != 2 {
			t.Errorf("%d messages were handled by %d holders", handled, opened)
		}
		s.Net.Heal()
	})
}

// The handler panics after its commit, so the message is not marked as done, and comes again.
func TestStoredMessageIsCommittedOnce(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		counter := committing{sync: &node.Sync{}, after: func(m node.Message) {
			if string(m.Payload) == "panic" {
				panic("after the commit")
			}
		}}
		kind := counter.kind()
		kind.Sync = counter.sync
		s.Must(s.nodes[1].Declare(s.Ctx, kind))
		s.store(s.nodes[0], "counter-1", "one", "panic", "three")
		s.Until("the count", func() error { return isCount(int(counter.handled.Load()), 3) })
		s.wantCount(s.nodes[0], "counter-1", "4")
	})
}

// The node is cut off for longer than a write waits, but not for as long as its lease lasts.
func TestWriteInDoubtCostsTheID(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		s := &site{c, c.Start(3, admitGuests, func(cfg *node.Config) { cfg.Timings = node.Timings{Lease: time.Minute, Quiet: time.Minute} })}
		writer, other, _ := s.aroundWriter()
		h := s.hold(other, "room", node.Handler{})
		s.Must(h.Save(s.Ctx, []byte("old")))
		s.Net.Isolate(s.hostOf(other))
		if err := h.Save(s.Ctx, []byte("new")); !errors.Is(err, node.ErrUnknown) {
			t.Fatalf("a save without an answer: %v", err)
		}
		s.expect("the next save", resultCode(h.Save(s.Ctx, []byte("later"))), wire.Unavailable)
		s.Net.Heal()
		s.expectLoss(h, node.ErrReleased)
		if state, err := s.hold(writer, "room", node.Handler{}).Load(s.Ctx); string(state) != "old" && string(state) != "new" {
			t.Errorf("the state is %q: %v", state, err)
		}
	})
}

func TestFullQuotaLosesNoState(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		var counter committing
		operator := s.nodes[0].Parts()
		s.Must(s.nodes[1].Declare(s.Ctx, counter.kind()))
		s.wantCount(s.nodes[0], "counter-1", "1")
		h := s.hold(s.nodes[2], "room", node.Handler{})
		s.Must(h.Save(s.Ctx, []byte("small")), operator.SetStoreQuota(s.Ctx, "", 1))

		s.Must(testcluster.IsError(h.Save(s.Ctx, []byte("much larger")), "full", "quota"))
		s.expectLoss(h, node.ErrReleased)
		h = s.hold(s.nodes[2], "room", node.Handler{})
		s.wantState(h, []byte("small"))
		s.Must(h.Save(s.Ctx, nil))
		_, err := s.nodes[0].Request(s.Ctx, client.ToClient("counter-1"), nil)
		s.Must(testcluster.IsError(err, "quota"), operator.RemoveStoreQuota(s.Ctx, ""))
		s.wantCount(s.nodes[0], "counter-1", "2")
	})
}

// An open id must not write over what an operator has done to its state.
func TestStateIsRestoredExportedAndDeleted(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		var counter committing
		operator, user := s.nodes[0].Parts(), wire.ClientID{ID: "counter-1"}
		s.Must(s.nodes[1].Declare(s.Ctx, counter.kind()))
		s.wantCount(s.nodes[0], user.ID, "1")
		backup := s.Backup(s.nodes[0])
		s.wantCount(s.nodes[0], user.ID, "2")
		s.wantCount(s.nodes[0], user.ID, "3")
		s.Must(operator.Restore(s.Ctx, bytes.NewReader(backup), true))
		s.wantCount(s.nodes[0], user.ID, "2")

		var exported []string
		s.Must(operator.ExportUser(s.Ctx, user, func(line admin.ExportLine) error {
			if line.Type == admin.ExportTypeState {
				exported = append(exported, line.Client+" "+*line.StateB64)
			}
			return nil
		}))
		if !slices.Equal(exported, []string{"counter-1 Mg=="}) {
			t.Errorf("the export has %q", exported)
		}

		_, err := operator.ForgetUser(s.Ctx, user)
		s.Must(err)
		if quotas, err := operator.StoreQuotas(s.Ctx); err != nil || slices.ContainsFunc(quotas.Tenants, func(q admin.TenantUsage) bool { return q.Bytes != 0 }) {
			t.Errorf("after the deletion, the store has %+v: %v", quotas, err)
		}
		s.wantCount(s.nodes[0], user.ID, "1")
	})
}

// The store drops the row of an empty state after a while.
func TestHolderOutlastsItsEmptyState(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		h := s.hold(s.nodes[1], "room", node.Handler{})
		s.wantState(h, nil)
		_, err := s.nodes[0].Parts().Coordinator.DoAll(s.Ctx, time.Minute, store.IDRowName{ID: h.ID(), Key: []byte("s")}.DropOp())
		s.Must(err, h.Save(s.Ctx, []byte("first")))
		s.wantState(h, []byte("first"))
	})
}

func TestRequestWithKeyCountsOnce(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		var counter committing
		g, first := s.guestAt(s.nodes[1]), client.KeepOnce("order-17")
		s.Must(g.Declare(s.Ctx, counter.kind()))
		s.wantCount(s.nodes[0], "counter-1", "1", first)
		s.wantCount(s.nodes[0], "counter-1", "2", client.KeepOnce("order-18"))
		s.wantCount(g, "counter-1", "1", first)

		t.Log("at the next holder")
		s.Must(s.hold(s.nodes[2], "counter-1", node.Handler{}).Release())
		s.wantCount(s.nodes[2], "counter-1", "1", first)
		if handled := counter.handled.Load(); handled != 2 {
			t.Errorf("%d requests have reached a handler", handled)
		}

		t.Log("another sender has keys of its own")
		shop := s.Dial("shop", s.nodes[0])
		for range 2 {
			if reply, err := shop.Request(s.Ctx, client.ToClient("counter-1"), nil, first); string(reply.Payload) != "3" {
				t.Errorf("the shop gets %q: %v", reply.Payload, err)
			}
		}

		t.Log("no recipient ignores a key")
		s.hold(s.nodes[1], "stateless", node.Handler{Message: func(node.Message) { t.Error("the handler got the request") }})
		for _, from := range s.nodes[:2] {
			for _, to := range []client.Address{client.ToClient("stateless"), client.ToClient("shop"), client.ToService("any")} {
				_, err := from.Request(s.Ctx, to, nil, first)
				s.Must(testcluster.IsError(err, "key"))
			}
		}
	})
}

// No look-up comes before a commit, so the store alone notices the second one.
func TestSecondCommitChangesNothing(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		messages := make(chan node.Message, 1)
		h := s.hold(s.nodes[1], "room", node.Handler{Message: func(m node.Message) { messages <- m }})
		_, err := s.nodes[0].Send(s.Ctx, "room", nil)
		m := <-messages
		s.Must(err, h.Commit(m, []byte("first"), nil))
		s.Must(testcluster.IsError(h.Commit(m, []byte("second"), nil), "committed before"))
		s.expectLoss(h, node.ErrReleased)
		s.wantState(s.hold(s.nodes[1], "room", node.Handler{}), []byte("first"))
	})
}
