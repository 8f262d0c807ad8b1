package embedded

import (
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// Release 0.10.0 put up to 1,024 ops of kind LoadState into one entry, and each of them rewrites a value of up to a
// megabyte. One batch of Pebble would hold all those values, so such an entry is applied in parts.
//
// The rows must end up as on a member that applies the entry as a whole. That holds for a load that is moved to the front
// if its state exists, so that no quota sees a difference, and if only loads of its id precede it. These loads are
// applied first, a few at a time. A load that is applied twice gives another version, so each part also writes rowPartial
// with the number of loads so far, and the rest of the entry deletes that row. After a crash, the entry continues there.

// loadsAtOnce is the size of a part.
const loadsAtOnce = 4

// hasTooManyLoads is false for the entries of present writers.
func hasTooManyLoads(ops []store.Op) bool {
	touched := 0
	for i := range ops {
		if ops[i].Kind == store.LoadState {
			touched += store.Touched(&ops[i])
		}
	}
	return touched > store.MaxTouched
}

func (s *State) applyLoadsFirst(index uint64, at time.Time, ops []store.Op) ([]store.Answer, error) {
	s.whole.Lock()
	defer s.whole.Unlock()
	loads, rest, err := s.takeLoads(ops)
	if err != nil {
		return nil, err
	}
	partial, err := s.get([]byte{rowPartial}) // no row counts as zeros
	if err != nil {
		return nil, err
	}
	done := 0
	if number(partial, 1) == index {
		done = int(number(partial, 0))
	}
	for part := range slices.Chunk(loads[done:], loadsAtOnce) {
		done += len(part)
		if err := s.applyPart(index, at, part, done); err != nil {
			return nil, err
		}
	}
	b := s.newBatch(index, at, rest)
	defer b.b.Close()
	b.ops, b.format = ops, max(b.format, store.FormatOf(ops)) // the version of the content depends on the last op
	b.delete([]byte{rowPartial})
	return s.applyBatch(b)
}

// takeLoads returns the loads that may be moved to the front. In rest, an op that does nothing has the place of each.
func (s *State) takeLoads(ops []store.Op) (loads, rest []store.Op, _ error) {
	rest = slices.Clone(ops)
	written := map[wire.ClientID]bool{}
	ask := func(q store.Query) (store.Reply, error) { return s.Ask(q, 0) }
	for i, op := range ops {
		id := wire.ClientID{Tenant: op.Tenant, ID: op.From}
		if written[id] = written[id] || op.Kind != store.LoadState && store.ConcernsIDRows(op.Kind); written[id] || op.Kind != store.LoadState {
			continue
		}
		size, err := store.IDStateSize(ask, id)
		if err != nil {
			return nil, nil, err
		}
		if size > 0 {
			loads, rest[i] = append(loads, op), store.Op{Kind: store.Upgrade}
		}
	}
	return loads, rest, nil
}

// applyPart applies some loads of an entry. done counts them together with those of earlier parts.
func (s *State) applyPart(index uint64, at time.Time, loads []store.Op, done int) error {
	b := s.newBatch(index, at, loads)
	defer b.b.Close()
	if err := b.load(); err != nil {
		return err
	}
	for i := range loads {
		b.Apply(i)
	}
	if err := b.writeAttributes(); err != nil {
		return err
	}
	b.set([]byte{rowPartial}, numbers(index, uint64(done)))
	s.unflushed.Add(uint64(b.b.Len()))
	s.noteGarbage(b)
	return b.b.Commit(pebble.NoSync)
}
