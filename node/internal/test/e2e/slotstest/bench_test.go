package slotstest

import (
	"fmt"
	"runtime"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/test/kit/testcluster"
)

func memory() float64 {
	for range 3 { // the later ones empty the pools
		runtime.GC()
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc + m.StackInuse)
}

// BenchmarkIdleSlot holds b.N ids over one connection, at most 100,000. It reports the time of a login, and what
// the node keeps for an id. That includes the id's route and its entries in Raft's cache.
func BenchmarkIdleSlot(b *testing.B) {
	const unanswered = 5000
	n := testcluster.Start(b, 1).Nodes[0]
	h := connect(b, n, login(0, "server"))
	bytes, goroutines := memory(), runtime.NumGoroutine()
	b.ResetTimer()
	for i := range b.N + unanswered {
		if i < b.N {
			h.send(login(uint32(i+1), fmt.Sprint("user-", i)))
		}
		if i >= unanswered {
			if f := h.next(); f.Type != wire.TypeWelcome {
				b.Fatalf("%v %v: %s", f.Type, f.Code, f.Text)
			}
		}
	}
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "logins/s")
	b.ReportMetric((memory()-bytes)/1024/float64(b.N), "KiB/slot")
	b.ReportMetric(float64(runtime.NumGoroutine()-goroutines)/float64(b.N), "goroutines/slot")
}
