package idempotency

import (
	"testing"

	"imroute/mesh/wire"
)

// Each of these envelopes gives a message another id.
var envelopes = []Envelope{
	{To: "bob"},
	{To: "bob", From: "shop"},
	{To: "bob", Tenant: "acme"},
	{To: "hall", Kind: wire.ToGroup},
	{To: "yard", Kind: wire.ToGroup},
	{To: "hall", Kind: wire.ToService},
	{To: "hall", Kind: wire.ToGroup, From: "news", Keep: true},
}

func TestSeenIDLeadsBackOnlyInItsEnvelope(t *testing.T) {
	for _, instance := range []uint64{1, 0x8c1b5e0f2d3a4000, 1<<64 - 1} {
		id := wire.MessageID{Instance: instance, Counter: marker | instance>>omitted}
		for _, first := range envelopes {
			seen := first.Seen(id)
			for _, again := range envelopes {
				if same := again.Seen(again.Original(seen)) == seen; same != (again == first) {
					t.Errorf("%s of %+v, repeated with %+v, is the same message: %v", seen, first, again, same)
				}
			}
		}
	}
}

func TestNewIDFitsJavaScript(t *testing.T) {
	e, id := envelopes[0], NewMessageID()
	if id.Counter >= 1<<53 || e.Original(e.Seen(id)) != id || e.Original(id) != id {
		t.Errorf("%s is seen as %s", id, e.Seen(id))
	}
}

// Stored messages are recognised by these ids across releases, and a client's id names no message
// of the API.
func TestOwnIDsStay(t *testing.T) {
	for _, counter := range []uint64{1, marker - 1, marker, 2*marker - 1, 2 * marker, 1<<64 - 1} {
		e := Envelope{To: "bob", From: "ida", Keep: true}
		id := wire.MessageID{Instance: wire.Sender(wire.ClientID{ID: "ida"}, counter<<omitted), Counter: counter}
		want := wire.MessageID{Instance: wire.Sender(wire.ClientID{ID: "ida//api"}, id.Instance), Counter: counter}
		if got := e.Seen(e.Original(id)); got != want {
			t.Errorf("%s is seen as %s, want %s", id, got, want)
		}
	}
}
