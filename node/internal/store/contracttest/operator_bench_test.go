package contracttest

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
)

var benchmarkIDs = flag.Int("ids", 1_000_000, "the ids in the larger store of BenchmarkOperator")

func benchmarkEachStore(b *testing.B, run func(*testing.B, testStore)) {
	tier.Long(b, "fills both stores")
	b.Run("embedded", func(b *testing.B) {
		g := openGroup(b, b.TempDir())
		defer g.Close()
		appendOps(b, g, store.Op{Kind: store.Upgrade})
		run(b, g)
	})
	b.Run("postgres", func(b *testing.B) { run(b, openPostgres(b, pgrig.Start(b).URL("imroute"))) })
}

func orderQueue(i int) *jobQueue {
	return &jobQueue{id: wire.ClientID{ID: fmt.Sprintf("order-%07d", i)}, counter: uint64(i) << 32}
}

// addOrders gives each id a state and a waiting job. Each tenth one also has a schedule, and the job of each hundredth one is failing.
func addOrders(b *testing.B, s testStore, from, to int) {
	const atOnce = 200
	for first := from; first < to; first += atOnce {
		var jobs, others []store.Op
		for i := first; i < min(first+atOnce, to); i++ {
			q := orderQueue(i)
			jobs = append(jobs, q.job(`{"Charge":{"Amount":1200}}`))
			others = append(others, store.Replacement{Value: make([]byte, 200), Next: 1}.Op(q.id))
			if i%10 == 0 {
				others = append(others, q.alarm(store.Schedule, `{"Remind":{}}`, 1))
			}
		}
		for n, a := range appendOps(b, s, jobs...) {
			if id := orderQueue(first + n).id; (first+n)%100 == 0 {
				name := store.JobName{At: a.At, With: store.Address{Name: id.ID}}
				failing := store.Reservation{Failures: []store.Failed{{At: a.At, Name: name, Attempts: 2, Error: "no"}}}
				others = append(others, failing.Op(id))
			}
		}
		appendOps(b, s, others...)
	}
}

// BenchmarkOperator reads the totals, and a page of 100 from each list, beside few ids and beside many. Both should take about as long.
//
//	go test -tags long ./node/internal/store/contracttest -run '^$' -bench Operator -timeout 2h
func BenchmarkOperator(b *testing.B) {
	benchmarkEachStore(b, func(b *testing.B, s testStore) {
		countAll(b, s, "order-")
		filled := 0
		for _, ids := range []int{10_000, *benchmarkIDs} {
			addOrders(b, s, filled, ids)
			filled = ids
			b.Run(fmt.Sprint(ids, " ids"), func(b *testing.B) { benchmarkLists(b, s, ids) })
		}
		b.Run("count of a new kind", func(b *testing.B) {
			for b.Loop() {
				countAll(b, s)
				if k, _ := countAll(b, s, "order-").Of("order-"); int(k.States) != filled {
					b.Fatalf("the totals are %+v", k)
				}
			}
		})
	})
}

func benchmarkLists(b *testing.B, s testStore, ids int) {
	const most = 100
	ask, page := askingOf(b, s), store.Paging{Most: most}
	kind := store.IDs{ID: wire.ClientID{ID: "order-"}, IsPrefix: true}
	lastIDs := store.IDs{ID: wire.ClientID{ID: orderQueue(ids - 1).id.ID[:len("order-0000")]}, IsPrefix: true}
	jobs := func(of store.IDs, parts ...store.JobPart) func() int {
		return func() int {
			found, _, _ := store.ListJobs(ask, store.JobSelection{IDs: of, Parts: parts, WithMessages: true}, page)
			return len(found)
		}
	}
	for _, read := range []struct {
		name  string
		least int
		rows  func() int
	}{
		{"totals", ids, func() int {
			totals, _ := store.ReadTotals(ask)
			waiting, _ := totals.Kinds[1].Waiting()
			return int(min(waiting, totals.Kinds[1].States))
		}},
		{"states", most, func() int {
			found, _, _ := store.ListStates(ask, lastIDs, page)
			return len(found)
		}},
		{"schedules", most, func() int {
			found, _, _ := store.ListSchedules(ask, store.ScheduleSelection{IDs: lastIDs}, page)
			return len(found)
		}},
		{"waiting jobs", most - 1, jobs(lastIDs, store.OtherJobs)},
		{"failing jobs", most, jobs(kind, store.FailingJobs)},
		{"jobs of one id", 1, jobs(store.IDs{ID: orderQueue(ids - 1).id}, allParts...)},
	} {
		b.Run(read.name, func(b *testing.B) {
			for b.Loop() {
				if rows := read.rows(); rows < read.least {
					b.Fatalf("%d rows, want at least %d", rows, read.least)
				}
			}
		})
	}
}

// BenchmarkTotalsOfJobs shows what the totals add to a job, which is stored in one batch and finished in the next.
func BenchmarkTotalsOfJobs(b *testing.B) {
	for _, kinds := range []int{0, 5, 1000} { // 0: the store has no totals
		b.Run(fmt.Sprint(kinds, " kinds"), func(b *testing.B) {
			benchmarkEachStore(b, func(b *testing.B, s testStore) {
				prefixes := []string{"order-"}
				for len(prefixes) < kinds {
					prefixes = append(prefixes, fmt.Sprintf("kind-%d-", len(prefixes)))
				}
				if kinds > 0 {
					countAll(b, s, prefixes...)
				}
				queues := make([]*jobQueue, 100)
				for i := range queues {
					queues[i] = orderQueue(i)
				}
				for _, batch := range []int{1, len(queues)} {
					b.Run(fmt.Sprint("batch of ", batch), func(b *testing.B) { benchmarkJobs(b, s, queues[:batch]) })
				}
			})
		})
	}
}

func benchmarkJobs(b *testing.B, s testStore, queues []*jobQueue) {
	ops := make([]store.Op, len(queues))
	for b.Loop() {
		for i, q := range queues {
			ops[i] = q.job("{}")
		}
		for i, a := range appendOps(b, s, slices.Clone(ops)...) {
			if a.Code != wire.Stored {
				b.Fatalf("a job is answered %v", a.Code)
			}
			ops[i] = store.FinishOp(queues[i].id, store.Finished{At: a.At, With: to(queues[i].id.ID)})
		}
		appendOps(b, s, slices.Clone(ops)...)
	}
	b.ReportMetric(float64(b.Elapsed()/time.Microsecond)/float64(b.N*len(queues)), "µs/job")
}
