package gatewaytest

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/simnet"
)

// answersAsReceipts counts the answers that have taken the place of a receipt, in the whole cluster.
func (s *site) answersAsReceipts() (count uint64) {
	for _, n := range s.nodes {
		count += n.Parts().Router.Stats().Outcomes.Read()[wire.OK]
	}
	return count
}

func TestOnlyAQuickAnswerReplacesTheReceipt(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		callers := []hold.IDs{s.nodes[0], s.guestAt(s.nodes[0])}
		s.placements(func(id string, holder hold.IDs) {
			s.hold(holder, id, node.Handler{Message: func(m node.Message) {
				work, _ := time.ParseDuration(string(m.Payload))
				time.Sleep(work)
				m.Reply(m.Payload)
			}})
			time.Sleep(time.Second) // for the route
			for i, caller := range callers {
				for work, want := range map[string]uint64{"0s": 1, "30ms": 1, "200ms": 0} {
					before := s.answersAsReceipts()
					reply, err := caller.Request(s.Ctx, client.ToClient(id), []byte(work))
					s.Must(err)
					time.Sleep(time.Second)
					if got := s.answersAsReceipts() - before; string(reply.Payload) != work || reply.From != id || got != want {
						t.Errorf("caller %d, %s, after %s: the answer is %q from %s, and %d have replaced a receipt; want %d",
							i, id, work, reply.Payload, reply.From, got, want)
					}
				}
			}
		})
	})
}

// The answer is only in a lane when its node begins to stop, and the network loses it for a while.
func TestStopLosesNoAnswer(t *testing.T) {
	for _, how := range []string{"close", "leave"} {
		t.Run(how, func(t *testing.T) {
			withSite(t, func(t *testing.T, s *site) {
				caller, old := s.nodes[1], s.nodes[2]
				from, to := s.Host(old.Name()), s.Host(caller.Name())
				var calls atomic.Int32
				answered := make(chan struct{})
				s.hold(old, "counter", node.Handler{Message: func(m node.Message) {
					calls.Add(1)
					s.Net.Set(from, to, simnet.Path{Cut: true})
					time.AfterFunc(1500*time.Millisecond, func() { s.Net.Set(from, to, simnet.Path{}) })
					m.Reply(nil)
					close(answered)
				}})
				time.Sleep(time.Second)
				request := begin(func() error {
					_, err := caller.Request(s.Ctx, client.ToClient("counter"), nil, patiently)
					return err
				})
				<-answered
				if how == "leave" {
					_, err := s.Admin.Leave(s.Ctx, old.Name())
					s.Must(err)
					<-old.Done()
				}
				s.Must(s.Close(old))
				s.hold(s.nodes[0], "counter", node.Handler{Message: func(m node.Message) {
					calls.Add(1)
					m.Reply(nil)
				}})
				s.expect("the request", request(), wire.OK)
				if calls.Load() != 1 {
					t.Errorf("the request was handled %d times", calls.Load())
				}
			})
		})
	}
}

// Small direct messages go by calls. Those that follow a message to a group, or that meet a backlog, take the pipe.
func TestCallsAndFramesKeepTheirOrder(t *testing.T) {
	const messages = 2000
	withSite(t, func(t *testing.T, s *site) {
		random := rand.New(rand.NewPCG(1, 2))
		sender := s.hold(s.nodes[0], "sender", node.Handler{})
		s.placements(func(id string, holder hold.IDs) {
			var next atomic.Int64
			s.hold(holder, id, node.Handler{Message: func(m node.Message) {
				number, _ := strconv.ParseInt(string(m.Payload[:5]), 10, 64)
				if want := next.Swap(number + 1); number != want {
					t.Errorf("%s: message %d in place of %d", id, number, want)
				}
				if number%500 == 0 {
					time.Sleep(50 * time.Millisecond)
				}
			}})
			time.Sleep(time.Second)
			for i := range messages {
				payload := fmt.Appendf(nil, "%05d", i)
				switch random.IntN(100) {
				case 0:
					payload = append(payload, make([]byte, 300<<10)...)
				case 1, 2, 3:
					_, err := sender.SendTo(s.Ctx, client.ToGroup("nobody"), nil, client.WithAck(wire.AckNone))
					s.Must(err)
				case 4, 5, 6:
					time.Sleep(10 * time.Millisecond)
				}
				_, err := sender.Send(s.Ctx, id, payload, client.WithAck(wire.AckNone))
				s.Must(err)
			}
			s.Until("all messages have arrived", func() error { return isCount(int(next.Load()), messages) })
		})
	})
}
