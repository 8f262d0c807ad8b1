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
	"imroute/node/internal/testkit/livecheck"
	"imroute/testdata/seed"
	"imroute/testdata/simnet"
	"imroute/testdata/testcluster"
)

// BenchmarkReturn breaks the lines of 10,000 clients in 100 rooms, and measures the time until each has logged in again
// and got a message of its room. It also reports the heap of an idle client and its session. Nodes and clients share one
// process, on a network in memory.
//
//	go test -run '^$' -bench Return -benchtime 3x ./node/internal/e2e/replaytest
func BenchmarkReturn(b *testing.B) {
	const clients, rooms = 10_000, 100
	for _, resume := range []bool{false, true} {
		b.Run(fmt.Sprint("resume=", resume), func(b *testing.B) {
			r := &rig{Cluster: testcluster.New(b)}
			r.Net = simnet.New(0, 0, rand.New(rand.NewPCG(seed.Of(b), 1)))
			r.Start(3, testcluster.KeepLease)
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

func heap() int64 {
	runtime.GC()
	runtime.GC() // the second empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
