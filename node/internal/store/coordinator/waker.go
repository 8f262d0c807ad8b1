package coordinator

import (
	"context"
	"errors"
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

// The writer opens the ids for which stored messages wait. It runs a kindWaker for each kind with Sync that has an
// instance. This file finds those kinds.

// wakers has the running kindWakers.
type wakers struct {
	mu     sync.Mutex
	byKind map[string]*kindWaker

	recount  atomic.Bool  // an op may have changed the number of messages that are set aside
	setAside atomic.Int64 // that number, up to MaxCounted; 0 unless this node writes
}

// MaxCounted is the most messages that count as set aside. Counting reads an index entry for each.
const MaxCounted = 10_000

// changed follows each batch of the store.
func (ws *wakers) changed(ops []store.Op) {
	for i := range ops {
		if kind := ops[i].Kind; kind == store.SetAside || kind == store.Retry || kind == store.Discard || kind == store.DropIDRow {
			ws.recount.Store(true)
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
	for clock.Tick(k.ctx, wakeTick) {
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
	events := k.cfg.Table.SubscribeTo(ondemand.Syncs, raftfsm.MaxDevices, raftfsm.RouteSet)
	defer events.Close()
	kinds := k.kindsWithSync()
	term, timeline := k.driver.Election().Leadership().Term, c.Timeline()
	k.wakers.recount.Store(true)
	defer k.wakers.setAside.Store(0)
	tick := time.NewTicker(wakeTick)
	defer tick.Stop()
	for k.elected() == c && k.driver.Election().Leadership().Term == term && c.Timeline() == timeline {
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
				kinds = k.kindsWithSync()
			} else if kind, ok := ondemand.KindOfInstance(e.Route.Client); ok {
				kinds[kind.Prefix] = true
			}
		case <-tick.C:
			k.countSetAside(ctx, c)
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

// askingWriter returns a function that reads the copy of the node that writes.
func askingWriter(ctx context.Context, c store.Storage) store.Asking {
	return func(q store.Query) (store.Reply, error) { return c.Ask(ctx, q, c.Last()) }
}

// kindsWithSync reads the whole routing table. A query by prefix would build an index of all names, which costs more.
func (k *Coordinator) kindsWithSync() map[string]bool {
	kinds := map[string]bool{}
	note := func(r raftfsm.Route) bool {
		if kind, _ := ondemand.KindOfInstance(r.Client); ondemand.Syncs(r.Client) {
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

// wakeProblems describes the kinds whose ids this node fails to open.
func (k *Coordinator) wakeProblems() (problems []string) {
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
