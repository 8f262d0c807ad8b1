package faults

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// population is a number of clients with default settings. Each counts its logins.
type population struct {
	clients []*client.Client
	logins  []atomic.Int32
}

func populate(b *testing.B, count int, at []*Node) *population {
	p := &population{logins: make([]atomic.Int32, count)}
	for i := range count {
		c, err := client.Dial(b.Context(), client.Config{
			Client: fmt.Sprint("u", i), Addrs: []string{at[i%len(at)].ClientTCP}, OnMessage: func(client.Message) {},
			OnState: func(s client.State) {
				if s.Kind == client.Connected {
					p.logins[i].Add(1)
				}
			},
		})
		if err != nil {
			b.Fatal(err)
		}
		p.clients = append(p.clients, c)
	}
	return p
}

func (p *population) close() {
	for _, c := range p.clients {
		closeNow(c)
	}
}

// talk lets each client send an acknowledged message twice per second, and store every fourth, until stop is called.
func (p *population) talk(b *testing.B) (stop func() (sent, failed int64)) {
	ctx, cancel := context.WithCancel(b.Context())
	var wg sync.WaitGroup
	var sent, failed atomic.Int64
	for i, c := range p.clients {
		random := rand.New(rand.NewPCG(uint64(i), 0))
		wg.Go(func() {
			for ctx.Err() == nil {
				option := client.WithAck(wire.AckClient)
				if random.IntN(4) == 0 {
					option = client.Keep()
				}
				sent.Add(1)
				if err := sendCall(c, fmt.Sprint("u", random.IntN(len(p.clients))), option)(b.Context()); err != nil {
					b.Log(err)
					failed.Add(1)
				}
				time.Sleep(time.Duration(random.Int64N(int64(time.Second))))
			}
		})
	}
	return func() (int64, int64) {
		cancel()
		wg.Wait()
		return sent.Load(), failed.Load()
	}
}

// BenchmarkScaleIn sends SIGTERM to all five voters of twelve processes with --leave-on-stop, while 240 clients talk.
// It reports when the last has exited.
//
//	go test -run '^$' -bench 'Scale(In|Out)' -benchtime 1x ./node/internal/test/faults
func BenchmarkScaleIn(b *testing.B) {
	for b.Loop() {
		c := Start(b, Options{Nodes: 12, Timings: DefaultTimings(), Args: []string{"--leave-on-stop"}})
		p := populate(b, 240, c.Nodes)
		var voters []*Node
		members, err := c.running(b).admin.Nodes(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		for _, m := range members {
			for _, n := range c.Nodes {
				if m.Voter && m.Name == n.Name {
					voters = append(voters, n)
				}
			}
		}
		stop := p.talk(b)
		c.Wait(5 * time.Second)
		began := Now()
		processes{b, c}.terminate(voters)
		b.ReportMetric((Now() - began).Seconds(), "s-to-exit")
		c.Wait(5 * time.Second)
		sent, failed := stop()
		b.ReportMetric(float64(sent), "sent")
		b.ReportMetric(float64(failed), "failed")
		p.close()
	}
}

// BenchmarkScaleOut adds three processes to three with --auto-rebalance and 1,200 clients. It reports when each is
// within a fifth of the mean, and the state 70 s later, when another rebalance could have begun.
func BenchmarkScaleOut(b *testing.B) {
	const clients = 1200
	for b.Loop() {
		c := Start(b, Options{Spare: 3, Timings: DefaultTimings(), Args: []string{"--auto-rebalance"}})
		p := populate(b, clients, c.Nodes[:3])
		deviation := func() (worst float64) {
			members, err := c.Nodes[0].admin.Nodes(b.Context())
			if err != nil {
				b.Fatal(err)
			}
			for _, m := range members {
				worst = max(worst, math.Abs(float64(m.Clients)*float64(len(c.Nodes))/clients-1))
			}
			return worst
		}
		began := Now()
		startAll(b, c.Nodes[3:], "--join", c.Nodes[0].Mesh(), "--token", c.Token(b, c.Nodes[0]))
		for deviation() > 0.2 && Now()-began < startWait {
			c.Wait(time.Second / 2)
		}
		b.ReportMetric((Now() - began).Seconds(), "s-to-share")
		c.Wait(70 * time.Second)
		twice := 0
		for i := range p.logins {
			if p.logins[i].Load() > 2 {
				twice++
			}
		}
		b.ReportMetric(100*deviation(), "%-from-mean")
		b.ReportMetric(float64(twice), "moved-twice")
		p.close()
	}
}
