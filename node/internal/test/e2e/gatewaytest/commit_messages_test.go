package gatewaytest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/internal/transport/handover"
	"imroute/raftfsm"
	"imroute/testdata/kit/tier"
)

func outgoing(to client.Address, text string, opts ...client.SendOption) node.Outgoing {
	return node.Outgoing{To: to, Payload: []byte(text), Options: opts}
}

// mailboxes is a kind that reports each message as "from:text".
type mailboxes chan string

func (got mailboxes) open(context.Context, *node.Held) (node.Handler, error) {
	return node.Handler{Message: func(m node.Message) { got <- m.From + ":" + string(m.Payload) }}, nil
}

func (s *site) declareMailboxes() mailboxes {
	got := make(mailboxes, 100)
	s.Must(s.nodes[2].Declare(s.Ctx, node.Kind{Pattern: "box-*", Open: got.open}))
	return got
}

func (s *site) expectText(got <-chan string, want string) {
	s.T.Helper()
	select {
	case text := <-got:
		if text != want {
			s.T.Fatalf("the handler got %q, want %q", text, want)
		}
	case <-time.After(time.Minute):
		s.T.Fatalf("the handler has not got %q", want)
	}
}

// holdLoaded also returns the id's state.
func (s *site) holdLoaded(at hold.IDs, id string, handler node.Handler) (h *node.Held, state string) {
	s.T.Helper()
	handler.Load = func(_ *node.Held, loaded []byte) error {
		state = string(loaded)
		return nil
	}
	h = s.hold(at, id, handler)
	return h, state
}

func TestWriteSendsToIDsUsersAndGroups(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		boxes := s.declareMailboxes()
		s.AddMembers(s.nodes[0], wire.Topic{Kind: wire.TopicGroup, Name: "team"}, "member")
		online, member := s.Reads("online", 0, s.nodes[2]), s.Reads("member", 0, s.nodes[0])
		messages := func(text string) []node.Outgoing {
			return []node.Outgoing{
				outgoing(client.ToClient("box-1"), text), outgoing(client.ToClient("online"), text),
				outgoing(client.ToClient("away"), text), outgoing(client.ToGroup("team"), text),
			}
		}
		var sent []string
		expectOnce := func(want string) {
			t.Helper()
			sent = append(sent, want)
			s.expectText(boxes, want)
			online.Gets(want)
			member.Gets(want)
		}
		s.placements(func(id string, holder hold.IDs) {
			var h *node.Held
			h, _ = s.holdLoaded(holder, id, node.Handler{Message: func(m node.Message) {
				_ = h.Commit(m, m.Payload, []byte("done"), messages("committed")...) // the caller gets the error
			}})
			s.Must(h.Save(s.Ctx, []byte("first"), messages("saved")...))
			expectOnce(id + ":saved")
			for range 2 {
				reply, err := s.nodes[0].Request(s.Ctx, client.ToClient(id), []byte("second"), client.KeepOnce("k"))
				if string(reply.Payload) != "done" {
					t.Fatalf("%s answers %q: %v", id, reply.Payload, err)
				}
			}
			expectOnce(id + ":committed")
			s.wantState(h, []byte("second"))
		})

		away := s.Reads("away", 0, s.nodes[1])
		var got []string
		for range sent {
			m := away.Receives()
			got = append(got, m.From+":"+string(m.Payload))
		}
		if !slices.Equal(got, sent) {
			t.Errorf("the user who was away gets %q, want %q", got, sent)
		}
	})
}

func TestWriteSchedulesAndRemoves(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		boxes, box := s.declareMailboxes(), client.ToClient("box-1")
		s.placements(func(id string, holder hold.IDs) {
			h := s.hold(holder, id, node.Handler{})
			soon, later := time.Now().Add(5*time.Second), time.Now().Add(10*time.Second)
			s.Must(h.Save(s.Ctx, []byte("1"),
				outgoing(box, "removed", client.Schedule("a", soon)), outgoing(box, "replaced", client.Schedule("b", soon))))
			s.Must(h.Save(s.Ctx, []byte("2"), outgoing(box, "", client.Unschedule("a")), outgoing(box, "due", client.Schedule("b", later))))
			if s.expectText(boxes, id+":due"); time.Until(later) > time.Millisecond {
				t.Errorf("the message is %v early", time.Until(later))
			}
		})
	})
}

