package coordinator

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
)

// deferredOps are ops for which no client waits: the acknowledgements of queued messages. In a batch of their own
// they would hold up the next message, so they wait for the batch of another op. Its methods are safe for
// concurrent use.
type deferredOps struct {
	overdue   func()       // called when the first op has waited long enough
	lastBatch atomic.Int64 // the time.Duration that it took

	mu      sync.Mutex
	waiting []written
	timer   *time.Timer
}

const (
	// Riders wait as long as a few batches take, because a publisher needs that time to send again.
	deferredBatches = 4
	minDeferral     = 2 * maxPause
	maxDeferral     = 250 * time.Millisecond
	// maxDeferredOps are worth a batch of their own.
	maxDeferredOps = 128
)

func mayRide(op *store.Op) bool {
	return op.Kind == store.Command && op.Sender == 0 && mqttstate.CanWait(op.Payload)
}

// add returns false if there is no space.
func (r *deferredOps) add(one written) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.waiting) == maxDeferredOps {
		return false
	}
	if len(r.waiting) == 0 {
		wait := deferredBatches * time.Duration(r.lastBatch.Load())
		r.timer = time.AfterFunc(min(max(wait, minDeferral), maxDeferral), r.overdue)
	}
	r.waiting = append(r.waiting, one)
	return true
}

func (r *deferredOps) take() []written {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.waiting
	if len(all) > 0 {
		r.timer.Stop()
	}
	r.waiting = nil
	return all
}

// withDeferred puts the deferred ops before other ops, which may need the space that they free.
func (w *writer) withDeferred(others []written) []written {
	all := w.deferredOps.take()
	if len(all) == 0 {
		return others
	}
	for i := range all {
		w.waiting.Add(weight(&all[i].op))
	}
	return slices.Concat(all, others)
}

// queueDeferred gives the deferred ops a batch of their own.
func (w *writer) queueDeferred() {
	for _, r := range w.deferredOps.take() {
		if err := w.enqueue(r); err != nil {
			r.done(store.Answer{}, err)
		}
	}
}
