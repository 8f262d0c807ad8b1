package coordinator

import (
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

func TestNoMarkPassesAnUnansweredSetAside(t *testing.T) {
	ops := []store.Op{{Kind: store.Read, Seq: 4}, {Kind: store.SetAside, Seq: 5}, {Kind: store.SetAside, Seq: 6}, {Kind: store.Read, Seq: 7}}
	for refused, want := range map[store.Seq][]store.Seq{0: {4, 5, 6, 7}, 5: {4}, 6: {4, 5}} {
		var stored []store.Seq
		answers, err := storeOutcomes(ops, func(step []store.Op) (_ []store.Answer, err error) {
			for _, op := range step {
				if op.Seq == refused {
					err = wire.Errorf(wire.Overloaded, "too many messages wait")
				} else {
					stored = append(stored, op.Seq)
				}
			}
			return make([]store.Answer, len(step)), err
		})
		if !slices.Equal(stored, want) || (err == nil) != (refused == 0) || err == nil && len(answers) != len(ops) {
			t.Errorf("op %d is refused: stored %v, want %v; %d answers, error %v", refused, stored, want, len(answers), err)
		}
	}
}
