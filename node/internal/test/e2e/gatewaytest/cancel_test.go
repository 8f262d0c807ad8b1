package gatewaytest

import (
	"context"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
)

// The first requests wait in the id's inbox, and the last ones in its node.
func TestCancelledRequestIsNotBegun(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, holder hold.IDs) {
			c := newHalfOpen()
			s.holdBlocked(holder, id, c, node.Handler{Message: c.write})
			ctx, cancel := context.WithCancel(s.Ctx)
			before := s.beginRequest(s.Ctx, id, "before")
			for range 20 {
				s.beginRequest(ctx, id, string(make([]byte, 100_000)))
			}
			s.beginSend(id, "plain", wire.AckNone)()
			last := s.beginRequest(ctx, id, "cancelled")
			after := s.beginRequest(s.Ctx, id, "after")
			cancel()
			s.expect(id+": a cancelled request", last(), wire.Unknown)
			time.Sleep(100 * time.Millisecond)
			s.Must(c.Close())
			s.expect(id+": an earlier request", before(), wire.OK)
			s.expect(id+": a later request", after(), wire.OK)
			s.expectWritten(id, c, "block", "before", "plain", "after")
		})
	})
}

func TestRequestWithAnEndedContextIsNotSent(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		cancelled, cancel := context.WithCancel(s.Ctx)
		cancel()
		expired, cancel := context.WithTimeout(s.Ctx, 0)
		defer cancel()
		s.placements(func(id string, holder hold.IDs) {
			c := newHalfOpen()
			s.hold(holder, id, c.handler())
			s.expect(id+": an earlier request", s.beginRequest(s.Ctx, id, "before")(), wire.OK)
			s.expect(id+": a cancelled request", s.beginRequest(cancelled, id, "cancelled")(), wire.Unknown)
			s.expect(id+": an expired request", s.beginRequest(expired, id, "expired")(), wire.Timeout)
			s.expect(id+": a later request", s.beginRequest(s.Ctx, id, "after")(), wire.OK)
			s.expectWritten(id, c, "before", "after")
		})
	})
}

func TestCancelledRequestLeavesItsRetryQueue(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, holder hold.IDs) {
			s.hold(holder, id, node.Handler{Finish: func(context.Context) { time.Sleep(2 * time.Second) }})
			next := newHalfOpen()
			taken := begin(func() error {
				_, err := s.nodes[2].Hold(s.Ctx, id, next.handler())
				return err
			})
			ctx, cancel := context.WithTimeout(s.Ctx, time.Hour) // a distant deadline is no time-out
			s.beginRequest(ctx, id, "first")
			s.beginRequest(ctx, id, "second")
			after := s.beginRequest(s.Ctx, id, "after")
			time.Sleep(time.Second)
			cancel()
			s.expect(id+": the takeover", taken(), wire.OK)
			s.expect(id+": a later request", after(), wire.OK)
			s.expectWritten(id, next, "after")
		})
	})
}

func TestTimeoutAboveTheLimitIsRefused(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.hold(s.nodes[1], "device", newHalfOpen().handler())
		ctx, cancel := context.WithTimeout(s.Ctx, time.Hour)
		defer cancel()
		for _, timeout := range []time.Duration{wire.MaxTimeout + 1, wire.MaxTimeout, time.Hour} {
			_, asked := s.nodes[0].Request(ctx, client.ToClient("device"), nil, client.WithTimeout(timeout))
			_, sent := s.nodes[0].Send(ctx, "device", nil, client.WithTimeout(timeout))
			for _, err := range []error{asked, sent} {
				refused := resultCode(err) == wire.BadRequest && strings.Contains(err.Error(), "at most 60 s")
				if refused != (timeout > wire.MaxTimeout) || !refused && err != nil {
					t.Errorf("%v: %v", timeout, err)
				}
			}
		}
	})
}
