package gatewaytest

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
)

// halfOpen is a connection on which a write of "block" returns only when it is closed.
type halfOpen struct {
	closed  chan struct{}
	closes  atomic.Int32
	blocked chan struct{}

	mu    sync.Mutex
	begun []string
}

func newHalfOpen() *halfOpen {
	return &halfOpen{closed: make(chan struct{}), blocked: make(chan struct{})}
}

func (c *halfOpen) Close() error {
	if c.closes.Add(1) == 1 {
		close(c.closed)
	}
	return nil
}

func (c *halfOpen) handler() node.Handler { return node.Handler{Conn: c, Message: c.write} }

func (c *halfOpen) write(m node.Message) {
	c.mu.Lock()
	c.begun = append(c.begun, string(m.Payload))
	c.mu.Unlock()
	if string(m.Payload) == "block" {
		close(c.blocked)
		<-c.closed
		m.Refuse(context.Cause(m.Context()))
	} else if _, isRequest := m.Deadline(); isRequest {
		m.Reply(nil)
	}
}

func (c *halfOpen) written() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.begun)
}

var patiently = client.WithTimeout(30 * time.Second)

// begin starts a call, and gives it the time to arrive. It returns a function that waits for its code.
func begin(call func() error) func() wire.Code {
	result := make(chan error, 1)
	go func() { result <- call() }()
	time.Sleep(20 * time.Millisecond)
	return func() wire.Code { return resultCode(<-result) }
}

func (s *site) beginRequest(ctx context.Context, id, text string) func() wire.Code {
	return begin(func() error {
		_, err := s.nodes[0].Request(ctx, client.ToClient(id), []byte(text), patiently)
		return err
	})
}

func (s *site) beginSend(id, text string, ack wire.AckMode, opts ...client.SendOption) func() wire.Code {
	return begin(func() error {
		_, err := s.nodes[0].Send(s.Ctx, id, []byte(text), append(opts, client.WithAck(ack), patiently)...)
		return err
	})
}

// holdBlocked holds an id whose handler is blocked on its connection.
func (s *site) holdBlocked(at hold.IDs, id string, c *halfOpen, h node.Handler) (_ *node.Held, running func() wire.Code) {
	held := s.hold(at, id, h)
	running = s.beginSend(id, "block", wire.AckClient, client.AtMostOnce())
	<-c.blocked
	return held, running
}

func (s *site) takeWithin(limit time.Duration, at hold.IDs, id string) *halfOpen {
	s.T.Helper()
	next, began := newHalfOpen(), time.Now()
	s.hold(at, id, next.handler())
	if took := time.Since(began); took > limit {
		s.T.Errorf("%s: the takeover took %v", id, took)
	}
	return next
}

func (s *site) expect(what string, got, want wire.Code) {
	s.T.Helper()
	if got != want {
		s.T.Errorf("%s: %v, want %v", what, got, want)
	}
}

func (s *site) expectWritten(id string, c *halfOpen, want ...string) {
	s.T.Helper()
	if got := c.written(); !slices.Equal(got, want) {
		s.T.Errorf("%s: handled %.20q, want %q", id, got, want)
	}
}

func TestNewConnectionWinsAtOnce(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, holder hold.IDs) {
			old := newHalfOpen()
			h := old.handler()
			h.Finish = func(context.Context) { t.Error("Finish has run at a takeover") }
			held, running := s.holdBlocked(holder, id, old, h)
			first := s.beginSend(id, "first", wire.AckClient)
			request := s.beginRequest(s.Ctx, id, "request")
			s.expect(id+": a plain message", s.beginSend(id, "plain", wire.AckOwner)(), wire.OK)
			second := s.beginSend(id, "second", wire.AckClient)

			next := s.takeWithin(50*time.Millisecond, s.nodes[1], id)
			if held.Context().Err() == nil {
				t.Errorf("%s has two holders", id)
			}
			s.expect(id+": the running message", running(), wire.Refused)
			s.expect(id+": a request", request(), wire.Unavailable)
			s.expect(id+": the first message", first(), wire.OK)
			s.expect(id+": the second message", second(), wire.OK)
			s.expectWritten(id, old, "block")
			s.expectWritten(id, next, "first", "plain", "second")
			if err := held.Release(); err != nil || old.closes.Load() != 1 {
				t.Errorf("%s: closed %d times: %v", id, old.closes.Load(), err)
			}
		})
	})
}

// The handler ignores its context and its connection, and more waits for it than its inbox takes.
func TestNewConnectionWinsOverAStuckHandler(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, holder hold.IDs) {
			stuck := newHalfOpen()
			defer stuck.Close()
			s.holdBlocked(holder, id, stuck, node.Handler{Conn: newHalfOpen(), Message: stuck.write})
			var requests []func() wire.Code
			for range 20 {
				requests = append(requests, s.beginRequest(s.Ctx, id, string(make([]byte, 100_000))))
			}
			next := s.takeWithin(200*time.Millisecond, s.nodes[2], id)
			counts := map[wire.Code]int{}
			for _, request := range requests {
				counts[request()]++
			}
			if followed := len(next.written()); followed == 0 || counts[wire.OK] != followed || counts[wire.Unavailable] != 20-followed {
				t.Errorf("%s: %d have followed the id: %v", id, followed, counts)
			}
		})
	})
}

func TestReleaseOfAConnectionFinishesItsWork(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, holder hold.IDs) {
			c, saved := newHalfOpen(), false
			held := s.hold(holder, id, node.Handler{
				Conn:    c,
				Message: func(m node.Message) { time.Sleep(time.Second); c.write(m) },
				Finish:  func(context.Context) { saved = c.closes.Load() == 0 },
			})
			first, second := s.beginRequest(s.Ctx, id, "1"), s.beginRequest(s.Ctx, id, "2")
			s.Must(held.Release())
			if first() != wire.OK || second() != wire.OK || !saved || c.closes.Load() != 1 {
				t.Errorf("%s: handled %q, saved %v, closed %d times", id, c.written(), saved, c.closes.Load())
			}
		})
	})
}

func TestNewConnectionWinsOverABlockedRelease(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, holder hold.IDs) {
			old := newHalfOpen()
			held, _ := s.holdBlocked(holder, id, old, old.handler())
			request, release := s.beginRequest(s.Ctx, id, "request"), begin(held.Release)
			s.takeWithin(50*time.Millisecond, s.nodes[2], id)
			s.expect(id+": a request", request(), wire.Unavailable)
			s.expect(id+": the release", release(), wire.OK)
		})
	})
}

func TestWaitingRequestsKeepNoTakerOut(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, holder hold.IDs) {
			s.hold(holder, id, node.Handler{Message: func(m node.Message) { <-m.Context().Done() }})
			running, waiting := s.beginRequest(s.Ctx, id, "1"), s.beginRequest(s.Ctx, id, "2")
			ctx, cancel := context.WithTimeout(s.Ctx, 2*time.Second)
			defer cancel()
			_, err := s.nodes[2].Hold(ctx, id, node.Handler{})
			s.Must(err)
			s.expect(id+": the running request", running(), wire.Unknown)
			s.expect(id+": the waiting request", waiting(), wire.Unavailable)
		})
	})
}
