package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/nostore"
	"imroute/node/internal/base/work"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// The writer opens the ids for which stored messages wait. It runs a kindWaker for each kind that has an
// instance. This file finds those kinds.

// wakers has the running kindWakers.
type wakers struct {
	mu     sync.Mutex
	byKind map[string]*kindWaker

	skipped chan struct{} // capacity 1: a test has skipped time

	recount  atomic.Bool  // an op may have changed the number of messages that are set aside
	setAside atomic.Int64 // that number, up to MaxCounted; 0 unless this node writes

	reserved atomic.Bool              // an op may have changed which messages are failing
	failing  atomic.Pointer[[]string] // describes them for the cluster's health; nil unless this node writes
}

// MaxCounted is the most messages that count as set aside. Counting reads an index entry for each.
const MaxCounted = 10_000

// changed follows each batch of the store.
func (ws *wakers) changed(ops []store.Op) {
	for i := range ops {
		switch ops[i].Kind {
		case store.SetAside, store.Retry, store.Discard, store.DropIDRow:
			ws.recount.Store(true)
			ws.reserved.Store(true)
		case store.ReserveJobs, store.Finish, store.Commit, store.Revisit, store.GiveUp:
			ws.reserved.Store(true)
		default:
		}
	}
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, w := range ws.byKind {
		work.Wake(w.changes)
	}
}

// CanWake returns why this node refuses a kind with Sync, or nil.
func (k *Coordinator) CanWake() *wire.Error {
	if nostore.Built {
		return nostore.ErrRefused
	}
	return nil
}

// keepWaking calls wakeKinds while this node writes.
func (k *Coordinator) keepWaking() {
	for {
		select {
		case <-time.After(clock.UntilTick(wakeTick)):
		case <-k.wakers.skipped:
		case <-k.ctx.Done():
			return
		}
		if c := k.elected(); c != nil {
			k.wakeKinds(c)
		}
	}
}

