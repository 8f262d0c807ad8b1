package writerconn

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// After a change of the writer, a repeated open message is found stored. Its sender must get no time-out.
func TestReopeningIsNoRefusal(t *testing.T) {
	r := request{op: store.Op{Kind: store.Send, Streamed: true}}
	if r.refusedBy(store.Reopens) {
		t.Error("it counts as one")
	}
}

// Likewise, the new writer finds the stamp of a change that the former one has applied.
func TestAppliedStampIsNoRefusal(t *testing.T) {
	for _, kind := range []store.Kind{store.Edit, store.React, store.Prefer, store.SetRoom, store.Leave} {
		if r := (request{op: store.Op{Kind: kind}}); r.refusedBy(wire.Superseded) {
			t.Errorf("it counts as one for kind %v", kind)
		}
	}
}
