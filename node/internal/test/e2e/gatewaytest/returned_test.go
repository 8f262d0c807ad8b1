package gatewaytest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/testdata/kit/tier"
)

// numbered sends the texts "0", "1" and so on without waiting for their results, which it returns.
func (s *site) numbered(from *node.Held, id string, first, count, size int) (texts []string, results chan wire.Code) {
	results = make(chan wire.Code, count)
	for i := first; i < first+count; i++ {
		text := fmt.Sprint(i) + strings.Repeat(" ", size)
		_, err := from.SendToAsync(client.ToClient(id), []byte(text), wire.AckOwner, time.Minute, func(r client.Result) { results <- r.Code })
		s.Must(err)
		texts = append(texts, text)
	}
	time.Sleep(100 * time.Millisecond)
	return texts, results
}

func (s *site) expectDelivered(id string, results chan wire.Code) {
	s.T.Helper()
	for range cap(results) {
		s.expect(id, <-results, wire.Delivered)
	}
}

// A handler is stuck while its id is taken over. With the larger size, its inbox is full, so the seal does not reach it.
func TestTakeoverForwardsWaitingMessagesInOrder(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		sender := s.hold(s.nodes[0], "sender", node.Handler{})
		s.placements(func(place string, holder hold.IDs) {
			for _, size := range []int{0, 40_000} {
				id := fmt.Sprint(place, "-", size)
				old := newHalfOpen()
				defer old.Close()
				s.holdBlocked(holder, id, old, node.Handler{Message: old.write, FinishTimeout: time.Second})
				request := s.beginRequest(s.Ctx, id, "request")
				before, results := s.numbered(sender, id, 0, 40, size)
				next := newHalfOpen()
				taken := begin(func() error {
					_, err := s.nodes[2].Hold(s.Ctx, id, node.Handler{Message: next.write})
					return err
				})
				during, later := s.numbered(sender, id, 40, 10, 0)
				s.expect(id+": the takeover", taken(), wire.OK)
				s.expect(id+": a request that was never begun", request(), wire.Unavailable)
				s.expectDelivered(id, results)
				s.expectDelivered(id, later)
				time.Sleep(100 * time.Millisecond)
				s.expectWritten(id, next, slices.Concat(before, during)...)
			}
		})
	})
}

// Each holder is replaced before it has handled what its predecessor returned.
func TestQuickTakeoversKeepEachMessageOnceAndInOrder(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		sender, all := s.hold(s.nodes[0], "sender", node.Handler{}), newHalfOpen()
		slow := func(m node.Message) {
			all.write(m)
			time.Sleep(30 * time.Millisecond)
		}
		var sent []string
		var results []chan wire.Code
		for i := range 9 {
			s.hold(s.nodes[i%3], "device", node.Handler{Conn: newHalfOpen(), Message: slow})
			texts, outcomes := s.numbered(sender, "device", len(sent), 20, 0)
			sent, results = append(sent, texts...), append(results, outcomes)
		}
		for _, outcomes := range results {
			s.expectDelivered("device", outcomes)
		}
		time.Sleep(10 * time.Second)
		s.expectWritten("device", all, sent...)
	})
}

func TestPanicLeavesWaitingMessagesToTheNextHolder(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		sender := s.hold(s.nodes[0], "sender", node.Handler{})
		s.placements(func(id string, holder hold.IDs) {
			fail := make(chan struct{})
			held := s.hold(holder, id, node.Handler{Message: func(node.Message) {
				<-fail
				panic("on purpose")
			}})
			texts, results := s.numbered(sender, id, 0, 5, 0)
			s.expectDelivered(id, results)
			close(fail)
			<-held.Lost()
			time.Sleep(time.Second)
			next := newHalfOpen()
			s.hold(s.nodes[2], id, node.Handler{Message: next.write})
			time.Sleep(time.Second)
			s.expectWritten(id, next, texts[1:]...)
		})
	})
}

