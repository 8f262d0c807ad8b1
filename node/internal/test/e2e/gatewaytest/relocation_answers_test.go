package gatewaytest

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/testdata/kit/tier"
)

// during calls f at short intervals, each time on a new goroutine, from shortly before event until shortly after it.
func during(event func(), f func(i int)) {
	var calls sync.WaitGroup
	defer calls.Wait()
	over := make(chan struct{})
	defer close(over)
	calls.Go(func() {
		for i := 0; ; i++ {
			calls.Go(func() { f(i) })
			select {
			case <-over:
				return
			case <-time.After(7 * time.Millisecond):
			}
		}
	})
	time.Sleep(200 * time.Millisecond)
	event()
	time.Sleep(time.Second)
}

// The answers of a quick handler take the place of receipts, and those of a slower one are ordinary messages. A stop
// loses none of them. After a crash, the caller gets its answer or a result that says what may have happened.
func TestAnswerWhileAGuestChangesItsNode(t *testing.T) {
	tier.CI(t, "thousands of requests")
	for _, moving := range []string{"caller", "holder", "both"} {
		for _, how := range []string{"stop", "crash"} {
			t.Run(moving+"-"+how, func(t *testing.T) {
				withSite(t, func(t *testing.T, s *site) {
					var caller, holder hold.Instance = s.nodes[0], s.nodes[2]
					if moving != "holder" {
						caller = s.guestAt(s.nodes[1])
					}
					if moving != "caller" {
						holder = s.guestAt(s.nodes[1])
					}
					s.askDuringAChange(caller, holder, how == "crash")
				})
			})
		}
	}
}

func (s *site) askDuringAChange(caller, holder hold.Instance, crash bool) {
	const ids = 30
	var handled sync.Map
	for i := range ids {
		work := []time.Duration{0, 7 * time.Millisecond, 100 * time.Millisecond}[i%3]
		s.hold(holder, fmt.Sprint("id-", i), node.Handler{Conn: newHalfOpen(), Message: func(m node.Message) {
			if _, twice := handled.Swap(string(m.Payload), true); twice && !crash {
				s.T.Errorf("request %s was handled twice", m.Payload)
			}
			time.Sleep(work)
			m.Reply(m.Payload)
		}})
	}
	request := func(i int) wire.Code {
		text := fmt.Sprint(i)
		reply, err := caller.Request(s.Ctx, client.ToClient(fmt.Sprint("id-", i%ids)), []byte(text), client.WithTimeout(15*time.Second))
		_, ran := handled.Load(text)
		switch code := resultCode(err); {
		case code == wire.OK && string(reply.Payload) == text:
		case crash && (code == wire.Unknown || code == wire.Timeout):
		case crash && (code == wire.Unavailable || code == wire.Offline) && !ran:
		default:
			s.T.Errorf("request %d: %q, %v; handled: %v", i, reply.Payload, err, ran)
		}
		return resultCode(err)
	}
	during(func() {
		if crash {
			s.Kill(s.nodes[1])
		} else {
			s.stopInOrder(s.nodes[1])
		}
	}, func(i int) { request(i) })
	s.expect("a later request", request(1_000_000), wire.OK)
}

// Devices connect to a guest while it changes its node. Each replaces a connection at that guest, one at another
// instance, or none. Others leave for another instance.
func TestNewConnectionsOutlastARelocation(t *testing.T) {
	tier.CI(t, "hundreds of logins")
	withSite(t, func(t *testing.T, s *site) {
		g, other := s.guestAt(s.nodes[1]), s.nodes[0]
		ways := [][2]hold.Instance{{g, g}, {other, g}, {g, other}, {nil, g}}
		connect := func(at hold.Instance, i int) *node.Held {
			handler := newHalfOpen().handler()
			handler.Sync = &node.Sync{}
			held, err := at.Hold(s.Ctx, fmt.Sprint("device-", i), handler)
			if err != nil {
				t.Errorf("device %d: %v", i, err)
			}
			return held
		}
		for i := range 200 {
			if former := ways[i%len(ways)][0]; former != nil {
				connect(former, i)
			}
		}
		during(func() { s.stopInOrder(s.nodes[1]) }, func(i int) {
			held := connect(ways[i%len(ways)][1], i)
			if time.Sleep(15 * time.Second); held != nil && held.Context().Err() != nil {
				t.Errorf("device %d: %v", i, context.Cause(held.Context()))
			}
		})
	})
}
