package contracttest

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// deletionSample has the three shared logs of stamps, the stamp of a Stay, and a screened stream.
const deletionSample = sample("../../../../testdata/formats/7/deletions")

func withStamp(caller, number uint64, o store.Op) store.Op {
	o.Stamp = wire.Stamp{Caller: caller, Number: number}
	return o
}

func TestFrozenDeletions(t *testing.T) {
	op := func(kind store.Kind, user string) store.Op { return inRoom(kind, user, 0, 0, "") }
	deleteEve := withStamp(7, 5, store.DeletionOfUser(wire.ClientID{Tenant: "t", ID: "eve"}))
	eveJoins := withStamp(8, 3, op(store.Join, "eve"))
	if *freezeMQTTState {
		deletionSample.freeze(t, func(t *testing.T, s testStore) {
			finished, piece := deleteEve, byAuthor(1, store.Append, 1, 2, "tp")
			finished.ID, piece.Screened = store.DeletionFinished, true
			appendOps(t, s, store.Op{Kind: store.Upgrade})
			appendOps(t, s, eveJoins, op(store.Join, "bob"), withStamp(9, 4, op(store.Stay, "bob")))
			appendOps(t, s, deleteEve, op(store.Leave, "eve"), finished)
			appendOps(t, s, byAuthor(1, store.Send, 1, 0, "ht"), piece)
		})
	}
	deletionSample.inEachStore(t, func(t *testing.T, s withMQTTState) {
		for name, c := range map[string]struct {
			op     store.Op
			code   wire.Code
			number store.Seq
		}{
			"a finished deletion":        {deleteEve, wire.Superseded, 5},
			"the join of a deleted user": {eveJoins, wire.Superseded, 3},
			"a deletion before a join":   {withStamp(8, 2, store.RoomOp(store.MarkDeletion, "t", "room")), wire.OutOfOrder, 3},
			"a leave before a stay":      {withStamp(9, 3, op(store.Leave, "bob")), wire.Superseded, 4},
		} {
			if a := appendOps(t, s, c.op)[0]; a.Code != c.code || a.Seq != c.number {
				t.Errorf("%s is answered %+v, want %v and %d", name, a, c.code, c.number)
			}
		}
		if a := appendOps(t, s, inRoom(store.Stop, "bob", 1, 0, ""))[0]; a.Code != store.Unreviewed {
			t.Errorf("the stop of a screened stream is answered %+v", a)
		}
	})
}
