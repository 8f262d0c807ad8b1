package gatewaytest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/member"
)

// probe returns nil if the instance's readiness is as wanted, in its status and in its body.
func probe(in hold.Instance, want bool) error {
	w := httptest.NewRecorder()
	in.Readiness().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/readyz", nil))
	var answer admin.Readiness
	if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil {
		return err
	}
	status := map[bool]int{true: http.StatusOK, false: http.StatusServiceUnavailable}[want]
	if w.Code != status || answer.Ready != want || (len(answer.Reasons) == 0) != want {
		return fmt.Errorf("status %d: %s", w.Code, w.Body)
	}
	return nil
}

func stopWithin(in hold.Instance, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	return in.Stop(ctx)
}

func TestStopDrainsAtASteadyPace(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.hold(s.nodes[0], "echo", node.Handler{Message: func(m node.Message) { m.Reply(nil) }})
		for _, in := range []hold.Instance{s.guestAt(s.nodes[1]), s.nodes[2]} {
			s.Until("it is ready", func() error { return probe(in, true) })
			s.Must(errorOf(in.Request(s.Ctx, client.ToClient("echo"), nil)))
			var saved atomic.Int32
			all := append(s.holdMany(in, "tracker-", 99), s.hold(in, "room", node.Handler{Finish: func(context.Context) { saved.Add(1) }}))
			stopped := make(chan error)
			go func() { stopped <- stopWithin(in, 18*time.Second) }()
			time.AfterFunc(time.Second, func() {
				_, holding := in.Hold(s.Ctx, "late", node.Handler{})
				_, calling := in.Request(s.Ctx, client.ToClient("echo"), nil)
				if err := errors.Join(probe(in, false), calling); err != nil || !errors.Is(holding, node.ErrDrained) {
					t.Errorf("%T during its stop: %v; Hold: %v", in, err, holding)
				}
			})
			s.expectPace(all, 3*time.Second)
			s.Must(<-stopped, probe(in, false), isCount(int(saved.Load()), 1))
			if <-in.Done(); !errors.Is(context.Cause(all[0].Context()), node.ErrDrained) {
				t.Errorf("%T: %v", in, context.Cause(all[0].Context()))
			}
		}
	})
}

func TestStopFitsIntoAShortDeadline(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for _, in := range []hold.Instance{s.guestAt(s.nodes[1]), s.nodes[2]} {
			s.holdMany(in, "tracker-", 30)
			s.hold(in, "stuck", node.Handler{Finish: func(ctx context.Context) { <-ctx.Done() }, FinishTimeout: 3 * time.Second})
			s.Must(stopWithin(in, 6*time.Second))
		}
	})
}

func TestStoppingGuestLeavesItsKindToTheOthers(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		leaving, staying := s.guestAt(s.nodes[1]), s.guestAt(s.nodes[2])
		kind := node.Kind{Pattern: "room-*", Open: func(context.Context, *node.Held) (node.Handler, error) {
			return node.Handler{Message: func(m node.Message) { m.Reply(nil) }}, nil
		}}
		callAll := func() {
			for i := range 12 {
				s.Must(errorOf(s.nodes[0].Request(s.Ctx, client.ToClient(fmt.Sprint("room-", i)), nil)))
			}
		}
		s.Must(leaving.Declare(s.Ctx, kind))
		callAll()
		s.Must(staying.Declare(s.Ctx, kind))
		stopped := make(chan error, 1)
		go func() { stopped <- stopWithin(leaving, 30*time.Second) }()
		for len(stopped) == 0 {
			callAll()
			time.Sleep(100 * time.Millisecond)
		}
		callAll()
		s.Must(<-stopped, isCount(staying.Kinds()["room-*"].IDs, 12))
	})
}

func TestStopSaysWhyTheNodeHadEnded(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		n := s.nodes[1]
		done := n.Done()
		s.Must(errorOf(s.Admin.Restart(s.Ctx, "n2")))
		<-done
		if err := stopWithin(n, 30*time.Second); !errors.Is(err, member.ErrRestart) {
			t.Error(err)
		}
	})
}

func TestStopLeavesOnlyIfTheDiskWillNotReturn(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for _, leaves := range []bool{true, false} {
			n := s.Join(fmt.Sprint("leaves-", leaves), s.nodes[0], admitGuests, func(cfg *node.Config) { cfg.LeaveOnStop = leaves })
			s.stopInOrder(n)
			time.Sleep(time.Second)
			if _, member := s.nodes[0].Parts().Table.NodeByName(n.Name()); member == leaves {
				t.Errorf("%s is a member: %v", n.Name(), member)
			}
		}
	})
}

// Whichever has the lowest node id must bootstrap, although the others know only the first.
func TestInstancesThatListOnlyTheFirstStartTogether(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		var all []node.Config
		for i := range 5 {
			cfg := c.Config(fmt.Sprint("n", i))
			cfg.Mesh.Bind = fmt.Sprint("127.0.0.1:", 7900+10*i)
			cfg.Join, cfg.Discover = []string{"127.0.0.1:7900"}, node.Discover{Cluster: siteCluster, Secret: siteSecret}
			all = append(all, cfg)
		}
		nodes := c.StartAll(all...)
		for _, n := range nodes {
			if n.ClusterID() != nodes[0].ClusterID() {
				t.Errorf("%s has a cluster of its own", n.Name())
			}
		}
	})
}
