package writerconn

import (
	"testing"

	"imroute/node/internal/store"
)

// The change of a job has no row. If it is the last one and the tail has lost it, the numbers show no gap.
func TestEveryNodeLearnsOfMissingLastChange(t *testing.T) {
	s := &listStore{}
	r := newConnRig(t, newFanout(s, 1))
	gaps := 0
	r.onDispatch = func(c *store.Change) {
		if store.IsGap(c) {
			gaps++
		}
	}
	s.add(store.Op{})
	if r.settle(); gaps != 1 {
		t.Errorf("the node has learned of %d gaps, want 1", gaps)
	}
}