// refusedWrite describes a write whose second message is refused. The first one goes to box-1.
type refusedWrite struct {
	name    string
	prepare func(h *node.Held) (undo func()) // may be nil
	part    node.Outgoing
	code    wire.Code
	texts   []string // in the error
}

func (s *site) refusedWrites() []refusedWrite {
	operator, team, bob := s.nodes[0].Parts(), wire.Topic{Kind: wire.TopicGroup, Name: "team"}, client.ToClient("bob")
	usesKey := func(to client.Address) func(*node.Held) func() {
		return func(h *node.Held) func() {
			s.Must(h.Save(s.Ctx, []byte("before"), outgoing(to, "first", client.KeepOnce("k"))))
			return func() {}
		}
	}
	return []refusedWrite{
		{
			name: "quota", part: node.Outgoing{To: bob, Payload: make([]byte, 200<<10)}, code: wire.Full,
			texts: []string{`message 2, to "bob"`, "quota"},
			prepare: func(*node.Held) func() {
				s.Must(operator.SetStoreQuota(s.Ctx, "", 100<<10))
				return func() { s.Must(operator.RemoveStoreQuota(s.Ctx, "")) }
			},
		},
		{
			name: "mute", part: outgoing(client.ToGroup("team"), "hi"), code: wire.Forbidden, texts: []string{`message 2, to group "team"`, "muted"},
			prepare: func(h *node.Held) func() {
				s.Must(operator.SetMuted(s.Ctx, team, h.ID().ID, true))
				return func() {}
			},
		},
		{
			name: "size", part: node.Outgoing{To: bob, Payload: make([]byte, wire.MaxPayload+1)},
			code: wire.TooLarge, texts: []string{`message 2, to "bob"`},
		},
		{
			name: "schedule-size", code: wire.TooLarge, texts: []string{`message 2, to "bob"`, "scheduled"},
			part: outgoing(bob, string(make([]byte, store.MaxScheduledPayload+1)), client.Schedule("k", time.Now())),
		},
		{
			name: "key", prepare: usesKey(bob), part: outgoing(bob, "other", client.KeepOnce("k")),
			code: wire.BadRequest, texts: []string{`message 2, to "bob"`, "key"},
		},
		{
			name: "no-kind", part: node.Outgoing{To: client.ToClient("bux-1"), Options: []client.SendOption{client.OnlyToKind()}},
			code: wire.Offline, texts: []string{`message 2, to "bux-1"`},
		},
	}
}

func TestRefusedMessageWritesNothing(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		boxes := s.declareMailboxes()
		s.placements(func(place string, holder hold.IDs) {
			for _, c := range s.refusedWrites() {
				id, undo := place+"-"+c.name, func() {}
				h := s.hold(holder, id, node.Handler{})
				s.Must(h.Save(s.Ctx, []byte("before")))
				if c.prepare != nil {
					undo = c.prepare(h)
				}
				err := h.Save(s.Ctx, []byte("after"), outgoing(client.ToClient("box-1"), "refused"), c.part)
				s.expect(id, resultCode(err), c.code)
				if wrong := testcluster.IsError(err, c.texts...); wrong != nil {
					t.Errorf("%s: %v", id, wrong)
				}
				undo()
				s.expectLoss(h, node.ErrReleased)
				h, state := s.holdLoaded(holder, id, node.Handler{})
				if state != "before" {
					t.Errorf("%s has the state %q", id, state)
				}
				s.Must(h.Save(s.Ctx, nil, outgoing(client.ToClient("box-1"), "next")))
				s.expectText(boxes, id+":next")
			}
		})
	})
}

