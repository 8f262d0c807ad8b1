package hold_test

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/local"
)

var echo = hold.Handler{Message: func(m client.Message) { m.Reply(m.Payload) }}

func declareRooms(t testing.TB, at hold.Instance) {
	t.Helper()
	open := func(context.Context, *hold.Held) (hold.Handler, error) { return echo, nil }
	if err := at.Declare(t.Context(), hold.Kind{Pattern: "room-*", Open: open, Limit: 1 << 20}); err != nil {
		t.Fatal(err)
	}
}

func call(t testing.TB, from *node.Node, id string) {
	t.Helper()
	if _, err := from.Request(t.Context(), client.ToClient(id), []byte("hello"), client.WithTimeout(time.Minute)); err != nil {
		t.Fatal(err)
	}
}

// memory returns the bytes of the live heap and the stacks.
func memory() float64 {
	runtime.GC()
	runtime.GC() // empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc + m.StackInuse)
}

// BenchmarkIdleID measures what program and node together keep for an id that has answered one call.
func BenchmarkIdleID(b *testing.B) {
	for _, holder := range []string{"node", "guest"} {
		b.Run("at="+holder, func(b *testing.B) {
			n := local.Start(b)
			if holder == "node" {
				declareRooms(b, n)
			}
			if holder == "guest" {
				declareRooms(b, local.Join(b, n))
			}
			call(b, n, "room-first")
			bytes, goroutines := memory(), runtime.NumGoroutine()
			for i := range b.N {
				call(b, n, fmt.Sprint("room-", i))
			}
			b.ReportMetric((memory()-bytes)/1024/float64(b.N), "KiB/id")
			b.ReportMetric(float64(runtime.NumGoroutine()-goroutines)/float64(b.N), "goroutines/id")
		})
	}
}

// BenchmarkFirstCall compares a call that starts its id with a hold plus a request, in turns on three nodes.
func BenchmarkFirstCall(b *testing.B) {
	nodes := testcluster.Start(b, 3).Nodes
	for _, n := range nodes {
		declareRooms(b, n)
	}
	var onDemand, byHand time.Duration
	for i := 0; b.Loop(); i++ {
		caller, holder := nodes[i%3], nodes[i/3%3]
		began := time.Now()
		call(b, caller, fmt.Sprint("room-", i))
		onDemand += time.Since(began)

		began = time.Now()
		if _, err := holder.HoldIfFree(b.Context(), fmt.Sprint("held-", i), echo); err != nil {
			b.Fatal(err)
		}
		call(b, caller, fmt.Sprint("held-", i))
		byHand += time.Since(began)
	}
	b.ReportMetric(float64(onDemand.Microseconds())/float64(b.N), "µs/first-call")
	b.ReportMetric(float64(onDemand)/float64(byHand), "×hold+request")
}
