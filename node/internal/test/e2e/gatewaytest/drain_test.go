package gatewaytest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/member"
)

// timesOfLoss returns how long after the call each id is lost, in ascending order.
func timesOfLoss(all []*node.Held) []time.Duration {
	began, times := time.Now(), make([]time.Duration, len(all))
	var waiting sync.WaitGroup
	for i, h := range all {
		waiting.Go(func() {
			<-h.Lost()
			times[i] = time.Since(began)
		})
	}
	waiting.Wait()
	slices.Sort(times)
	return times
}

// expectPace checks that the ids are lost evenly over a time.
func (s *site) expectPace(all []*node.Held, over time.Duration) {
	s.T.Helper()
	for i, at := range timesOfLoss(all) {
		if want := over * time.Duration(i) / time.Duration(len(all)); (at - want).Abs() > time.Second {
			s.T.Fatalf("id %d of %d is lost after %v, want %v", i, len(all), at, want)
		}
	}
}

func TestDrainSpreadsIDsOverItsTime(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		n := s.nodes[1]
		all := s.holdMany(n, "tracker-", 300)
		s.hold(s.nodes[0], "slow", node.Handler{Message: func(m node.Message) {
			time.Sleep(15 * time.Second)
			m.Reply(nil)
		}})
		_, err := s.Admin.DrainWithin(s.Ctx, "n2", 23*time.Second)
		s.Must(err)
		answered := make(chan error)
		go func() { // its login comes during the drain, and must outlast the usual grace
			time.Sleep(time.Second)
			_, err := n.Request(s.Ctx, client.ToClient("slow"), nil, client.WithTimeout(time.Minute))
			answered <- err
		}()
		s.expectPace(all, 12*time.Second)
		s.Must(<-answered)
	})
}

func TestStepDownSpreadsIDsOverItsContext(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for i, c := range []struct {
			ids         int
			given, over time.Duration
		}{{300, 30 * time.Second, 9 * time.Second}, {10, time.Hour, 0}} {
			n := s.nodes[i+1]
			all := s.holdMany(n, "tracker-", c.ids)
			ctx, cancel := context.WithTimeout(context.Background(), c.given)
			began, ended := time.Now(), make(chan error)
			go func() { ended <- n.StepDown(ctx) }()
			s.expectPace(all, c.over)
			s.Must(<-ended)
			cancel()
			if took := time.Since(began); took > c.over+2*time.Second {
				t.Errorf("%d ids took %v", c.ids, took)
			}
		}
	})
}

func TestCancelledDrainKeepsTheRemainingIDs(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		all := s.holdMany(s.nodes[1], "tracker-", 100)
		_, err := s.Admin.Drain(s.Ctx, "n2", false)
		s.Must(err)
		time.Sleep(time.Second)
		_, err = s.Admin.Drain(s.Ctx, "n2", true)
		s.Must(err)
		time.Sleep(15 * time.Second)
		if left := len(slices.DeleteFunc(all, func(h *node.Held) bool { return h.Context().Err() != nil })); left < 70 || left > 90 {
			t.Errorf("%d ids are left", left)
		}
	})
}

func TestDrainedInstanceSaysSo(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		n := s.nodes[0]
		_, err := s.Admin.Drain(s.Ctx, "n1", false)
		s.Must(err)
		s.Until("n1 drains", func() error { return isCount(len(n.Parts().Ready().Reasons), 1) })
		began := time.Now()
		_, holding := n.Hold(s.Ctx, "tracker", node.Handler{})
		_, sending := n.Send(s.Ctx, "tracker", nil)
		for _, err := range []error{holding, sending} {
			if !errors.Is(err, node.ErrDrained) || !errors.Is(err, node.ErrUnavailable) || time.Since(began) > 100*time.Millisecond {
				t.Errorf("after %v: %v", time.Since(began), err)
			}
		}
		time.AfterFunc(3*time.Second, func() { _, _ = s.Admin.Drain(s.Ctx, "n1", true) })
		_, err = n.HoldWhenFree(s.Ctx, "tracker", node.Handler{})
		s.Must(err)
	})
}

func TestOnlyAProgramThatWaitsIsRestarted(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		n := s.nodes[1]
		h := s.hold(n, "tracker", node.Handler{})
		if _, err := s.Admin.ForceRestart(s.Ctx, "n2"); !admin.IsConflict(err) || !strings.Contains(err.Error(), "Node.Done") {
			t.Errorf("a program that does not wait: %v", err)
		}
		if n.Err() != nil || h.Context().Err() != nil {
			t.Errorf("the node: %v; its id: %v", n.Err(), h.Context().Err())
		}
		done := n.Done()
		_, err := s.Admin.Restart(s.Ctx, "n2")
		s.Must(err)
		if <-done; !errors.Is(n.Err(), member.ErrRestart) {
			t.Error(n.Err())
		}
	})
}
