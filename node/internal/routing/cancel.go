package routing

import (
	"cmp"
	"slices"

	"imroute/mesh/wire"
)

var cancelled = wire.Outcome{Code: wire.Unknown, Text: "the caller has cancelled the request"}

// cancel ends the request that the cancellation m names, as its time-out would. It reports whether a holder may
// have the request, and so needs m.
func (r *Router) cancel(m *wire.Forward) (mayHaveLeft bool) {
	id := wire.MessageID{Instance: m.Instance, Counter: m.Re}
	ref, attempted := r.unanswered.refOf(id)
	if !attempted {
		ref = r.retries.refOf(pairOf(m), m.Re)
	}
	r.finish(ref, 0, cancelled)
	r.unanswered.settle(id, false)
	return attempted || ref == 0
}

// refOf finds a request that is on its way to a holder, or that a program has taken.
func (u *unanswered) refOf(id wire.MessageID) (ref uint64, found bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	q, found := u.by[id]
	return q.ref, found
}

// refOf finds a request in a retry queue. It returns 0, which no message has, if there is none.
func (qs *retryQueues) refOf(k pair, counter uint64) uint64 {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	q := qs.by[k]
	if q == nil {
		return 0
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	i, found := slices.BinarySearchFunc(q.messages, counter, func(f *inFlight, c uint64) int { return cmp.Compare(f.m.Counter, c) })
	if !found || !q.messages[i].m.IsRequest() {
		return 0
	}
	return q.messages[i].ref
}
