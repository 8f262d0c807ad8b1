package local

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
)

// Two instances of a program pass an id on.
func TestStart(t *testing.T) {
	n := Start(t)
	other := Join(t, n)
	first, err := n.Hold(t.Context(), "room", node.Handler{})
	if err != nil {
		t.Fatal(err)
	}
	second, err := other.Hold(t.Context(), "room", node.Handler{Message: func(node.Message) {}})
	if err != nil {
		t.Fatal(err)
	}
	<-first.Lost()
	if r, err := n.Send(t.Context(), "room", []byte("hello")); r.Code != wire.Delivered {
		t.Errorf("%+v, %v", r, err)
	}
	if err := second.Release(); err != nil {
		t.Error(err)
	}
}

// BenchmarkStart shows how long a test waits for its cluster.
func BenchmarkStart(b *testing.B) {
	for range b.N {
		Start(b)
	}
}
