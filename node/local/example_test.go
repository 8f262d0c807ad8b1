package local_test

import (
	"testing"

	"imroute/node"
	"imroute/node/local"
)

// A test checks that a second instance of the program takes a room over.
func Example() {
	var t *testing.T // of your test

	first := local.Start(t)
	second := local.Join(t, first)
	room, err := first.Hold(t.Context(), "room-7", node.Handler{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := second.Hold(t.Context(), "room-7", node.Handler{}); err != nil {
		t.Fatal(err)
	}
	<-room.Lost()
}
