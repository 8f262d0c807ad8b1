package coordinator

import (
	"sync"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// stamper numbers the ops of callers who give no stamp, because writerConn repeats them at the next writer.
// The zero value is ready.
type stamper struct {
	mu   sync.Mutex
	last wire.Stamp
}

func (s *stamper) next() wire.Stamp {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last.Number == 0 {
		s.last.Caller = wire.NewID()
	}
	s.last.Number++
	return s.last
}

type answerFunc = func(store.Answer, *wire.Error)

// stamp gives a checked op the stamp with which it goes to the writer, and returns what takes the answer.
// Only a caller that has set a stamp gets wire.Superseded, and must pass it to store.Settle.
func (k *Coordinator) stamp(op *store.Op, answer answerFunc) answerFunc {
	if !store.Overwrites(op.Kind) {
		op.Stamp = wire.Stamp{}
		return answer
	}
	if op.Stamp.Number != 0 || op.Kind == store.Join || op.Kind == store.Leave { // a deletion makes many leaves
		return answer
	}
	op.Stamp = k.stamper.next()
	stamped := *op
	return func(a store.Answer, why *wire.Error) {
		a, _ = store.Settle(&stamped, a)
		answer(a, why)
	}
}
