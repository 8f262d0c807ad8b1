package contracttest

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// A node that was cut off may bring a client's revision after the client's next one.
func TestOvertakenRevisionChangesNothing(t *testing.T) {
	inBothStores(t, func(t *testing.T, s testStore) {
		appendOps(t, s, inRoom(store.Join, "ann", 0, 0, ""), sayInRoom("ann", 1, "first", false))
		for _, step := range []struct {
			kind       store.Kind
			sender, id uint64
			payload    string
			changes    bool
		}{
			{store.Edit, 7, 11, "second", true},
			{store.Edit, 7, 12, "third", true},
			{store.Edit, 7, 10, "second", false},
			{store.Edit, 8, 1, "from another device", true},
			{store.Edit, 0, 0, "from a back end", true},
			{store.React, 7, 21, "k", true},
			{store.Unreact, 7, 23, "k", true},
			{store.React, 7, 20, "k", false},
			{store.React, 7, 19, "another key", true},
			{store.React, 7, 24, "k", true},
			{store.Unreact, 7, 22, "k", false},
			{store.Unreact, 8, 2, "k", true},
		} {
			o := inRoom(step.kind, "ann", 1, step.id, step.payload)
			o.Sender = step.sender
			if a := appendOps(t, s, o)[0]; a.Code != wire.OK || (a.At != 0) != step.changes {
				t.Errorf("%+v is answered %+v", step, a)
			}
		}
	})
}
