package line

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
)

// After a change of the writer, a repeated open message is found stored. Its sender must get no time-out.
func TestReopeningIsNoRefusal(t *testing.T) {
	r := request{op: history.Op{Kind: history.Send, Streamed: true}}
	if r.refusedBy(history.Reopens) {
		t.Error("it counts as one")
	}
}

// Likewise, the new writer finds the stamp of a change that the former one has applied.
func TestAppliedStampIsNoRefusal(t *testing.T) {
	for _, kind := range []history.Kind{history.Edit, history.React, history.Prefer, history.SetRoom, history.Leave} {
		if r := (request{op: history.Op{Kind: kind}}); r.refusedBy(wire.Superseded) {
			t.Errorf("it counts as one for kind %v", kind)
		}
	}
}
