package coordinator

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store/writerconn"
)

func TestOnlyAMajorityInTheWritersTermProvesIt(t *testing.T) {
	const writer, term = 1, 7
	for name, row := range map[string]struct {
		witness writerconn.Witness
		voters  []wire.NodeID
		want    bool
	}{
		"two of three":            {writerconn.Witness{Node: 2, Term: term}, []wire.NodeID{1, 2, 3}, true},
		"two of four":             {writerconn.Witness{Node: 2, Term: term}, []wire.NodeID{1, 2, 3, 4}, false},
		"a later term":            {writerconn.Witness{Node: 2, Term: term + 1}, []wire.NodeID{1, 2, 3}, false},
		"the writer itself":       {writerconn.Witness{Node: 1, Term: term}, []wire.NodeID{1, 2, 3}, false},
		"a witness without vote":  {writerconn.Witness{Node: 4, Term: term}, []wire.NodeID{1, 2, 3}, false},
		"the writer without vote": {writerconn.Witness{Node: 2, Term: term}, []wire.NodeID{2, 3, 4}, false},
	} {
		if got := proves(row.witness, writer, term, row.voters); got != row.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
