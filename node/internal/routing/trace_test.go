package routing

import (
	"testing"

	"imroute/mesh/lane"
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/telemetry/trace"
)

// TestSentPrecedesItsResult: the result of a message can be recorded while its sender is still
// queueing it. The times of the steps keep the order of cause and effect.
func TestSentPrecedesItsResult(t *testing.T) {
	bob, m := wire.ClientID{ID: "bob"}, &wire.Forward{To: "bob", Counter: 1, Traced: true}
	var r Router
	r.Trace = new(trace.Log)
	r.Mesh = hookedMesh{lane: func() *lane.Session {
		r.note(admin.TraceTold, m, wire.NotOwner)
		return nil
	}}
	if _, err := r.Trace.Read(bob, 0, true); err != nil {
		t.Fatal(err)
	}
	r.sendToNode(2, bob, m, nil)
	got, err := r.Trace.Read(bob, 0, false)
	if err != nil || len(got.Steps) != 2 {
		t.Fatal(got, err)
	}
	if told, sent := got.Steps[0], got.Steps[1]; sent.Event != admin.TraceSent || sent.Peer != 2 || sent.Code != wire.NotOwner || sent.At > told.At {
		t.Errorf("%+v", got.Steps)
	}
}
