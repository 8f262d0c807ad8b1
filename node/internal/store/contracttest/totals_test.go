package contracttest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/testdata/kit/seed"
)

// countAll gives the totals some prefixes, and takes the census.
func countAll(t testing.TB, s testStore, prefixes ...string) *store.Totals {
	t.Helper()
	for {
		op, ok, _ := store.NextCount(askingOf(t, s), prefixes)
		if !ok {
			break
		}
		appendOps(t, s, op)
	}
	if totals, _ := store.ReadTotals(askingOf(t, s)); totals.NeedsCensus() {
		appendOps(t, s, takeCensus(t, s).Op())
	}
	totals, _ := store.ReadTotals(askingOf(t, s))
	return totals
}

func takeCensus(t testing.TB, s testStore) store.Census {
	t.Helper()
	census, err := s.TakeCensus(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return census
}

// allPages reads a list to its end.
func allPages[T any](t *testing.T, most int, list func(store.Paging) ([]T, []byte, error)) (all []T) {
	t.Helper()
	for p := (store.Paging{Most: most}); ; {
		page, next, err := list(p)
		if err != nil || len(page) > most {
			t.Fatalf("a page has %d of at most %d: %v", len(page), most, err)
		}
		if all, p.From = append(all, page...), next; next == nil {
			return all
		}
	}
}

func jobsOf(t *testing.T, ask store.Asking, of store.JobSelection) []store.ListedJob {
	t.Helper()
	return allPages(t, 70, func(p store.Paging) ([]store.ListedJob, []byte, error) { return store.ListJobs(ask, of, p) })
}

func setAsideOf(t *testing.T, ask store.Asking, id wire.ClientID) []store.ListedJob {
	t.Helper()
	return jobsOf(t, ask, store.JobSelection{ID: id, Parts: []store.JobPart{store.SetAsideJobs}})
}

// modelID is what the model knows of an id.
type modelID struct {
	*jobQueue

	size      int
	named     bool
	waiting   []store.JobName
	setAside  []store.JobName
	failing   store.At // 0: none
	schedules map[string]bool
}

// shop makes random changes to many ids, and knows what they have.
type shop struct {
	*rand.Rand

	t   *testing.T
	s   testStore
	ids []*modelID
}

func newShop(t *testing.T, s testStore) *shop {
	m := &shop{Rand: rand.New(rand.NewPCG(seed.Of(t), 1)), t: t, s: s}
	for _, prefix := range []wire.ClientID{{ID: "order-"}, {ID: "order-mail-"}, {ID: "order-z"}, {ID: "user-"}, {Tenant: "acme", ID: "order-"}} {
		for i := range 4 {
			id := wire.ClientID{Tenant: prefix.Tenant, ID: fmt.Sprint(prefix.ID, i)}
			q := &jobQueue{t: t, s: s, id: id, counter: uint64(len(m.ids)) << 32}
			m.ids = append(m.ids, &modelID{jobQueue: q, schedules: map[string]bool{}})
		}
	}
	return m
}

func (m *shop) value() string {
	return strings.Repeat("x", []int{0, 1, 70, 5000, 5100, 9000}[m.IntN(6)])
}

// fill gives each id enough jobs that a count takes several steps.
func (m *shop) fill() {
	for _, id := range m.ids {
		var ops []store.Op
		for range 30 {
			ops = append(ops, id.keyed(fmt.Sprint("job ", id.counter)))
		}
		for _, a := range appendOps(m.t, m.s, ops...) {
			id.waiting = append(id.waiting, store.JobName{At: a.At, With: to(id.id.ID)})
		}
	}
}

func (m *shop) change(times int) {
	changes := []func(*modelID){m.changeState, m.changeJobs, m.changeJobs, m.changeSchedules}
	for range times {
		changes[m.IntN(len(changes))](m.ids[m.IntN(len(m.ids))])
	}
}

func (m *shop) changeState(id *modelID) {
	value := m.value()
	switch m.IntN(8) {
	case 0, 1, 2: // as release 0.10.0 does
		loadWith(m.t, m.s, id.id, store.LoadStateOp).saves(wire.OK, value, nil)
	case 3:
		loadState(m.t, m.s, id.id).saves(wire.OK, value, nil)
		id.named = true
	case 4:
		id.does(wire.OK, store.Replacement{Value: []byte(value), Next: m.Uint64()}.Op(id.id))
		id.named = true
	case 5:
		loadState(m.t, m.s, id.id)
		id.named = true
		return
	default:
		id.does(wire.OK, store.IDRowName{ID: id.id, Key: []byte("s")}.DropOp())
		value, id.named = "", false
	}
	id.size = len(value)
}

func (m *shop) changeJobs(id *modelID) {
	choice := m.IntN(8)
	switch {
	case choice == 0 || len(id.waiting) == 0:
		id.waiting = append(id.waiting, id.store(id.keyed(fmt.Sprint("job ", id.counter))))
		return
	case choice == 1:
		id.waiting = append(id.waiting, id.store(id.fromAnn(fmt.Sprint("chat ", id.counter))))
		return
	case choice == 2:
		job := id.waiting[0]
		id.reserve(store.Attempts{Failures: []store.Failed{{At: job.At, Name: job, Attempts: 2, Error: "no"}}})
		id.failing = job.At
		return
	case choice == 3 && len(id.setAside) > 0:
		id.does(wire.OK, id.failureOp(store.Retry, id.setAside[0]))
		id.waiting, id.setAside = append(id.waiting, id.setAside[0]), id.setAside[1:]
		return
	case choice == 4 && len(id.setAside) > 0:
		id.does(wire.OK, id.failureOp(store.Discard, id.setAside[0]))
		id.setAside = id.setAside[1:]
		return
	}
	i := []int{0, len(id.waiting) - 1}[m.IntN(2)]
	switch job := id.waiting[i]; choice {
	case 5:
		id.finish(job)
	case 6:
		id.does(wire.OK, job.Op(store.GiveUp, id.id))
	default:
		id.does(wire.OK, id.failureOp(store.SetAside, job))
		id.setAside = append(id.setAside, job)
	}
	if id.waiting[i].At == id.failing {
		id.failing = 0
	}
	id.waiting = slices.Delete(id.waiting, i, i+1)
}

func (m *shop) changeSchedules(id *modelID) {
	key := fmt.Sprint("key ", m.IntN(3))
	op := func(kind store.Kind) store.Op {
		o := id.alarm(kind, key, 1)
		o.Scheduling.Key, o.Scheduling.Due = key, 1+m.Int64N(1000)
		return o
	}
	switch id.schedules[key] = m.IntN(2) == 0; {
	case id.schedules[key]:
		id.does(wire.Stored, op(store.Schedule))
	case m.IntN(2) == 0:
		appendOps(m.t, m.s, op(store.Unschedule))
	default: // it becomes a job, and is removed as one
		due := op(store.Schedule)
		id.does(wire.Stored, due)
		due.Kind = store.Send
		id.store(due)
		id.does(wire.OK, op(store.Unschedule))
	}
}

// figures are those of a kind, from the model, from the totals or from the lists.
type figures struct{ states, bytes, waiting, failing, setAside, schedules int }

func (m *shop) figuresOf(prefix string, all []string) (f figures) {
	for _, id := range m.ids {
		longest := ""
		for _, p := range all {
			if id.id.Tenant == "" && strings.HasPrefix(id.id.ID, p) && len(p) > len(longest) {
				longest = p
			}
		}
		if longest != prefix {
			continue
		}
		if id.named && id.size > 0 {
			f.states, f.bytes = f.states+1, f.bytes+id.size
		}
		f.waiting, f.setAside, f.failing = f.waiting+len(id.waiting), f.setAside+len(id.setAside), f.failing+int(min(id.failing, 1))
		for _, pending := range id.schedules {
			if pending {
				f.schedules++
			}
		}
	}
	return f
}

func (m *shop) listed(prefix string, all []string) (f figures) {
	ask, ids := askingOf(m.t, m.s), store.IDs{ID: wire.ClientID{ID: prefix}, IsPrefix: true}
	for _, p := range all {
		if p != prefix && strings.HasPrefix(p, prefix) {
			ids.Except = append(ids.Except, p)
		}
	}
	for _, state := range allPages(m.t, 2, func(p store.Paging) ([]store.StateSize, []byte, error) { return store.ListStates(ask, ids, p) }) {
		f.states, f.bytes = f.states+1, f.bytes+state.Bytes
	}
	jobs := func(parts ...store.JobPart) int {
		return len(jobsOf(m.t, ask, store.JobSelection{IDs: ids, Parts: parts}))
	}
	f.waiting, f.failing, f.setAside = jobs(store.FailingJobs, store.OtherJobs), jobs(store.FailingJobs), jobs(store.SetAsideJobs)
	f.schedules = len(allPages(m.t, 2, func(p store.Paging) ([]store.ListedSchedule, []byte, error) {
		return store.ListSchedules(ask, store.ScheduleSelection{IDs: ids}, p)
	}))
	return f
}

func (m *shop) check(totals *store.Totals, prefixes []string, began time.Time) {
	m.t.Helper()
	for _, prefix := range append([]string{""}, prefixes...) {
		k, complete := totals.Of(prefix)
		waiting, since := k.Waiting()
		got, want := figures{int(k.States), int(k.StateBytes), int(waiting), int(k.Failing), int(k.SetAside), int(k.Schedules)}, m.figuresOf(prefix, prefixes)
		if got != want || !complete || waiting > 0 && (since.Before(began.Truncate(time.Second)) || since.After(time.Now())) {
			m.t.Fatalf("with %q, %q has the totals %+v since %v (complete: %t), want %+v", prefixes, prefix, got, since, complete, want)
		}
		if prefix != "" && m.listed(prefix, prefixes) != want {
			m.t.Fatalf("with %q, the lists of %q have %+v, want %+v", prefixes, prefix, m.listed(prefix, prefixes), want)
		}
	}
	unnamed, large := 0, 0
	for _, id := range m.ids {
		if id.size > 0 && !id.named {
			unnamed++
		} else if id.size >= 5050 {
			large++
		}
	}
	found, _ := store.ListLargeStates(askingOf(m.t, m.s), 5050, len(m.ids))
	if int(totals.Unnamed) != unnamed || len(found) != large || len(totals.Kinds) != 1+len(prefixes) {
		m.t.Fatalf("%d states have no name, want %d; %v are large, want %d; %d prefixes", totals.Unnamed, unnamed, found, large, len(totals.Kinds))
	}
}

// TestTotals changes ids between each read of the writer and its op, while kinds come and go.
func TestTotals(t *testing.T) {
	inEachStore(t, func(t *testing.T, s testStore) {
		appendOps(t, s, store.Op{Kind: store.Upgrade})
		m, began := newShop(t, s), time.Now()
		m.fill()
		m.change(100)
		for round, prefixes := range [][]string{
			{"order-mail-"}, {"order-", "order-mail-"}, {"order-"}, {"order-", "order-m", "order-mail-", "user-"}, {"order-mail-", "user-"},
		} {
			for {
				op, ok, _ := store.NextCount(askingOf(t, s), prefixes)
				if m.change(12); !ok {
					break
				}
				appendOps(t, s, op, op)
			}
			if round == 0 {
				census := takeCensus(t, s)
				m.change(40)
				appendOps(t, s, census.Op(), census.Op())
			}
			m.check(countAll(t, s, prefixes...), prefixes, began)
		}
	})
}

// TestCountIncludesNewRows: the writer cannot name the rows that come between its read and its op.
func TestCountIncludesNewRows(t *testing.T) {
	inEachStore(t, func(t *testing.T, s testStore) {
		appendOps(t, s, store.Op{Kind: store.Upgrade})
		countAll(t, s)
		q, prefixes := &jobQueue{t: t, s: s, id: wire.ClientID{ID: "order-1"}}, []string{"order-"}
		begin, _, _ := store.NextCount(q.ask, prefixes)
		q.does(wire.OK, begin)
		step, _, _ := store.NextCount(q.ask, prefixes)
		h := loadState(t, s, q.id)
		h.saves(wire.OK, "new", nil)
		h.saves(wire.OK, "newer", nil)
		job := q.store(q.job("pack"))
		q.does(wire.OK, step)

		totals, _ := store.ReadTotals(q.ask)
		k, complete := totals.Of("order-")
		waiting, since := k.Waiting()
		q.want("the totals", fmt.Sprint(complete, k.States, k.StateBytes, waiting, time.Since(since) < time.Minute), "true 1 5 1 true")
		q.finish(job)
		q.want("after the job", countAll(t, s, prefixes...).Kinds, "[{ 0 0 [] 0 0 0} {order- 1 5 [] 0 0 0}]")
	})
}