// wakeKinds returns when the term or the store's timeline has ended. What the kindWakers have in memory is then void.
func (k *Coordinator) wakeKinds(c store.Storage) {
	ctx, cancel := context.WithCancel(k.ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	events := k.cfg.Table.SubscribeTo(ondemand.IsInstance, raftfsm.MaxDevices, raftfsm.RouteSet)
	defer events.Close()
	kinds, hasQueues := k.announcedKinds(), k.hasQueues()
	term, timeline := k.driver.Election().Leadership().Term, c.Timeline()
	k.wakers.recount.Store(true)
	k.wakers.reserved.Store(true)
	defer k.wakers.setAside.Store(0)
	defer k.wakers.failing.Store(nil)
	tick := time.NewTicker(wakeTick)
	defer tick.Stop()
	for k.elected() == c && k.driver.Election().Leadership().Term == term && c.Timeline() == timeline && k.hasQueues() == hasQueues {
		for prefix := range kinds {
			if k.cfg.Starter.NewestInstance(prefix) == 0 {
				delete(kinds, prefix)
			} else if w := k.addWaker(c, prefix); w != nil {
				running.Go(func() { k.runWaker(ctx, w) })
			}
		}
		select {
		case e := <-events.C:
			if e.Kind == raftfsm.Resync {
				kinds = k.announcedKinds()
			} else if kind, ok := ondemand.KindOfInstance(e.Route.Client); ok {
				kinds[kind.Prefix] = true
			}
		case <-tick.C:
			k.countSetAside(ctx, c)
			k.findFailing(ctx, c)
		case <-ctx.Done():
			return
		}
	}
}

func (k *Coordinator) countSetAside(ctx context.Context, c store.Storage) {
	if !k.wakers.recount.Swap(false) {
		return
	}
	_, err := k.writer.lead(c)
	var entries []store.IndexEntry
	if err == nil {
		entries, err = store.ReadIndex(askingWriter(ctx, c), store.AllSetAside(), MaxCounted)
	}
	if err != nil { // an outage of the store, which others report
		k.wakers.recount.Store(true)
		return
	}
	k.wakers.setAside.Store(int64(len(entries)))
}

// namedAfter is the number of attempts from which health names a message.
const namedAfter = 10

// findFailing looks at the first page of the ids whose messages fail.
func (k *Coordinator) findFailing(ctx context.Context, c store.Storage) {
	if !k.hasQueues() || !k.wakers.reserved.Swap(false) {
		return
	}
	messages, _, err := store.ListFailing(askingWriter(ctx, c), store.AllFailing(), store.MaxPage)
	if err != nil { // an outage of the store, which others report
		k.wakers.reserved.Store(true)
		return
	}
	var blocked, failing []store.FailingMessage
	for _, m := range messages {
		if m.IsBlocked() {
			blocked = append(blocked, m)
		} else if m.Attempts >= namedAfter {
			failing = append(failing, m)
		}
	}
	const remedy = "`imctl failed list` shows them, and `imctl failed retry` or `imctl failed discard` decides"
	var problems []string
	if len(blocked) > 0 {
		problems = append(problems, fmt.Sprintf("ids wait for an operator, at least %d, because their process has died %d times "+
			"while it had their job. The first is the id %q. %s", len(blocked), store.MaxDeathsAlone, blocked[0].ID, remedy))
	}
	if len(failing) > 0 {
		problems = append(problems, fmt.Sprintf("ids have a job that keeps failing, and their later jobs wait: at least %d. The id %q has "+
			"had %d attempts: %s. %s", len(failing), failing[0].ID, failing[0].Attempts, cmp.Or(failing[0].LastError(), store.HolderEnded), remedy))
	}
	k.wakers.failing.Store(&problems)
}

// askingWriter returns a function that reads the copy of the node that writes.
func askingWriter(ctx context.Context, c store.Storage) store.Asking {
	return func(q store.Query) (store.Reply, error) { return c.Ask(ctx, q, c.Last()) }
}

// announcedKinds reads the whole routing table. A query by prefix would build an index of all names, which costs more.
func (k *Coordinator) announcedKinds() map[string]bool {
	kinds := map[string]bool{}
	note := func(r raftfsm.Route) bool {
		if kind, ok := ondemand.KindOfInstance(r.Client); ok {
			kinds[kind.Prefix] = true
		}
		return false
	}
	_, _, _ = k.cfg.Table.Grab().Routes(raftfsm.RouteQuery{Filter: note, Limit: 1}) // only a cursor can be wrong
	return kinds
}

// addWaker returns nil if the kind has a kindWaker.
func (k *Coordinator) addWaker(c store.Storage, prefix string) *kindWaker {
	k.wakers.mu.Lock()
	defer k.wakers.mu.Unlock()
	if k.wakers.byKind[prefix] != nil {
		return nil
	}
	if k.wakers.byKind == nil {
		k.wakers.byKind = map[string]*kindWaker{}
	}
	held := func(id string) bool {
		_, found := k.cfg.Table.Lookup(wire.ClientID{ID: id})
		return found
	}
	k.wakers.byKind[prefix] = newKindWaker(prefix, c, k.cfg.Starter, held, k.cfg.Table.Applied, k.cfg.Clock.Now)
	return k.wakers.byKind[prefix]
}

func (k *Coordinator) runWaker(ctx context.Context, w *kindWaker) {
	_, err := k.writer.lead(w.store)
	if err == nil {
		err = w.run(ctx)
	}
	if err != nil && ctx.Err() == nil && !errors.Is(err, store.ErrNotWriter) {
		k.log.Write(slog.LevelWarn, "waking", "stored messages do not open their ids; trying again", "name", w.prefix+"*", "err", err)
	}
	k.wakers.mu.Lock()
	defer k.wakers.mu.Unlock()
	delete(k.wakers.byKind, w.prefix)
}

// wakeProblems describes the kinds whose ids this node fails to open, and the messages that keep failing.
func (k *Coordinator) wakeProblems() (problems []string) {
	if failing := k.wakers.failing.Load(); failing != nil {
		problems = slices.Clone(*failing)
	}
	k.wakers.mu.Lock()
	defer k.wakers.mu.Unlock()
	for _, w := range k.wakers.byKind {
		if problem := w.problem.Load(); problem != nil {
			problems = append(problems, *problem)
		}
	}
	slices.Sort(problems)
	return problems
}
