package route

import (
	"strings"
	"testing"

	"imroute/mesh/wire"
)

func TestOlderNodesGetNoLongTopicBesideTheLargestPayload(t *testing.T) {
	r := New(t.Context(), Config{Table: rigTable{}})
	for topic, want := range map[int]bool{wire.MaxHeader / 2: false, wire.MaxHeader/2 + 1: true} {
		m := &wire.Forward{Kind: wire.ToTopic, To: strings.Repeat("t", topic), Payload: make([]byte, wire.MaxPayload)}
		if got := r.tooLargeForOlderNodes(m); got != want {
			t.Errorf("a topic of %d bytes is refused: %t", topic, got)
		}
	}
}
