package ownership

import (
	"context"
	"maps"
	"slices"
	"sync"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// endings tells waiting logins that an incarnation has ended. All clients of a dead node log in
// elsewhere at once and wait for the same end, so they share one goroutine.
type endings struct {
	table *raftfsm.FSM
	mu    sync.Mutex
	of    map[incarnationOf]*ending
}

type incarnationOf struct {
	node        wire.NodeID
	incarnation wire.Incarnation
}

type ending struct {
	asking  turns
	stop    context.CancelFunc
	stopped chan struct{}
	waiting map[*func()]struct{}
}

func newEndings(table *raftfsm.FSM) *endings {
	return &endings{table: table, of: make(map[incarnationOf]*ending)}
}

// maxAsking limits how many logins ask one node at a time. If the node is dead, all of them wait
// for the same time-out.
const maxAsking = 128

// turns limits the number of logins that ask at the same time.
type turns chan struct{}

// take waits for a free place. pass returns the place. If no place is free, take calls wait first.
// The error is the cause of ctx.
func (t turns) take(ctx context.Context, wait func()) error {
	select {
	case t <- struct{}{}:
		return nil
	default:
	}
	wait()
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (t turns) pass() { <-t }

// watch calls tell once the incarnation has ended in the table. The caller must call done in the
// end; a call of tell may still run when done returns. tell must not wait. All watchers of
// an incarnation share asking.
func (e *endings) watch(node wire.NodeID, inc wire.Incarnation, tell func()) (asking turns, done func()) {
	key := incarnationOf{node, inc}
	e.mu.Lock()
	defer e.mu.Unlock()
	w := e.of[key]
	if w == nil {
		ctx, stop := context.WithCancel(context.Background())
		w = &ending{
			stop: stop, stopped: make(chan struct{}), asking: make(turns, maxAsking), waiting: make(map[*func()]struct{}),
		}
		e.of[key] = w
		go e.await(ctx, key, w)
	}
	w.waiting[&tell] = struct{}{}
	return w.asking, func() { e.left(key, w, &tell) }
}

func (e *endings) await(ctx context.Context, key incarnationOf, w *ending) {
	defer close(w.stopped)
	if e.table.WaitIncarnationEnd(ctx, key.node, key.incarnation) != nil {
		return
	}
	e.mu.Lock()
	if e.of[key] == w {
		delete(e.of, key) // the next watcher gets a goroutine that ends at once
	}
	all := slices.Collect(maps.Keys(w.waiting))
	e.mu.Unlock()
	var p Pacer
	for _, tell := range all {
		e.mu.Lock()
		_, waits := w.waiting[tell]
		e.mu.Unlock()
		if waits { // a closing node waits for this loop, so watchers that left must not delay it
			p.Next()
			(*tell)()
		}
	}
}

func (e *endings) left(key incarnationOf, w *ending, tell *func()) {
	e.mu.Lock()
	delete(w.waiting, tell)
	last := len(w.waiting) == 0
	if last && e.of[key] == w {
		delete(e.of, key)
	}
	e.mu.Unlock()
	if last {
		w.stop()
		<-w.stopped
	}
}