func TestRefusedCommitReachesItsCaller(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, holder hold.IDs) {
			var h *node.Held
			h, _ = s.holdLoaded(holder, id, node.Handler{Message: func(m node.Message) {
				_ = h.Commit(m, []byte("after"), []byte("done"), outgoing(client.ToGroup("team"), "hi")) // the caller gets the error
			}})
			s.Must(s.nodes[0].Parts().SetMuted(s.Ctx, wire.Topic{Kind: wire.TopicGroup, Name: "team"}, id, true))
			_, err := s.nodes[0].Request(s.Ctx, client.ToClient(id), nil)
			s.Must(testcluster.IsError(err, `message 1, to group "team"`, "muted"))
			s.wantState(s.hold(holder, id, node.Handler{}), nil)
		})
	})
}

// A ban also closes the id, so only a write that is already on its way meets it.
func TestBannedIDWritesNothing(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		h, operator := s.hold(s.nodes[0], "room", node.Handler{}), s.nodes[0].Parts()
		loaded, err := operator.Coordinator.State(s.Ctx, &handover.StateCall{Step: handover.LoadState, ID: "room", Epoch: h.Epoch()})
		s.Must(err)
		_, err = operator.Ban(s.Ctx, h.ID(), 0, "")
		s.Must(err)
		_, err = operator.Coordinator.State(s.Ctx, &handover.StateCall{
			Step: handover.SaveAndSend, ID: "room", Epoch: h.Epoch(), Version: loaded.Version, Next: 1, Value: []byte("after"),
			Messages: []handover.Outgoing{{To: "bob"}},
		})
		s.Must(testcluster.IsError(err, `message 1, to "bob"`, "banned"), operator.Unban(s.Ctx, h.ID()))
		s.wantState(s.hold(s.nodes[0], "room", node.Handler{}), nil)
	})
}

func TestWriteHasLimits(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		s := &site{c, []*node.Node{c.Found("n1")}}
		small, large := outgoing(client.ToClient("bob"), "hi"), node.Outgoing{To: client.ToClient("bob"), Payload: make([]byte, 1<<20)}
		for i, most := range [][]node.Outgoing{slices.Repeat([]node.Outgoing{small}, 1000), slices.Repeat([]node.Outgoing{large}, 4)} {
			h := s.hold(s.nodes[0], fmt.Sprint("room-", i), node.Handler{})
			s.Must(h.Save(s.Ctx, []byte("before"), most...))
			s.Must(testcluster.IsError(h.Save(s.Ctx, []byte("after"), append(most, small)...), "too_large", "at most 1000"))
		}
	})
}

func TestWriteMeetsTheLimitOfSchedules(t *testing.T) {
	tier.Long(t, "stores 100,000 schedules")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		s := &site{c, []*node.Node{c.Found("n1")}}
		h, due := s.hold(s.nodes[0], "room", node.Handler{}), time.Now().Add(time.Hour)
		var messages []node.Outgoing
		for i := range mqttstate.MaxRecipientSchedules + 1 {
			messages = append(messages, outgoing(client.ToClient("bob"), "", client.Schedule(fmt.Sprint(i), due)))
		}
		last := len(messages) - 2
		for some := range slices.Chunk(messages[:last], handover.MaxOutgoing) {
			s.Must(h.Save(s.Ctx, []byte("before"), some...))
		}
		s.Must(testcluster.IsError(h.Save(s.Ctx, []byte("after"), messages[last:]...), "full", `message 2, to "bob"`, "100000"))
		s.wantState(s.hold(s.nodes[0], "room", node.Handler{}), []byte("before"))
	})
}

func TestWriteWithMessagesNeedsTheUpgrade(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		s := &site{c, []*node.Node{c.Found("n1", func(cfg *node.Config) { cfg.FeatureLevel = raftfsm.ProgramFeatureLevel - 1 })}}
		h := s.hold(s.nodes[0], "room", node.Handler{})
		s.Must(h.Save(s.Ctx, []byte("before")))
		err := h.Save(s.Ctx, []byte("after"), outgoing(client.ToClient("bob"), "hi"))
		if !errors.Is(err, node.ErrRefused) || testcluster.IsError(err, "upgrade") != nil {
			t.Errorf("the write: %v", err)
		}
		s.wantState(s.hold(s.nodes[0], "room", node.Handler{}), []byte("before"))
	})
}
