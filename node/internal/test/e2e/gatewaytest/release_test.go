package gatewaytest

import (
	"context"
	"net"
	"net/http"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
)

// releasing is an id whose handlers all call work, and that notes whether Finish has followed it.
type releasing struct {
	*node.Held
	worked, saved atomic.Bool
}

func (s *site) holdReleasing(id string, work func(*node.Held)) *releasing {
	r := &releasing{}
	handle := func() {
		work(r.Held)
		r.worked.Store(true)
	}
	r.Held = s.hold(s.nodes[1], id, node.Handler{
		Message: func(m node.Message) { handle(); m.Reply(nil) },
		Stream:  func(context.Context, net.Conn) { handle() },
		HTTP:    http.TimeoutHandler(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { handle() }), time.Minute, ""),
		Finish:  func(context.Context) { r.saved.Store(r.worked.Load()) },
	})
	return r
}

func (s *site) callHandler(handler, id string) {
	switch handler {
	case "message":
		s.expect(id, s.beginRequest(s.Ctx, id, "")(), wire.OK)
	case "stream":
		s.dial(s.nodes[0], id)
	case "http":
		s.expectHTTP(s.nodes[0], id, "/", nil, "")
	}
}

func TestReleaseNeverWaitsForItsOwnHandler(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		release := func(h *node.Held) {
			if err := h.Release(); err != nil {
				t.Errorf("%s: %v", h.ID(), err)
			}
		}
		for how, work := range map[string]func(*node.Held){
			"itself": release,
			"awaited": func(h *node.Held) {
				var both sync.WaitGroup
				both.Go(func() { both.Go(func() { release(h) }) })
				both.Wait()
			},
			"profiled": func(h *node.Held) {
				pprof.Do(context.Background(), pprof.Labels("span", "1"), func(context.Context) { release(h) })
			},
		} {
			for _, handler := range []string{"message", "stream", "http"} {
				if how == "profiled" && handler == "http" { // TimeoutHandler's goroutine has nothing but its labels
					continue
				}
				id := how + "-" + handler
				r, began := s.holdReleasing(id, work), time.Now()
				s.callHandler(handler, id)
				if <-r.Lost(); !r.saved.Load() || time.Since(began) > time.Second/2 {
					t.Errorf("%s: lost after %v, saved: %v", id, time.Since(began), r.saved.Load())
				}
			}
		}
	})
}

func TestReleaseInTheLoopOfAnID(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		saved := make(chan struct{})
		s.Must(s.nodes[1].Declare(s.Ctx, node.Kind{Pattern: "room-*", Open: func(_ context.Context, h *node.Held) (node.Handler, error) {
			inbox, done := make(chan node.Message), make(chan error)
			go func() {
				(<-inbox).Reply(nil)
				done <- h.Release()
			}()
			return node.Handler{
				Message: func(m node.Message) { inbox <- m; <-done },
				Finish:  func(context.Context) { close(saved) },
			}, nil
		}}))
		s.callHandler("message", "room-1")
		select {
		case <-saved:
		case <-time.After(time.Second):
			t.Error("the id has not finished")
		}
	})
}

func TestReleaseWaitsIfNoHandlerWaitsForIt(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for _, handler := range []string{"message", "stream", "http"} {
			for _, caller := range []string{"outsider", "other-id", "left-behind"} {
				id := caller + "-" + handler
				var r *releasing
				running, released := make(chan struct{}), make(chan struct{})
				release := func(*node.Held) {
					defer close(released)
					if err := r.Release(); err != nil || !r.saved.Load() || r.Context().Err() == nil {
						t.Errorf("%s: Release returns %v; saved: %v, lost: %v", id, err, r.saved.Load(), r.Context().Err())
					}
				}
				r = s.holdReleasing(id, func(h *node.Held) {
					if close(running); caller == "left-behind" {
						go release(h)
						time.Sleep(time.Millisecond)
					} else {
						time.Sleep(2 * time.Second)
					}
				})
				var call sync.WaitGroup
				call.Go(func() { s.callHandler(handler, id) })
				switch <-running; caller {
				case "outsider":
					release(nil)
				case "other-id":
					s.holdReleasing(id+"-2", release)
					s.callHandler("message", id+"-2")
				}
				<-released
				call.Wait()
			}
		}
	})
}
