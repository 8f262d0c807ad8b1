package embedded

import (
	"bytes"
	"cmp"
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// From store.Format7 on, each batch keeps the indexes of lists.go and rooms.go current. Ops of kind Index
// add what was stored before, and queries use the indexes once that is complete.

// allIndexed is the last value of rowIndexed. It sorts after all keys.
const allIndexed = "\xff"

// indexer derives the rows of the indexes for one batch.
type indexer struct {
	b       *batch
	after   *State                       // see result
	updates map[[2]hash]store.ListUpdate // by user and conversation
	totals  map[hash]int                 // what each of their users gains
}

// Index implements store.Upkeep.
func (b *batch) Index() error {
	b.indexes = true
	return nil
}

// writeIndexes must follow the rows of conversations and attributes.
func (b *batch) writeIndexes() error {
	if b.format < store.Format7 {
		return nil
	}
	x := &indexer{b: b, updates: map[[2]hash]store.ListUpdate{}, totals: map[hash]int{}}
	err := cmp.Or(x.followLists(), x.followGroups(), x.buildSome(), x.writeLists())
	if x.after != nil {
		_ = x.after.pending.Close() // it was never committed
	}
	return err
}

// result returns the state as the batch leaves it, without the indexes. Most batches never need this copy.
func (x *indexer) result() *State {
	if x.after == nil {
		x.after = &State{pending: x.b.s.db.NewIndexedBatch(), progress: x.b.progress, skips: x.b.s.skips}
		_ = x.after.pending.Apply(x.b.b, nil) // fails only for bytes that Pebble has not written
	}
	return x.after
}

// followGroups records which groups exist, and which of them are in long lists.
func (x *indexer) followGroups() error {
	rooms, shrunk := map[hash]*store.Change{}, map[hash]bool{}
	for i := range x.b.Fresh {
		c, conv := &x.b.Fresh[i], x.b.Places[i].Conversation
		if c.To.Kind != wire.ToGroup {
			continue
		}
		switch c.Kind {
		case store.Send, store.Join:
			rooms[conv] = c
		case store.Leave, store.Forget:
			rooms[conv], shrunk[conv] = c, true
		}
		if (c.Kind == store.Join || c.Kind == store.Leave) && x.hasList(authorOf(c)) {
			x.plan(authorOf(c), conv, store.ListUpdate{Recount: true})
		}
	}
	for conv, c := range rooms {
		if !shrunk[conv] {
			x.b.set(roomKey(hashOfTenant(c.Tenant), c.To.Name), nil)
		} else if err := x.checkRoom(conv, c); err != nil {
			return err
		}
	}
	return nil
}

// buildSome indexes the next memberships and the next groups with messages, if the batch asks for that.
func (x *indexer) buildSome() error {
	if !x.b.indexes {
		return nil
	}
	cursor, err := x.b.s.get([]byte{rowIndexed})
	if err != nil || string(cursor) == allIndexed {
		return err
	}
	if cursor == nil {
		cursor = []byte{rowMembership}
	}
	n := 0
	for k, v := range x.result().rows(append(cursor, 0), []byte{rowWritten + 1}, false, &err) {
		if err := x.buildRow(k, v, !bytes.HasPrefix(cursor, k[:17])); err != nil {
			return err
		}
		if cursor, n = bytes.Clone(k), n+1; n == store.IndexStep {
			break
		}
	}
	if n < store.IndexStep {
		cursor = []byte(allIndexed)
	}
	x.b.set([]byte{rowIndexed}, cursor)
	return err
}

// buildRow indexes a rowMembership or a rowWritten. Only the first row of a user can begin a list.
func (x *indexer) buildRow(k, v []byte, first bool) error {
	user, conv := hash(k[1:17]), hash(k[17:33])
	if k[0] == rowWritten {
		return x.addOldRoom(conv, string(v), 0)
	}
	m, err := decodeMembership(v)
	long := x.hasList(user)
	if err == nil && first && !long {
		long, err = x.result().isLong(user)
	}
	if long {
		x.plan(user, conv, store.ListUpdate{Recount: true})
	}
	if err != nil || m.To.Kind != wire.ToGroup {
		return err
	}
	return x.addOldRoom(conv, m.To.Name, m.Changed)
}

func (s *State) indexesBuilt() (bool, error) {
	cursor, err := s.get([]byte{rowIndexed})
	return string(cursor) == allIndexed, err
}

// BuildIndexes implements store.Storage.
func (m *member) BuildIndexes(ctx context.Context) error {
	return store.IndexUntil(ctx, m, func() (built bool, err error) {
		if err := m.machine.enter(); err != nil {
			return false, err
		}
		defer m.machine.leave(&err)
		return m.machine.state.indexesBuilt()
	})
}
