package gatewaytest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/testcluster"
)

func (s *site) expectLoss(h *node.Held, want error) {
	s.T.Helper()
	select {
	case <-h.Lost():
	case <-s.Ctx.Done():
	}
	if why := context.Cause(h.Context()); !errors.Is(why, want) {
		s.T.Errorf("%s: %v, want %v", h.ID(), why, want)
	}
}

func TestCauseSaysWhyAnIDWasLost(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, at hold.IDs) {
			h := s.hold(at, id, node.Handler{})
			if _, err := s.nodes[2].HoldIfFree(s.Ctx, id, node.Handler{}); !errors.Is(err, node.ErrAlreadyOnline) {
				t.Errorf("%s: %v", id, err)
			}
			s.hold(s.nodes[2], id, node.Handler{})
			s.expectLoss(h, node.ErrReplaced)

			h = s.hold(at, id, node.Handler{})
			s.Must(h.Release())
			s.expectLoss(h, node.ErrReleased)

			contexts := make(chan context.Context, 1)
			h = s.hold(at, id, node.Handler{Message: func(m node.Message) { contexts <- m.Context() }})
			_, err := at.Send(s.Ctx, id, nil)
			s.Must(err)
			ofMessage := <-contexts
			_, err = s.Admin.Kick(s.Ctx, h.ID(), "")
			s.Must(err)
			s.expectLoss(h, node.ErrKicked)
			if <-ofMessage.Done(); !errors.Is(context.Cause(ofMessage), node.ErrKicked) {
				t.Errorf("%s: the context of a message: %v", id, context.Cause(ofMessage))
			}
		})
		closing := s.guestAt(s.nodes[0])
		h := s.hold(closing, "closing", node.Handler{})
		closing.Close()
		s.expectLoss(h, node.ErrShuttingDown)

		drained := s.hold(s.nodes[1], "a", node.Handler{}) // a guest would take its ids to another node
		_, err := s.Admin.Drain(s.Ctx, "n2", false)
		s.Must(err)
		cutOff := []*node.Held{s.hold(s.nodes[2], "c", node.Handler{}), s.hold(s.guestAt(s.nodes[2]), "d", node.Handler{})}
		s.Net.Unplug(s.Host("n3"))
		s.expectLoss(drained, node.ErrDrained)
		for _, h := range cutOff {
			s.expectLoss(h, node.ErrLeaseLost)
		}
		s.Net.Plug(s.Host("n3"))
	})
}

func TestOrdinaryHoldsLogNothing(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		c.OnLog = func(line string) {
			if strings.Contains(line, "tracker") && !strings.Contains(line, "DEBUG") {
				t.Error(line)
			}
		}
		s := &site{c, c.Start(2)}
		s.hold(s.nodes[0], "tracker", node.Handler{})
		s.hold(s.nodes[0], "tracker", node.Handler{})
		_, _ = s.nodes[1].HoldIfFree(s.Ctx, "tracker", node.Handler{})
		s.Must(s.hold(s.nodes[1], "tracker", node.Handler{}).ReleaseWith("it hung up"))
	})
}

// misbehave does as its message says.
func misbehave(m node.Message) {
	switch string(m.Payload) {
	case "refuse":
		m.Refuse(nil)
	case "panic":
		time.Sleep(time.Second) // the next message arrives meanwhile
		panic("as told")
	}
}

// sendEachOutcome has one message handled, one refused, one end in a panic, and one skipped after that.
func (s *site) sendEachOutcome(h *node.Held) {
	for _, text := range []string{"return", "refuse", "panic", "too late"} {
		_, err := s.nodes[2].Send(s.Ctx, h.ID().ID, []byte(text), client.WithAck(wire.AckOwner))
		s.Must(err)
	}
	s.expectLoss(h, node.ErrReleased)
}

func TestHandlersHaveMetrics(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for i, at := range s.instances() {
			s.hold(at, "idle", node.Handler{})
			s.sendEachOutcome(s.hold(at, fmt.Sprint("tracker-", i), node.Handler{Message: misbehave}))
			registry := prometheus.NewRegistry()
			registry.MustRegister(at.(interface{ Metrics() prometheus.Collector }).Metrics())
			want := map[string]float64{
				"ids": 1, "waiting_messages": 0, "messages_total": 3, "refused_total": 1, "skipped_total": 1, "panics_total": 1, "seconds_total": 1,
			}
			s.Until("the metrics are right", func() error {
				families, err := registry.Gather()
				right := 0
				for _, f := range families {
					value, wanted := want[strings.TrimPrefix(f.GetName(), "imroute_handler_")]
					if m := f.Metric[0]; wanted && m.GetGauge().GetValue()+m.GetCounter().GetValue() == value {
						right++
					}
				}
				return errors.Join(err, isCount(right, len(want)))
			})
		}
	})
}

func TestTraceShowsHowHandlersEnd(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, at hold.IDs) {
			h := s.hold(at, id, node.Handler{Message: misbehave})
			var steps atomic.Pointer[[]string]
			ctx, cancel := context.WithCancel(s.Ctx)
			defer cancel()
			go func() {
				var all []string
				_ = s.nodes[0].Parts().Trace(ctx, h.ID(), func(step admin.TraceStep) error {
					if step.Event == admin.TraceHandling || step.Event == admin.TraceHandled {
						all = append(all, step.Event+" "+step.Text)
					}
					steps.Store(new(slices.Clone(all)))
					return nil
				})
			}()
			s.Until("the trace has begun", func() error {
				if steps.Load() == nil {
					return errors.New("it has not")
				}
				return nil
			})
			s.sendEachOutcome(h)
			want := []string{"handling ", "handled returned", "handling ", "handled refused", "handling ", "handled panicked", "handled skipped"}
			s.Until("the trace is complete", func() error {
				if got := *steps.Load(); !slices.Equal(got, want) {
					return fmt.Errorf("%s: %q", id, got)
				}
				return nil
			})
		})
	})
}
