package replaytest

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/test/kit/livecheck"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/seed"
)

// BenchmarkReturn breaks the lines of 10,000 clients in 100 rooms, and measures the time until each has logged in again
// and got a message of its room. It also reports the heap of an idle client and its session. Nodes and clients share one
// process, on a network in memory.
//
//	go test -run '^$' -bench Return -benchtime 3x ./node/internal/test/e2e/replaytest
func BenchmarkReturn(b *testing.B) {
	const clients, rooms = 10_000, 100
	for _, resume := range []bool{false, true} {
		b.Run(fmt.Sprint("resume=", resume), func(b *testing.B) {
			r := inMemory(b)
			ann, line := r.app(r.config("ann", 0, false)), &livecheck.Line{Dial: r.DialContext}
			var connected, served sync.WaitGroup
			round := func(connect func()) {
				connected.Add(clients)
				served.Add(clients)
				connect()
				connected.Wait()
				for i := range rooms {
					_, err := ann.SendToAsync(client.ToGroup(fmt.Sprint(i)), nil, wire.AckOwner, time.Minute, func(client.Result) {})
					r.Must(err)
				}
				served.Wait()
			}
			before := heap()
			round(func() {
				var logins errgroup.Group
				logins.SetLimit(256)
				for i := range clients {
					cfg := r.config(fmt.Sprint("m", i), i%3, resume, fmt.Sprint(i%rooms))
					cfg.DialContext, cfg.LoginTimeout = line.DialContext, time.Minute
					cfg.OnMessage = func(client.Message) { served.Done() }
					cfg.OnState = func(s client.State) {
						if s.Kind == client.Connected {
							connected.Done()
						}
					}
					logins.Go(func() error {
						c, err := client.Dial(r.Ctx, cfg)
						if err == nil {
							r.closeLater(c)
						}
						return err
					})
				}
				r.Must(logins.Wait())
			})
			idle := float64(heap()-before) / clients
			for b.Loop() {
				round(func() {
					line.Cut()
					line.Restore()
				})
			}
			b.ReportMetric(idle, "B/client")
		})
	}
}

// BenchmarkReplayMemory lets clients miss the same 2 MB, and return to one node without reading. It reports what that
// node counts towards --resume-memory, and how much the heap of the process has grown for each client. The latter
// includes the sessions, their queues and the buffers of the network.
//
//	go test -run '^$' -bench ReplayMemory -benchtime 1x ./node/internal/test/e2e/replaytest
func BenchmarkReplayMemory(b *testing.B) {
	const messages, size = 40, 50_000
	for _, clients := range []int{100, 1000} {
		b.Run(fmt.Sprint("clients=", clients), func(b *testing.B) {
			for b.Loop() {
				r := inMemory(b)
				tickets := r.miss(clients, messages, size)
				before, next := heap(), r.Nodes[2]
				var back []*testcluster.Raw
				for i, ticket := range tickets {
					back = append(back, r.rawReturn(i, 2, 2, wire.Frame{Ticket: ticket}))
				}
				for _, c := range back {
					if c.Want(wire.TypeResume).Gap != 0 {
						b.Fatal("a client is told of a gap")
					}
				}
				time.Sleep(time.Second) // the metric is set twice per second
				b.ReportMetric(r.metric(next, "replay_bytes")/(1<<20), "replay-MiB")
				b.ReportMetric(float64(heap()-before)/float64(clients)/1024, "heap-KiB/client")
			}
		})
	}
}

// BenchmarkReplayToSlots reports how often a replayed message crosses the connection of a holder with 1,000 slots.
//
//	go test -run '^$' -bench ReplayToSlots -benchtime 1x ./node/internal/test/e2e/replaytest
func BenchmarkReplayToSlots(b *testing.B) {
	for b.Loop() {
		b.ReportMetric(float64(inMemory(b).replayToSlots(1000, 10)), "copies")
	}
}

// inMemory starts three nodes in real time, on a network in memory.
func inMemory(b *testing.B) *rig {
	r := &rig{Cluster: testcluster.New(b)}
	r.Net = simnet.New(0, 0, rand.New(rand.NewPCG(seed.Of(b), 1)))
	r.Start(3, testcluster.KeepLease)
	return r
}

func heap() int64 {
	runtime.GC()
	runtime.GC() // the second empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
