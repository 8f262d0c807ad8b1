package gateway

import (
	"testing"

	"pgregory.net/rapid"
)

func TestOpenMessagesBehaveLikeAMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const ids = 4
		var open openMessages
		var want [ids]underWay
		for step := range rapid.IntRange(1, 40).Draw(t, "steps") {
			id := rapid.Uint64Range(0, ids-1).Draw(t, "id")
			next := underWay{bytes: step, messages: rapid.Int32Range(0, 2).Draw(t, "messages")}
			open.set(id, next)
			if want[id] = next; next.messages == 0 {
				want[id] = underWay{}
			}
			for id, u := range want {
				if got := open.get(uint64(id)); got != u {
					t.Fatalf("id %d has %v: want %v", id, got, u)
				}
			}
		}
	})
}
