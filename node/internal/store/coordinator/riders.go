package coordinator

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
)

// riders are ops for which no client waits: the acknowledgements of queued messages. In a batch of their own
// they would hold up the next message, so they wait for the batch of another op. Its methods are safe for
// concurrent use.
type riders struct {
	overdue   func()       // called when the first op has waited long enough
	lastBatch atomic.Int64 // the time.Duration that it took

	mu      sync.Mutex
	waiting []written
	timer   *time.Timer
}

const (
	// Riders wait as long as a few batches take, because a publisher needs that time to send again.
	riderBatches = 4
	minRiderWait = 2 * maxPause
	maxRiderWait = 250 * time.Millisecond
	// maxRiders are worth a batch of their own.
	maxRiders = 128
)

func mayRide(op *store.Op) bool {
	return op.Kind == store.Command && op.Sender == 0 && mqttstate.CanWait(op.Payload)
}

// add returns false if there is no room.
func (r *riders) add(one written) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.waiting) == maxRiders {
		return false
	}
	if len(r.waiting) == 0 {
		wait := riderBatches * time.Duration(r.lastBatch.Load())
		r.timer = time.AfterFunc(min(max(wait, minRiderWait), maxRiderWait), r.overdue)
	}
	r.waiting = append(r.waiting, one)
	return true
}

func (r *riders) take() []written {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.waiting
	if len(all) > 0 {
		r.timer.Stop()
	}
	r.waiting = nil
	return all
}

// withRiders puts the riders before other ops, which may need the room that they free.
func (w *writer) withRiders(others []written) []written {
	all := w.riders.take()
	if len(all) == 0 {
		return others
	}
	for i := range all {
		w.waiting.Add(weight(&all[i].op))
	}
	return slices.Concat(all, others)
}

// queueRiders gives the riders a batch of their own.
func (w *writer) queueRiders() {
	for _, r := range w.riders.take() {
		if err := w.enqueue(r); err != nil {
			r.done(store.Answer{}, err)
		}
	}
}
