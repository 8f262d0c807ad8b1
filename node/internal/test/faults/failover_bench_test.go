package faults

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/ports"
)

// BenchmarkFailover reports the longest time from a call to its success, repeats included, while one of three
// processes with default timings fails. Each iteration is one failure. With -short, "large" has 2 % of its size.
//
//	go test -run '^$' -bench Failover -benchtime 3x ./node/internal/test/faults
func BenchmarkFailover(b *testing.B) {
	b.Run("empty", func(b *testing.B) {
		c := startDirect(b, 1)
		benchmarkRestarts(b, c)
		b.Run("silent-both", func(b *testing.B) {
			waits := &longestWaits{}
			for b.Loop() {
				victim := c.withRoles(b, true, true)
				waits.measure(b, bystanderCalls(c, c.Others(victim)[0]), func() { victim.Pause(b) })
				victim.Resume(b)
			}
			waits.report(b)
		})
	})
	b.Run("large", func(b *testing.B) {
		const holders = 6 // the limit of open files also bounds the ids of a node
		messages, routes := 1_000_000, 100_000
		if testing.Short() {
			messages, routes = messages/50, routes/50
		}
		c := startDirect(b, messages)
		for i := range holders {
			holdRoutes(b, c, fmt.Sprint("holder", i), routes/holders+1)
		}
		benchmarkRestarts(b, c)
	})
}

// restartPause is RestartSec of the printed systemd unit.
const restartPause = 100 * time.Millisecond

func benchmarkRestarts(b *testing.B, c *Cluster) {
	for _, role := range []struct {
		name          string
		leads, writes bool
	}{{"follower", false, false}, {"leader", true, false}, {"writer", false, true}, {"both", true, true}} {
		b.Run("restart-"+role.name, func(b *testing.B) {
			waits := &longestWaits{}
			for b.Loop() {
				victim := c.withRoles(b, role.leads, role.writes)
				other := c.Others(victim)[0]
				vera, alice := dialDefault(b, "vera", victim), dialDefault(b, "alice", other)
				calls := bystanderCalls(c, other)
				calls["from-victim"] = sendCall(vera, "alice", client.WithAck(wire.AckClient))
				calls["to-victim"] = sendCall(alice, "vera", client.WithAck(wire.AckClient))
				calls["store"] = sendCall(alice, "absent", client.Keep())
				waits.measure(b, calls, func() {
					victim.Kill(b)
					c.Wait(restartPause)
					victim.Start(b)
				})
				closeNow(vera)
				closeNow(alice)
			}
			waits.report(b)
		})
	}
}

// startDirect starts nodes that bypass the proxy, and stores messages.
func startDirect(b *testing.B, messages int) *Cluster {
	c := Start(b, Options{Timings: DefaultTimings(), MQTT: true, prepare: func(c *Cluster, _ testing.TB) {
		for _, n := range c.Nodes {
			n.args = []string{"--advertise-mesh", n.mesh, "--journal="}
		}
	}})
	senders := make([]*client.Client, min(messages, 100))
	for i := range senders {
		senders[i] = dialDefault(b, fmt.Sprint("sender", i), c.Nodes[i%len(c.Nodes)])
		defer closeNow(senders[i])
	}
	concurrently(b, messages, func(i int) error {
		return sendCall(senders[i%len(senders)], fmt.Sprint("user", i%1000), client.Keep())(b.Context())
	})
	return c
}

// holdRoutes fills the table through a non-voter in this process, which needs no file for each id.
func holdRoutes(b *testing.B, c *Cluster, name string, routes int) {
	holder, err := node.New(node.Config{
		Name: name, Data: b.TempDir(), Dev: true, NonVoter: true, Join: []string{c.Nodes[0].mesh}, Token: c.Token(b, c.Nodes[0]),
		Mesh: node.Bind{Bind: ports.Free(b)}, Admin: node.Bind{Bind: ports.Free(b)}, Idle: time.Hour,
		ClientTCP: node.Bind{Bind: ports.Free(b)}, ClientWS: node.Bind{Bind: ports.Free(b)},
	}, nil)
	if err == nil {
		err = holder.Open(b.Context())
	}
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = holder.Close(context.Background()) }) // the figures are taken by then
	concurrently(b, routes, func(i int) error {
		_, err := holder.Hold(b.Context(), fmt.Sprint(name, "-", i), hold.Handler{})
		return err
	})
}

