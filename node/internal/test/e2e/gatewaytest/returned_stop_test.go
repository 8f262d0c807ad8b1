package gatewaytest

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
)

func TestNodeEndsOnlyAfterItsReturnedMessages(t *testing.T) {
	for _, how := range []string{"stop", "leave"} {
		for kind, to := range map[string]client.Address{"direct": client.ToClient("device"), "group": client.ToGroup("lobby")} {
			t.Run(how+"/"+kind, func(t *testing.T) {
				withSite(t, func(_ *testing.T, s *site) { s.endBeforeALateHolder(how, to) })
			})
		}
	}
}

// endBeforeALateHolder lets the next holder come later than a node waits for its other sessions.
func (s *site) endBeforeALateHolder(how string, to client.Address) {
	old, groups, next := s.nodes[1], []string{"lobby"}, newHalfOpen()
	s.holdSlot(old, "device", groups, nil)
	_, err := s.hold(s.nodes[0], "sender", node.Handler{}).SendTo(s.Ctx, to, []byte("waiting"), client.WithAck(wire.AckOwner))
	s.Must(err)
	time.Sleep(100 * time.Millisecond)
	ctx, cancel := context.WithTimeout(s.Ctx, time.Minute)
	defer cancel()
	ended := begin(func() error {
		if how == "stop" {
			err := old.StepDown(ctx)
			soon, cancel := context.WithTimeout(ctx, 2*time.Second) // Close would wait too
			defer cancel()
			s.Remove(old)
			return errors.Join(err, old.Close(soon))
		}
		_, err := s.Admin.Leave(ctx, old.Name())
		<-old.Done()
		return errors.Join(err, s.Close(old))
	})
	time.Sleep(25 * time.Second)
	s.hold(s.nodes[2], "device", node.Handler{Message: next.write, Groups: groups})
	came := time.Now()
	s.expect(how, ended(), wire.OK)
	if took := time.Since(came); took > 3*time.Second {
		s.T.Errorf("the node ended %v after the next holder came", took)
	}
	time.Sleep(time.Second)
	s.expectWritten("device", next, "waiting")
}

// The successor has its route at once, but fetches the list only when it has joined the group.
func TestCloseWaitsUntilTheSuccessorHasTheList(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		next := newHalfOpen()
		s.holdSlot(s.nodes[1], "room", []string{"lobby"}, nil)
		s.sendToGroup(s.hold(s.nodes[0], "sender", node.Handler{}), "lobby", "one", "two")
		closed := begin(func() error { return s.Close(s.nodes[1]) })
		time.Sleep(time.Second)
		held := s.hold(s.nodes[2], "room", node.Handler{Message: next.write})
		time.Sleep(time.Second)
		s.Must(held.Join(s.Ctx, "lobby"))
		s.expect("Close", closed(), wire.OK)
		time.Sleep(time.Second)
		s.expectWritten("room", next, "one", "two")
	})
}

func TestFailingIDIsRarelyOpenedForReturnedMessages(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		groups, next, worksAt := []string{"lobby"}, newHalfOpen(), time.Now().Add(15*time.Second)
		slot := s.holdSlot(s.nodes[1], "room-1", groups, nil)
		var opens atomic.Int32
		s.Must(s.nodes[2].Declare(s.Ctx, node.Kind{Pattern: "room-*", Open: func(context.Context, *node.Held) (node.Handler, error) {
			if opens.Add(1); time.Now().Before(worksAt) {
				return node.Handler{}, errors.New("the database is down")
			}
			return node.Handler{Message: next.write, Groups: groups}, nil
		}}))
		s.sendToGroup(s.hold(s.nodes[0], "sender", node.Handler{}), "lobby", "one")
		slot.fail()
		time.Sleep(30 * time.Second)
		if n := opens.Load(); n > 6 {
			t.Errorf("Open was called %d times", n)
		}
		s.expectWritten("room-1", next, "one")
	})
}

func TestLastNodeDoesNotWaitForASuccessor(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		var warned atomic.Bool
		c.OnLog = func(line string) {
			if strings.Contains(line, "no next holder") && strings.Contains(line, "messages=3") {
				warned.Store(true)
			}
		}
		s := &site{c, c.Start(1)}
		n := s.nodes[0]
		s.holdSlot(n, "room", []string{"lobby"}, nil)
		sender := s.hold(n, "sender", node.Handler{})
		_, results := s.numbered(sender, "room", 0, 2, 0)
		s.expectDelivered("room", results)
		s.sendToGroup(sender, "lobby", "one")
		began := time.Now()
		s.Must(n.StepDown(s.Ctx), s.Close(n))
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("the stop took %v", took)
		}
		if !warned.Load() {
			t.Error("no warning counts the 3 messages")
		}
	})
}
