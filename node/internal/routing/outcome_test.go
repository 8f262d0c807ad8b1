package routing

import (
	"testing"

	"imroute/mesh/wire"
)

// A return that takes long is missed at the former node and at the next one.
func TestClientThatTwoNodesNameIsMissedOnce(t *testing.T) {
	sum := tally{open: 2}
	sum.add(wire.Outcome{Code: wire.Delivered, Missed: wire.Missed{Count: 2, IDs: []string{"bob", "carol"}}})
	sum.add(wire.Outcome{Code: wire.Delivered, Missed: wire.Missed{Count: 2, IDs: []string{"bob"}}})
	if got := sum.sum.Missed; got.Count != 3 || len(got.IDs) != 2 {
		t.Errorf("%+v, want 3 with two names", got)
	}
}