// A device reconnects long after its id was given up. Messages that are sent meanwhile do not wait for it.
func TestReturnedMessagesWaitForALateHolder(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		sender := s.hold(s.nodes[0], "sender", node.Handler{})
		for _, pause := range []time.Duration{25 * time.Second, 35 * time.Second} {
			id, next := fmt.Sprint("device-", pause), newHalfOpen()
			groups := []string{"of-" + id}
			slot := s.holdSlot(s.nodes[1], id, groups, nil)
			want, results := s.numbered(sender, id, 0, 3, 200_000) // more than one window
			s.expectDelivered(id, results)
			s.sendToGroup(sender, groups[0], "to all")
			slot.fail()
			time.Sleep(pause / 2)
			s.expect(id+": a message meanwhile", s.beginSend(id, "meanwhile", wire.AckOwner)(), wire.Offline)
			time.Sleep(pause / 2)
			s.hold(s.nodes[2], id, node.Handler{Message: next.write, Groups: groups})
			later, results := s.numbered(sender, id, 3, 1, 0)
			s.expectDelivered(id, results)
			time.Sleep(time.Second)
			got, inTime := next.written(), pause < 30*time.Second
			if want = append(want, later...); !inTime {
				want = later
			}
			direct := slices.DeleteFunc(slices.Clone(got), func(text string) bool { return text == "to all" })
			if !slices.Equal(direct, want) || (len(got) == len(direct)+1) != inTime {
				t.Errorf("%s: handled %.6q", id, got)
			}
		}
	})
}

func TestTakeoverKeepsWaitingMessagesToAGroup(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, holder hold.IDs) {
			old, next, groups := newHalfOpen(), newHalfOpen(), []string{"of-" + id}
			sender := s.hold(s.nodes[0], "sender-to-"+id, node.Handler{})
			s.holdBlocked(holder, id, old, node.Handler{Conn: old, Message: old.write, Groups: groups})
			for _, text := range []string{"one", "two"} {
				_, err := sender.SendToAsync(client.ToGroup(groups[0]), []byte(text), wire.AckOwner, time.Minute, nil)
				s.Must(err)
			}
			time.Sleep(time.Second)
			s.hold(s.nodes[2], id, node.Handler{Message: next.write, Groups: groups})
			time.Sleep(time.Second)
			s.expectWritten(id, next, "one", "two")
		})
	})
}

// The slot returns far more than its successor's queue and inbox take. A small message would fit after a large one was refused.
func TestReturnedMessagesWaitForASlowSuccessor(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		sender := s.hold(s.nodes[0], "sender", node.Handler{})
		for _, successor := range s.nodes[1:] {
			id := "to-" + successor.Name()
			s.holdSlot(s.nodes[1], id, nil, nil)
			var sent []string
			for i := range 60 {
				texts, results := s.numbered(sender, id, len(sent), 2, 200_000*(i%2))
				s.expectDelivered(id, results)
				sent = append(sent, texts...)
			}
			next := newHalfOpen()
			s.hold(successor, id, node.Handler{Message: func(m node.Message) {
				next.write(m)
				time.Sleep(50 * time.Millisecond)
			}})
			time.Sleep(10 * time.Second)
			if got := next.written(); !slices.Equal(got, sent) {
				t.Errorf("%s: handled %d of %d messages: %.3q", id, len(got), len(sent), got)
			}
		}
	})
}

func TestLimitOfReturnedMessages(t *testing.T) {
	tier.Long(t, "sends 36 MB twice")
	withSite(t, func(t *testing.T, s *site) {
		const id, size, fitting = "full", 1_000_000, 32 << 20 / 1_000_000
		sender := s.hold(s.nodes[0], "sender", node.Handler{})
		s.holdSlot(s.nodes[1], id, nil, nil)
		var sent []string
		for range fitting + 3 {
			texts, results := s.numbered(sender, id, len(sent), 1, size)
			s.expectDelivered(id, results)
			sent = append(sent, texts...)
		}
		next := newHalfOpen()
		s.hold(s.nodes[2], id, node.Handler{Message: next.write})
		time.Sleep(10 * time.Second)
		if got := next.written(); !slices.Equal(got, sent[:fitting]) {
			t.Errorf("handled %d of %d messages: %.3q", len(got), len(sent), got)
		}
	})
}

