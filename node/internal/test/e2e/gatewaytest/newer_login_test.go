package gatewaytest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"sync"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/guest"
	"imroute/node/hold"
	"imroute/node/internal/base/netconn"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// redial has devices that connect to one instance, give up, and connect to another one.
type redial struct {
	*site
	abandoned, live [10]*halfOpen
	holding         sync.WaitGroup
}

// connect begins a Hold for each device. Only those of the abandoned connections may be refused.
func (r *redial) connect(at hold.IDs, conns *[10]*halfOpen) {
	for i := range conns {
		conns[i] = newHalfOpen()
		r.holding.Go(func() {
			ctx, cancel := context.WithTimeout(r.Ctx, 40*time.Second)
			defer cancel()
			_, err := at.Hold(ctx, fmt.Sprint("device-", i), conns[i].handler())
			if err != nil && (conns == &r.live || !errors.Is(err, node.ErrAlreadyOnline)) {
				r.T.Errorf("device %d: %v", i, err)
			}
		})
	}
}

func (r *redial) checkLive() {
	r.T.Helper()
	r.holding.Wait()
	time.Sleep(2 * time.Second)
	for i, conn := range r.live {
		if conn.closes.Load() != 0 {
			r.T.Errorf("the live connection of device %d was closed", i)
		}
	}
}

// ownHost starts a guest of a node on a host that the test can cut off.
func (r *redial) ownHost(n *node.Node) (g *guest.Guest, host int) {
	host = r.Host("slow guest")
	cfg := guest.Config{Cluster: siteCluster, Secret: siteSecret, Join: []string{n.Addrs().Mesh}, ListenPacket: r.Net.Host(host).ListenPacket}
	g, err := guest.Start(r.Ctx, cfg, r.Log("guest"))
	r.Must(err)
	r.T.Cleanup(g.Close)
	return g, host
}

func TestLoginThatWaitedForAnotherNodeGivesWay(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		r, first := &redial{site: s}, s.guestAt(s.nodes[2])
		s.Kill(s.nodes[2])
		r.connect(first, &r.abandoned)
		time.Sleep(100 * time.Millisecond)
		r.connect(s.nodes[0], &r.live)
		r.checkLive()
	})
}

// The guest keeps its lease, and its logins arrive late with the age at which they left.
func TestLoginThatWasDelayedOnItsWayGivesWay(t *testing.T) {
	for name, liveAt := range map[string]int{"at the same node": 1, "at another node": 0} {
		t.Run(name, func(t *testing.T) {
			withSite(t, func(t *testing.T, s *site) {
				r := &redial{site: s}
				first, host := r.ownHost(s.nodes[1])
				s.hold(first, "earlier", node.Handler{})
				s.Net.Unplug(host)
				r.connect(first, &r.abandoned)
				time.Sleep(20 * time.Millisecond)
				r.connect(s.nodes[liveAt], &r.live)
				time.Sleep(100 * time.Millisecond)
				s.Net.Plug(host)
				r.checkLive()
			})
		})
	}
}

// Both logins wait at one node until the lease of the devices' former node has ended.
func TestLoginsThatWaitTogetherKeepTheirOrder(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		r := &redial{site: s}
		var former [10]*halfOpen
		r.connect(s.nodes[2], &former)
		r.holding.Wait()
		s.Kill(s.nodes[2])
		r.connect(s.nodes[0], &r.abandoned)
		time.Sleep(20 * time.Millisecond)
		r.connect(s.nodes[0], &r.live)
		r.checkLive()
	})
}

func TestRelocatedIDKeepsItsAge(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		r := &redial{site: s}
		first, host := r.ownHost(s.nodes[0])
		second := s.guestAt(s.nodes[1])
		s.hold(first, "earlier", node.Handler{})
		s.Net.Unplug(host)
		r.connect(first, &r.abandoned)
		time.Sleep(20 * time.Millisecond)
		r.connect(second, &r.live)
		time.Sleep(100 * time.Millisecond)
		r.holding.Go(func() { s.nodes[1].StepDown(s.Ctx) })
		s.Until("the ids have relocated", func() error {
			if at := s.Route(s.nodes[0], "device-9").Node; at == s.nodes[1].Name() {
				return errors.New("at " + at)
			}
			return nil
		})
		s.Net.Plug(host)
		r.checkLive()
	})
}

func TestEachHoldInTurnTakesTheID(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		holders := []hold.IDs{s.nodes[0], s.nodes[0], s.guestAt(s.nodes[0]), s.nodes[1], s.guestAt(s.nodes[2])}
		for i, at := range holders {
			for _, next := range holders[i:] {
				id := fmt.Sprintf("device-%d-%p", i, next)
				s.hold(at, id, newHalfOpen().handler())
				s.hold(next, id, newHalfOpen().handler())
			}
		}
	})
}

// A program that was paused accepts a connection which its device has closed long ago.
func TestClosedSocketReplacesNobody(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux shows the end of a connection before its bytes are read")
	}
	tier.CI(t, "waits two seconds for the id")
	c := testcluster.Parallel(t)
	n := c.Start(1)[0]
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	c.Must(err)
	defer listener.Close()
	device, err := net.Dial("tcp", listener.Addr().String())
	c.Must(err)
	c.Must(device.Close())
	closed, err := listener.Accept()
	c.Must(err)
	defer closed.Close()
	wait.Until(t, "the end arrives", func() bool { return netconn.HungUp(closed) })

	live := newHalfOpen()
	_, err = n.Hold(c.Ctx, "device", live.handler())
	c.Must(err)
	if _, err := n.Hold(c.Ctx, "device", node.Handler{Conn: closed}); !errors.Is(err, node.ErrAlreadyOnline) || live.closes.Load() != 0 {
		t.Errorf("%v, and the live connection was closed %d times", err, live.closes.Load())
	}
	if _, err := n.Hold(c.Ctx, "free", node.Handler{Conn: closed}); err != nil {
		t.Errorf("an id that is free: %v", err)
	}
}
