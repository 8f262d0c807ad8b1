package line

import (
	"testing"

	"imroute/node/internal/history"
)

// After a change of the writer, a repeated open message is found stored. Its sender must get no time-out.
func TestReopeningIsNoRefusal(t *testing.T) {
	r := request{op: history.Op{Kind: history.Send, Streamed: true}}
	if r.refusedBy(history.Reopens) {
		t.Error("it counts as one")
	}
}
