package embedded

import (
	"testing"

	"imroute/mesh/wire"
)

// TestLag: a recovered cluster counts on in a new generation.
func TestLag(t *testing.T) {
	at := wire.MakeEpoch
	for _, c := range []struct {
		copied, position wire.Epoch
		want             uint64
	}{{at(0, 7), at(0, 7), 0}, {at(0, 7), at(0, 5), 0}, {0, at(1, 1), 1}, {at(0, 7), at(1, 9), 2}, {at(0, 7), at(1, 3), 1}} {
		if got := lag(c.copied, c.position); got != c.want {
			t.Errorf("from %x to %x: %d, want %d", c.copied, c.position, got, c.want)
		}
	}
}