// concurrently repeats f for each number below n until it succeeds.
func concurrently(b *testing.B, n int, f func(i int) error) {
	const workers = 4000
	var all sync.WaitGroup
	for first := range workers {
		all.Go(func() {
			for i := first; i < n && !b.Failed(); i += workers {
				if err := awaitErr(startWait, func(context.Context) error { return f(i) }); err != nil {
					b.Error(err)
				}
			}
		})
	}
	if all.Wait(); b.Failed() {
		b.FailNow()
	}
}

// withRoles waits until all nodes are back, and moves the leadership so that one has exactly these roles.
func (c *Cluster) withRoles(b *testing.B, leads, writes bool) *Node {
	for _, n := range c.Nodes {
		n.AwaitReady(b)
	}
	c.Wait(time.Second)
	victim := c.Writer(b)
	rest := c.Others(victim)
	leader := rest[0]
	if !writes {
		victim = rest[1]
	}
	if leads {
		leader = victim
	}
	c.lead(b, leader)
	return victim
}

// dialDefault logs in with the SDK's default back-off.
func dialDefault(b *testing.B, id string, at *Node) *client.Client {
	c, err := client.Dial(b.Context(), client.Config{Addrs: []string{at.ClientTCP}, Client: id, OnMessage: func(client.Message) {}})
	if err != nil {
		b.Fatal(err)
	}
	return c
}

type timedCall func(context.Context) error

func sendCall(from *client.Client, to string, how client.SendOption) timedCall {
	return func(ctx context.Context) error {
		_, err := from.Send(ctx, to, make([]byte, 128), how)
		return err
	}
}

// bystanderCalls need the leader or the writer, but no client of the node that fails.
func bystanderCalls(c *Cluster, at *Node) map[string]timedCall {
	var serial atomic.Int64
	run := wire.NewID()
	fresh := func() string { return fmt.Sprint(run, "-", serial.Add(1)) }
	return map[string]timedCall{
		"login": func(context.Context) error {
			visitor, err := c.TryDial(fresh(), recoverWait, at)
			if err == nil {
				closeNow(visitor)
			}
			return err
		},
		"connect": func(ctx context.Context) error {
			device := &thing{hello: packet.Connect{Version: packet.V311, ClientID: fresh(), CleanStart: true}}
			defer device.drop()
			_, err := device.connect(ctx, c, at)
			return err
		},
		"route-get": func(ctx context.Context) error {
			_, err := routeOf(ctx, at, "nobody")
			return err
		},
	}
}

// longestWaits has the worst time of each kind of call.
type longestWaits struct {
	mu     sync.Mutex
	byName map[string]time.Duration
}

// measure begins each call every 50 ms, from just before a fault until two seconds after it.
func (w *longestWaits) measure(b *testing.B, calls map[string]timedCall, fault func()) {
	const every = 50 * time.Millisecond
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() {
		for range 44 {
			for name, call := range calls {
				running.Go(func() { w.time(b, name, call) })
			}
			time.Sleep(every)
		}
	})
	time.Sleep(4 * every)
	fault()
}

func (w *longestWaits) time(b *testing.B, name string, call timedCall) {
	began := Now()
	if err := awaitErr(recoverWait, call); err != nil {
		b.Errorf("%s: %v", name, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byName == nil {
		w.byName = map[string]time.Duration{}
	}
	w.byName[name] = max(w.byName[name], Now()-began)
}

func (w *longestWaits) report(b *testing.B) {
	b.ReportMetric(0, "ns/op")
	for name, longest := range w.byName {
		b.ReportMetric(longest.Seconds(), name+"-s")
	}
}
