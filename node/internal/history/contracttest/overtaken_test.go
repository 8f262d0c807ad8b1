package contracttest

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
)

// A node that was cut off may bring a client's revision after the client's next one.
func TestOvertakenRevisionChangesNothing(t *testing.T) {
	inBothStores(t, func(t *testing.T, s testStore) {
		appendOps(t, s, inRoom(history.Join, "ann", 0, 0, ""), sayInRoom("ann", 1, "first", false))
		for _, step := range []struct {
			kind       history.Kind
			sender, id uint64
			payload    string
			changes    bool
		}{
			{history.Edit, 7, 11, "second", true},
			{history.Edit, 7, 12, "third", true},
			{history.Edit, 7, 10, "second", false},
			{history.Edit, 8, 1, "from another device", true},
			{history.Edit, 0, 0, "from a back end", true},
			{history.React, 7, 21, "k", true},
			{history.Unreact, 7, 23, "k", true},
			{history.React, 7, 20, "k", false},
			{history.React, 7, 19, "another key", true},
			{history.React, 7, 24, "k", true},
			{history.Unreact, 7, 22, "k", false},
			{history.Unreact, 8, 2, "k", true},
		} {
			o := inRoom(step.kind, "ann", 1, step.id, step.payload)
			o.Sender = step.sender
			if a := appendOps(t, s, o)[0]; a.Code != wire.OK || (a.At != 0) != step.changes {
				t.Errorf("%+v is answered %+v", step, a)
			}
		}
	})
}
