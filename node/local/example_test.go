package local_test

import (
	"testing"
	"time"

	"imroute/node"
	"imroute/node/client"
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

// A test checks a reminder that is due tomorrow, without waiting for it.
func ExampleAdvance() {
	var t *testing.T // of your test

	n := local.Start(t)
	reminded := make(chan struct{})
	if _, err := n.Hold(t.Context(), "order-7", node.Handler{Message: func(node.Message) { close(reminded) }}); err != nil {
		t.Fatal(err)
	}
	tomorrow := local.Now(n).Add(24 * time.Hour)
	if _, err := n.Send(t.Context(), "order-7", []byte("remind"), client.Schedule("reminder", tomorrow)); err != nil {
		t.Fatal(err)
	}
	local.Advance(t, n, 24*time.Hour)
	<-reminded
}
