package purge

import (
	"context"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
)

// Sweeper brings notices to the parts of a node in which messages wait. Its methods are safe for
// concurrent use.
type Sweeper struct {
	parts []func(*Set)
	wake  chan struct{}
	hurry chan struct{} // somebody waits for the next sweep

	mu      sync.Mutex
	pending *Set          // nil: there is nothing to do
	swept   chan struct{} // closed when all parts have had pending
}

// NewSweeper returns a Sweeper whose Run must run, too.
func NewSweeper() *Sweeper {
	return &Sweeper{wake: make(chan struct{}, 1), hurry: make(chan struct{}, 1)}
}

// Attach adds a part before Run. Parts are swept in this order, so one that feeds another comes first.
// sweep must not block. A nil Sweeper ignores the call.
func (w *Sweeper) Attach(sweep func(*Set)) {
	if w != nil {
		w.parts = append(w.parts, sweep)
	}
}

// Add does not block. The channel is closed when no part has the texts any more.
func (w *Sweeper) Add(n Notice) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pending == nil {
		w.pending, w.swept = SetOf(), make(chan struct{})
		work.Wake(w.wake)
	}
	w.pending.add(n)
	if w.pending.bytes > mostEdited {
		work.Wake(w.hurry)
	}
	return w.swept
}

// Handle answers a wire.CallRemoved.
func (w *Sweeper) Handle(ctx context.Context, _ wire.NodeID, n *Notice) (*struct{}, error) {
	w.Add(*n)
	if err := w.Await(ctx); err != nil {
		return nil, err
	}
	return &struct{}{}, nil
}

// Await returns when no part has the texts of the notices that were added before the call.
func (w *Sweeper) Await(ctx context.Context) error {
	w.mu.Lock()
	swept := w.swept
	if w.pending != nil {
		work.Wake(w.hurry)
	}
	w.mu.Unlock()
	if swept == nil {
		return nil
	}
	select {
	case <-swept:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// restTimes is how much longer than a sweep the pause after it is. A sweep visits every session, so on
// a large node many notices share one.
const restTimes = 20

// shortRest bounds the pause while the admin API waits, and after a single slow sweep, which something
// else may have held up.
const shortRest = 250 * time.Millisecond

// Run sweeps until ctx ends.
func (w *Sweeper) Run(ctx context.Context) {
	var before time.Duration // what the previous sweep took
	for {
		select {
		case <-w.wake:
		case <-ctx.Done():
			return
		}
		w.mu.Lock()
		set, swept := w.pending, w.swept
		w.pending = nil
		w.mu.Unlock()
		began := clock.Now()
		for _, sweep := range w.parts {
			sweep(set)
		}
		close(swept)
		took := clock.Now() - began
		clock.Sleep(ctx, min(restTimes*took, shortRest))
		if more := restTimes*min(took, before) - shortRest; more > 0 {
			w.restUnlessHurried(ctx, more)
		}
		before = took
	}
}

func (w *Sweeper) restUnlessHurried(ctx context.Context, d time.Duration) {
	rested := time.NewTimer(d)
	defer rested.Stop()
	select {
	case <-rested.C:
	case <-w.hurry:
	case <-ctx.Done():
	}
}
