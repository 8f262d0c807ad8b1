package contracttest

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
)

// deletionSample has the three shared logs of stamps, the stamp of a Stay, and a screened stream.
const deletionSample = sample("../../../../testdata/formats/7/deletions")

func withStamp(caller, number uint64, o history.Op) history.Op {
	o.Stamp = wire.Stamp{Caller: caller, Number: number}
	return o
}

func TestFrozenDeletions(t *testing.T) {
	op := func(kind history.Kind, user string) history.Op { return inRoom(kind, user, 0, 0, "") }
	deleteEve := withStamp(7, 5, history.DeletionOfUser(wire.ClientID{Tenant: "t", ID: "eve"}))
	eveJoins := withStamp(8, 3, op(history.Join, "eve"))
	if *freezeLedger {
		deletionSample.freeze(t, func(t *testing.T, s testStore) {
			finished, piece := deleteEve, byAuthor(1, history.Append, 1, 2, "tp")
			finished.ID, piece.Screened = history.DeletionFinished, true
			appendOps(t, s, history.Op{Kind: history.Upgrade})
			appendOps(t, s, eveJoins, op(history.Join, "bob"), withStamp(9, 4, op(history.Stay, "bob")))
			appendOps(t, s, deleteEve, op(history.Leave, "eve"), finished)
			appendOps(t, s, byAuthor(1, history.Send, 1, 0, "ht"), piece)
		})
	}
	deletionSample.inEachStore(t, func(t *testing.T, s withLedger) {
		for name, c := range map[string]struct {
			op     history.Op
			code   wire.Code
			number history.Seq
		}{
			"a finished deletion":        {deleteEve, wire.Superseded, 5},
			"the join of a deleted user": {eveJoins, wire.Superseded, 3},
			"a deletion before a join":   {withStamp(8, 2, history.RoomOp(history.MarkDeletion, "t", "room")), wire.OutOfOrder, 3},
			"a leave before a stay":      {withStamp(9, 3, op(history.Leave, "bob")), wire.Superseded, 4},
		} {
			if a := appendOps(t, s, c.op)[0]; a.Code != c.code || a.Seq != c.number {
				t.Errorf("%s is answered %+v, want %v and %d", name, a, c.code, c.number)
			}
		}
		if a := appendOps(t, s, inRoom(history.Stop, "bob", 1, 0, ""))[0]; a.Code != history.Unreviewed {
			t.Errorf("the stop of a screened stream is answered %+v", a)
		}
	})
}