func (s *site) sendToGroup(from *node.Held, group string, texts ...string) {
	s.T.Helper()
	for _, text := range texts {
		_, err := from.SendTo(s.Ctx, client.ToGroup(group), []byte(text), client.WithAck(wire.AckOwner))
		s.Must(err)
	}
	time.Sleep(100 * time.Millisecond)
}

func TestFailedSlotLeavesMessagesToAGroup(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		groups, next := []string{"lobby"}, newHalfOpen()
		slot := s.holdSlot(s.nodes[1], "room", groups, nil)
		s.sendToGroup(s.hold(s.nodes[0], "sender", node.Handler{}), "lobby", "one", "two")
		slot.fail()
		time.Sleep(time.Second)
		s.hold(s.nodes[2], "room", node.Handler{Message: next.write, Groups: groups})
		time.Sleep(time.Second)
		s.expectWritten("room", next, "one", "two")
	})
}

// Nobody calls the id after the panic. With direct messages, it also takes longer to open than a successor is expected.
func TestIDOfAKindIsOpenedForReturnedMessages(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		sender := s.hold(s.nodes[0], "sender", node.Handler{})
		for _, id := range []string{"direct-1", "group-1"} {
			fail, log := make(chan struct{}), newHalfOpen()
			open := func(context.Context, *node.Held) (node.Handler, error) {
				if id == "direct-1" {
					time.Sleep(3 * time.Second)
				}
				return node.Handler{Groups: []string{"of-" + id}, Message: func(m node.Message) {
					if string(m.Payload) == "panic" {
						<-fail
						panic("on purpose")
					}
					log.write(m)
				}}, nil
			}
			s.Must(s.nodes[1].Declare(s.Ctx, node.Kind{Pattern: id[:len(id)-1] + "*", Open: open}))
			_, err := sender.SendTo(s.Ctx, client.ToClient(id), []byte("panic"))
			s.Must(err)
			if id == "direct-1" {
				_, results := s.numbered(sender, id, 0, 2, 0)
				s.expectDelivered(id, results)
			} else {
				s.sendToGroup(sender, "of-"+id, "0", "1")
			}
			close(fail)
			time.Sleep(5 * time.Second)
			s.expectWritten(id, log, "0", "1")
		}
	})
}

// The id has only joined the group, so its sync brings none of these messages.
func TestIDOnDemandWithSyncGetsTheReplay(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		sender, log := s.hold(s.nodes[0], "sender", node.Handler{}), &commandLog{site: s}
		store := func(text string) {
			_, err := sender.SendTo(s.Ctx, client.ToGroup("lobby"), []byte(text), client.Keep(), storeTimeout)
			s.Must(err)
		}
		opened := make(chan *node.Held, 2)
		s.Must(s.nodes[1].Declare(s.Ctx, node.Kind{Pattern: "room-*", Open: func(ctx context.Context, h *node.Held) (node.Handler, error) {
			err := h.Join(ctx, "lobby")
			opened <- h
			time.Sleep(500 * time.Millisecond)
			return log.handler(func(m node.Message) {
				if string(m.Payload) == "panic" {
					panic("on purpose")
				}
			}), err
		}}))
		s.ask("room-1", "first")
		first := <-opened
		store("before")
		log.wants("first", "before")
		s.beginSend("room-1", "panic", wire.AckOwner)()
		<-first.Lost()
		store("between")
		s.store(s.nodes[0], "room-1", "direct")
		second := s.beginRequest(s.Ctx, "room-1", "second")
		<-opened
		store("while opening")
		s.store(s.nodes[0], "room-1", "direct while opening")
		s.expect("the request", second(), wire.OK)
		store("after")
		log.wants("first", "before", "panic", "between", "direct", "while opening", "direct while opening", "second", "after")
	})
}

func TestIDWithoutHandlerRefusesMessages(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, holder hold.IDs) {
			s.hold(holder, id, node.Handler{})
			for _, ack := range []wire.AckMode{wire.AckOwner, wire.AckClient} {
				s.expect(id+" with the ack "+ack.String(), s.beginSend(id, "hello", ack)(), wire.Refused)
			}
			s.expect(id+": a request", s.beginRequest(s.Ctx, id, "hello")(), wire.Refused)
		})
	})
}
