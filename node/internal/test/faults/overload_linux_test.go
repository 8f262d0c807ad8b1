package faults

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/base/clock"
)

const (
	crowdSize  = 3000
	crowdCores = 0.2 // of each node

	// recoveryWait is far above the usual time, so only a lasting overload fails. BenchmarkLoginsUnderOverload measures the speed.
	recoveryWait = 2 * time.Minute
)

// TestOverloadPasses gives nodes with little processor time far more work than they can do at once.
func TestOverloadPasses(t *testing.T) {
	onRequest(t, "part of make faults")
	if raceEnabled {
		t.Skip("under the race detector the nodes are too slow")
	}
	t.Run("TLS", func(t *testing.T) {
		c := limitedCrowd(t, measureSlowdown(t), true)
		c.loseFollower(t)
		c.restartAll(t)
	})
	t.Run("plain", func(t *testing.T) {
		c := limitedCrowd(t, 1, false)
		c.flood(t)
		c.loseFollower(t)
	})
}

func limitedCrowd(t *testing.T, slowdown float64, encrypted bool) *crowd {
	c := startCrowd(t, 3, slowdown, encrypted)
	c.connect(t, crowdSize)
	for _, n := range c.Nodes {
		c.limitCPU(t, n)
	}
	return c
}

// measureSlowdown compares the processor with one that needs a millisecond for an RSA signature, the largest
// cost of a TLS login. The test and its MQTT devices wait that much longer, so the devices offer the same
// multiple of the nodes' capacity. A larger quota would instead starve the clients on a small machine.
func measureSlowdown(t *testing.T) float64 {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	const signatures = 200
	began := time.Now()
	for range signatures {
		if _, err := key.Sign(rand.Reader, make([]byte, crypto.SHA256.Size()), crypto.SHA256); err != nil {
			t.Fatal(err)
		}
	}
	each := time.Since(began) / signatures
	slowdown := max(1, float64(each)/float64(time.Millisecond))
	t.Logf("a signature takes %v, so the devices wait %.1f times as long", each, slowdown)
	return slowdown
}

// watch returns a check that the nodes have kept their leases since, and these members their connections.
func (c *crowd) watch(t *testing.T, members []*crowdMember) (check func()) {
	count := func() (leases, connections, elections int) {
		for _, n := range c.Nodes {
			leases += strings.Count(n.wholeLog(t), "lease lost")
			elections += strings.Count(n.wholeLog(t), `"msg":"leading"`)
		}
		for _, m := range members {
			connections += int(m.losses.Load())
		}
		return leases, connections, elections
	}
	leases, connections, elections := count()
	return func() {
		t.Helper()
		l, c, e := count()
		t.Logf("%d leases and %d of %d connections were lost; %d elections", l-leases, c-connections, len(members), e-elections)
		if l > leases || c-connections > len(members)/200 {
			t.Fail()
		}
	}
}

func (c *crowd) loseFollower(t *testing.T) {
	victim := c.Follower(t)
	var others []*crowdMember
	for _, m := range c.members {
		if at := m.at.Load(); at != nil && *at != victim.Name {
			others = append(others, m)
		}
	}
	defer c.watch(t, others)()
	victim.Kill(t)
	c.Wait(time.Second) // its clients notice
	c.awaitAll(t, recoveryWait)
}

func (c *crowd) restartAll(t *testing.T) {
	for _, n := range c.Nodes {
		if n.Running() {
			n.Kill(t)
		}
	}
	for _, n := range c.Nodes {
		n.Start(t)
		c.limitCPU(t, n)
	}
	defer c.watch(t, nil)()
	c.awaitShedding(t)
	c.awaitAll(t, recoveryWait)
}

func (c *crowd) awaitShedding(t *testing.T) {
	t.Helper()
	c.Await(t, "health to report the overload", c.scaled(30*time.Second), func(ctx context.Context) error {
		status, err := c.Nodes[0].Admin().ClusterStatus(ctx)
		if err == nil && !strings.Contains(fmt.Sprint(status.Problems), "shedding load") {
			err = fmt.Errorf("the problems are %q", status.Problems)
		}
		return err
	})
}

// flood sends messages, stored messages and HTTP calls from hundreds of connections.
func (c *crowd) flood(t *testing.T) {
	const senders = 1200
	defer c.watch(t, c.members[senders:])()
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
	defer cancel()
	var all sync.WaitGroup
	text := strings.Repeat("x", 100)
	for i, m := range c.members[:senders] {
		to := c.members[(i+2)|1].id
		all.Go(func() {
			for clock.Sleep(ctx, 100*time.Millisecond) { // any outcome will do
				switch {
				case m.sdk == nil:
					_, _ = c.Nodes[i%len(c.Nodes)].Admin().Send(ctx, admin.SendRequest{To: to, Payload: &text})
				case i%8 < 4:
					_, _ = m.sdk.Send(ctx, to, []byte(text), client.Keep())
				default:
					for range 30 {
						_, _ = m.sdk.Send(ctx, to, []byte(text), client.WithAck(wire.AckNone))
					}
				}
			}
		})
	}
	c.awaitShedding(t)
	all.Wait()
	c.Await(t, "a healthy cluster", time.Minute, func(ctx context.Context) error {
		status, err := c.Nodes[0].Admin().ClusterStatus(ctx)
		if err == nil && status.Health != admin.HealthOK {
			err = fmt.Errorf("the problems are %q", status.Problems)
		}
		return err
	})
	c.awaitAll(t, recoveryWait)
}

// BenchmarkLoginsUnderOverload measures the best rate of TLS logins at a node with a CPU limit, and then the
// rate while ten times as many are offered. Run it with -benchtime 1x.
func BenchmarkLoginsUnderOverload(b *testing.B) {
	const warmUp, measured = 4 * time.Second, 10 * time.Second
	c := startCrowd(b, 1, 1, true)
	c.limitCPU(b, c.Nodes[0])
	var ids, logins atomic.Int64
	logIn := func() {
		if conn, _ := c.logInDevice(c.Nodes[0], deviceHello(fmt.Sprint("device", ids.Add(1)), 0)); conn != nil {
			logins.Add(1)
			_ = conn.Close()
		}
	}
	rateWith := func(workers int, step func()) float64 {
		ctx, stop := context.WithCancel(b.Context())
		defer c.devices.Wait()
		defer stop()
		for range workers {
			c.devices.Go(func() {
				for ctx.Err() == nil {
					step()
				}
			})
		}
		c.Wait(warmUp)
		logins.Store(0)
		c.Wait(measured)
		return float64(logins.Load()) / measured.Seconds()
	}
	best := rateWith(32, logIn)
	next := time.Now()
	overloaded := rateWith(1, func() {
		next = next.Add(time.Duration(float64(time.Second) / (10 * best)))
		c.Wait(time.Until(next))
		c.devices.Go(logIn)
	})
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(best, "best-logins/s")
	b.ReportMetric(overloaded, "overloaded-logins/s")
}
