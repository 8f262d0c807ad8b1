//go:build unix

package proxiestest

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/cluster"
	"imroute/node/internal/test/kit/proxytest"
	"imroute/node/internal/test/kit/testcluster"
)

// outcomes counts the results of messages.
type outcomes struct {
	mu     sync.Mutex
	byCode map[wire.Code]int
	open   sync.WaitGroup
	ended  atomic.Int64
}

// mostOpen bounds the messages without a result, so that a starved machine can catch up.
const mostOpen = 1000

func (o *outcomes) add(r client.Result) {
	defer o.open.Done()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.byCode[r.Code]++
	o.ended.Add(1)
}

// sendSteadily sends 1,000 messages per second until stop is closed.
func sendSteadily(t *testing.T, from *testcluster.User, to []string, sent *atomic.Int64, stop <-chan struct{}) map[wire.Code]int {
	o := outcomes{byCode: map[wire.Code]int{}}
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	last := time.Now()
	for {
		select {
		case <-stop:
			o.open.Wait()
			return o.byCode
		case <-tick.C:
		}
		for due := time.Since(last) / time.Millisecond; due > 0; due-- {
			last = last.Add(time.Millisecond)
			if sent.Load()-o.ended.Load() >= mostOpen {
				continue
			}
			o.open.Add(1)
			if _, err := from.SendAsync(to[int(sent.Add(1))%len(to)], []byte("ring"), wire.AckOwner, time.Minute, o.add); err != nil {
				t.Error(err)
				o.open.Done()
				return nil
			}
		}
	}
}

// TestRollingRestartBehindProxy: clients of both SDKs know only the proxy. Every node restarts under
// load, and no message is answered offline.
func TestRollingRestartBehindProxy(t *testing.T) {
	proxytest.Need(t, "node")
	for _, proxy := range proxytest.Names {
		for mode, advertise := range map[string]func(string) string{
			"same":  func(front string) string { return front },
			"inner": func(string) string { return proxytest.Silent(t).Addr().String() },
		} {
			t.Run(proxy+"/"+mode, func(t *testing.T) {
				p := behind(t, proxy, recipeOf(t, proxy), advertise)
				var recipients []string
				for i := range 6 {
					recipients = append(recipients, fmt.Sprint("ann/tab", i))
				}
				p.proxy.OpenPages(t, p.loginToken("ann"), recipients)
				for i := range 6 {
					recipients = append(recipients, fmt.Sprint("bot", i))
					p.connect(fmt.Sprint("bot", i), func(client.Message) {})
				}
				sender := p.connect("sender", nil)
				var results map[wire.Code]int
				var sent atomic.Int64
				var load sync.WaitGroup
				stop, began := make(chan struct{}), time.Now()
				load.Go(func() { results = sendSteadily(t, sender, recipients, &sent, stop) })
				finish := sync.OnceFunc(func() {
					close(stop)
					load.Wait()
				})
				defer finish()

				for i := range p.nodes {
					p.restart(i)
					target := sent.Load() + 2000 // in this time, the proxy's health checks find the node
					p.Until("more messages", func() error {
						if n := sent.Load(); n < target && !t.Failed() {
							return fmt.Errorf("%d are sent", n)
						}
						return nil
					})
				}
				finish()
				t.Logf("%d messages in %v: %v", sent.Load(), time.Since(began).Round(time.Millisecond), results)
				// A message that is in flight while its recipient moves may be answered unknown.
				if results[wire.Offline] > 0 || results[wire.Delivered] < int(sent.Load())*9/10 {
					t.Errorf("of %d messages: %v", sent.Load(), results)
				}
			})
		}
	}
}

// restart stops a node as SIGTERM does, and starts it again.
func (p *proxied) restart(i int) {
	n := p.nodes[i]
	p.stepDown(n)
	p.Stop(n)
	p.nodes[i] = p.StartNode(p.cfgs[i])
	p.Until("a healthy cluster", func() error {
		s, err := p.nodes[i].Parts().ClusterStatus(p.Ctx)
		if s.MayFail == 0 {
			return fmt.Errorf("%q, %v", s.Problems, err)
		}
		return nil
	})
}

// stepDown is Node.StepDown with timings for a busy machine, where clients may need longer to move
// than a node gives them.
func (p *proxied) stepDown(n *node.Node) {
	const shortestTimeout = 3 * time.Second // within StepDown
	clients := patientClients{n.Parts().Member.Clients}
	leaving := clients.All()
	n.Parts().Member.Draining() // its lock orders the change after the member's earlier reads
	n.Parts().Member.Clients = clients
	began := time.Now()
	n.StepDown(p.Ctx)
	if time.Since(began) < shortestTimeout {
		return // StepDown has not given up, so stopping the node now must be safe
	}
	p.Until("the clients have moved", func() error {
		for _, c := range leaving {
			id := c.(patientClient).Client()
			if route, found := n.Parts().Table.Lookup(id); found && route.Node == n.ID() {
				return fmt.Errorf("%v is still at %s", id, n.Name())
			}
		}
		return nil
	})
}

// patientClients may take as long as a test waits to follow a GOAWAY.
type patientClients struct{ cluster.Clients }

func (c patientClients) All() []cluster.Client {
	all := c.Clients.All()
	for i, one := range all {
		all[i] = patientClient{one}
	}
	return all
}

type patientClient struct{ drainedClient }

// drainedClient keeps the embedded field from hiding the method Client.
type drainedClient = cluster.Client

func (c patientClient) Goaway(code wire.Code, _ time.Duration) {
	c.drainedClient.Goaway(code, patience)
}
