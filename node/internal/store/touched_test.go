package store

import (
	"testing"

	"imroute/mesh/wire"
)

func TestFullStoreTakesCommitThatPassesItsJobOn(t *testing.T) {
	next := Op{Kind: Send, From: "order-1", To: Address{Name: "order-2"}, Sender: 1, ID: 1, Payload: make([]byte, 1000)}
	for parts, want := range []bool{true, true, false} {
		saving := Saving{Receipt: &Receipt{At: 7}, Finishes: true, Replaces: len(next.Payload)}
		for range parts {
			saving.Parts = append(saving.Parts, next)
		}
		if op := saving.Op(wire.ClientID{ID: "order-1"}); FreesSpace(&op) != want {
			t.Errorf("a job that sends %d of its size: taken is %v", parts, !want)
		}
	}
}
