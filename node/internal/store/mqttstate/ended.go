package mqttstate

import (
	"cmp"
	"slices"
)

// endedQueue is what is left of the queue of a session that has ended. Freeing all of it at once
// could hold up the store for seconds.
type endedQueue struct {
	Tenant string `cbor:"1,keyasint,omitempty"`
	Freed  uint64 `cbor:"2,keyasint,omitempty"`
	Tail   uint64 `cbor:"3,keyasint"`
	// As in the record.
	Mark  uint64 `cbor:"4,keyasint,omitempty"`
	Sent  uint64 `cbor:"5,keyasint,omitempty"`
	Steps []Step `cbor:"6,keyasint,omitempty"`

	number uint64
}

func (b *batch) keepEnded(s *session) {
	if s.freed == s.Tail {
		return
	}
	q := endedQueue{s.Tenant, s.freed, s.Tail, s.Mark, s.Sent, s.Steps, s.number}
	i, _ := slices.BinarySearchFunc(b.ended, q, func(x, y endedQueue) int { return cmp.Compare(x.number, y.number) })
	b.ended = slices.Insert(b.ended, i, q)
	b.set(key(rowEnded, q.number), &q)
}

// sweptAtOnce bounds the places of ended queues that a batch frees.
const sweptAtOnce = 4096

// sweepQueues frees a part of the ended queues, if the batch has a Sweep.
func (b *batch) sweepQueues() error {
	var swept []endedQueue
	var spans []span
	for left := uint64(sweptAtOnce); b.sweeps && left > 0 && len(b.ended) > 0; {
		q := &b.ended[0]
		n := min(left, q.Tail-q.Freed)
		swept, spans = append(swept, *q), append(spans, span{q.number, q.Freed, q.Freed + n})
		left, q.Freed = left-n, q.Freed+n
		if q.Freed < q.Tail {
			b.set(key(rowEnded, q.number), q)
			break
		}
		b.delete(key(rowEnded, q.number))
		b.ended = b.ended[1:]
	}
	return b.free(spans, func(i int, place uint64, e *entry) {
		q := &swept[i]
		if e.Share != "" && mayMove(place, e, q.Mark, q.Sent, q.Steps) {
			b.passOn(q.Tenant, *e, b.membersOf(e.Group))
		}
		b.letGo(q.Tenant, e)
	})
}
