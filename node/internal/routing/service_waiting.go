package routing

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// An answer frees a place at an instance. So it ends the pause of the oldest waiting request that has the same sender
// and service, which share an instance number: see wire.MulticastSender.
//
// No request depends on that. Each pause also ends by time, which finds the places that other senders have left.

const (
	// pausePerEarlier lengthens a pause for each request that waits ahead, because answers will end it in its turn.
	pausePerEarlier = time.Millisecond
	mostAddedPause  = time.Second
)

// waitingRequests has the requests that pause between two rounds. The zero value is ready.
type waitingRequests struct {
	count atomic.Int64 // spares most answers the lock

	mu         sync.Mutex
	byInstance map[uint64]*list.List // of channels that end a pause, oldest first
}

// pause returns after an answer, after some time from least to most, or when ctx ends.
func (w *waitingRequests) pause(ctx context.Context, instance uint64, least, most time.Duration) {
	answered := make(chan struct{})
	place, earlier := w.add(instance, answered)
	timer := time.NewTimer(min(least+min(time.Duration(earlier)*pausePerEarlier, mostAddedPause), most))
	defer timer.Stop()
	select {
	case <-answered:
		return
	case <-timer.C:
	case <-ctx.Done():
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	select {
	case <-answered: // which has removed it
	default:
		w.removeLocked(instance, place)
	}
}

func (w *waitingRequests) add(instance uint64, answered chan struct{}) (place *list.Element, earlier int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byInstance == nil {
		w.byInstance = map[uint64]*list.List{}
	}
	queue := w.byInstance[instance]
	if queue == nil {
		queue = list.New()
		w.byInstance[instance] = queue
	}
	w.count.Add(1)
	earlier = queue.Len()
	return queue.PushBack(answered), earlier
}

// answered ends the oldest pause of that instance, if there is one.
func (w *waitingRequests) answered(instance uint64) {
	if w.count.Load() == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if queue := w.byInstance[instance]; queue != nil {
		oldest := queue.Front()
		w.removeLocked(instance, oldest)
		close(oldest.Value.(chan struct{}))
	}
}

func (w *waitingRequests) removeLocked(instance uint64, place *list.Element) {
	queue := w.byInstance[instance]
	if queue.Remove(place); queue.Len() == 0 {
		delete(w.byInstance, instance)
	}
	w.count.Add(-1)
}
