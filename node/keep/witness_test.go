package keep

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/history/line"
)

func TestOnlyAMajorityInTheWritersTermProvesIt(t *testing.T) {
	const writer, term = 1, 7
	for name, row := range map[string]struct {
		witness line.Witness
		voters  []wire.NodeID
		want    bool
	}{
		"two of three":            {line.Witness{Node: 2, Term: term}, []wire.NodeID{1, 2, 3}, true},
		"two of four":             {line.Witness{Node: 2, Term: term}, []wire.NodeID{1, 2, 3, 4}, false},
		"a later term":            {line.Witness{Node: 2, Term: term + 1}, []wire.NodeID{1, 2, 3}, false},
		"the writer itself":       {line.Witness{Node: 1, Term: term}, []wire.NodeID{1, 2, 3}, false},
		"a witness without vote":  {line.Witness{Node: 4, Term: term}, []wire.NodeID{1, 2, 3}, false},
		"the writer without vote": {line.Witness{Node: 2, Term: term}, []wire.NodeID{2, 3, 4}, false},
	} {
		if got := proves(row.witness, writer, term, row.voters); got != row.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
