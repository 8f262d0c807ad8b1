package ledger

import (
	"cmp"
	"slices"

	"imroute/node/internal/mqtt/message"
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
		if e.Share != "" && q.owes(place, e) {
			b.passOn(q.Tenant, *e)
		}
		b.letGo(q.Tenant, e)
	})
}

// owes reports whether the client has left a place undone that another one may get. That excludes a
// QoS 2 message which the client may have seen.
func (q *endedQueue) owes(place uint64, e *entry) bool {
	if place <= q.Mark || e.QoS == 2 && place <= q.Sent {
		return false
	}
	i := place - q.Mark - 1
	return i >= uint64(len(q.Steps)) || q.Steps[i] == Waiting
}

// passOn gives an entry to another member of its share, if the store knows one.
func (b *batch) passOn(tenant string, e entry) {
	x := b.tenants[tenant]
	if x == nil || x.shares[e.Share] == nil {
		return
	}
	member := x.shares[e.Share].choose(e.Size)
	var how message.Match
	how.Add(member.options(), &message.Message{QoS: e.QoS, Retain: e.Retain}, member.session.ID)
	e.QoS, e.Retain, e.IDs = how.QoS, how.Retain, how.IDs
	b.turn(member)
	b.enqueue(member.session, e)
}
