package restart

import (
	"context"
	"sync/atomic"
	"testing"

	"imroute/mesh/wire"
)

type countingMesh struct {
	Mesh
	drops, calls atomic.Int32
}

func (m *countingMesh) DropFormer(wire.NodeID, uint64) { m.drops.Add(1) }
func (m *countingMesh) Connected(wire.NodeID) bool     { return true }

func (m *countingMesh) Call(context.Context, wire.NodeID, wire.CallKind, []byte) ([]byte, error) {
	m.calls.Add(1)
	return nil, nil
}

func TestEachCurrentNoticeCountsOnce(t *testing.T) {
	var m countingMesh
	var expiries atomic.Int32
	s := New(t.Context(), Config{
		Self: 1, Mesh: &m,
		Peers:  twoPeers{},
		Expire: func(wire.NodeID, wire.Boot) { expiries.Add(1) },
	})
	withGuests := notice{Node: 2, Boot: 5, Successor: 10}
	fenced := notice{Node: 2, Boot: 5, Successor: 11, Expire: true}
	outdated := notice{Node: 2, Boot: 4, Successor: 9, Expire: true}
	for _, n := range []notice{withGuests, fenced, withGuests, fenced, outdated} {
		encoded, _ := wire.Marshal(n)
		if _, err := s.Handle(t.Context(), 3, encoded); err != nil {
			t.Fatal(err)
		}
	}
	s.Wait()
	if m.drops.Load() != 2 || m.calls.Load() != 2 || expiries.Load() != 1 {
		t.Errorf("%d drops, %d calls and %d expiries, want 2, 2 and 1", m.drops.Load(), m.calls.Load(), expiries.Load())
	}
}

type twoPeers struct{}

func (twoPeers) Others() []wire.NodeID      { return []wire.NodeID{2, 3} }
func (twoPeers) Boot(wire.NodeID) wire.Boot { return 5 }
