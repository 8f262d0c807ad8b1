package storetest

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/api"
	"imroute/node/internal/test/kit/testcluster"
)

// TestStoredFrames checks what docs/reference/protocol.md tells authors of clients about stored
// conversations.
func TestStoredFrames(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		login := func(id string, instance uint64) *testcluster.Raw {
			r := c.RawLoginFrame(n, &wire.Frame{Type: wire.TypeLogin, Client: id, Instance: instance, Attempt: 1, Version: wire.ProtocolVersion, Keep: 1})
			r.Want(wire.TypeWelcome)
			return r
		}
		alice := login("alice/phone", 1)
		says := func(f wire.Frame, code wire.Code, seq uint64) *wire.Frame {
			t.Helper()
			f.Type = wire.TypeSend
			got, _ := alice.Ask(f)
			if got.Code != code || got.Seq != seq {
				t.Errorf("message %d: %+v, want %s and number %d", f.ID, got, code, seq)
			}
			return got
		}
		says(wire.Frame{To: "bob", ID: 2, Keep: 1, Payload: []byte("one")}, wire.Stored, 1)
		says(wire.Frame{To: "bob", ID: 4, Keep: 1, Payload: []byte("two")}, wire.Stored, 2)
		says(wire.Frame{To: "bob", ID: 2, Keep: 1, Payload: []byte("one")}, wire.Stored, 1) // repeated
		says(wire.Frame{To: "bob", ID: 3, Keep: 1}, wire.OutOfOrder, 0)
		says(wire.Frame{To: "bob/phone", ID: 5, Keep: 1}, wire.BadRequest, 0)

		bob := login("bob", 2)
		synced, got := bob.Ask(wire.Frame{Type: wire.TypeSync, ID: 1})
		if len(got) != 3 || got[0].Type != wire.TypeHead || got[0].Seq != 2 || got[0].Count != 2 || got[0].First != 1 {
			t.Fatalf("sync: %+v", got)
		}
		if one, two := got[1], got[2]; string(one.Payload) != "one" || one.At >= two.At || two.At != synced.At || two.Time == 0 || two.To != "bob" {
			t.Errorf("sync: %+v, %+v, %+v", one, two, synced)
		}
		if _, own := alice.Ask(wire.Frame{Type: wire.TypeSync, ID: 6}); len(own) != 1 || own[0].Type != wire.TypeHead {
			t.Errorf("alice wants the head of her conversation, and not her own messages: %+v", own)
		}
		bob.Ask(wire.Frame{Type: wire.TypeMark, To: "alice", Seq: 2, ID: 2})
		if f := alice.Want(wire.TypeMark); f.To != "bob" || f.Client != "bob" || f.Seq != 2 || f.At <= synced.At {
			t.Errorf("alice hears %+v", f)
		}
		says(wire.Frame{To: "bob", ID: 7, Keep: 1, Refs: []wire.Ref{{To: "bob", Seq: 1}}}, wire.Stored, 3)
		if f := bob.Want(wire.TypeDeliver); f.Seq != 3 || len(f.Refs) != 1 {
			t.Errorf("bob gets %+v", f)
		}
		if _, named := bob.Ask(wire.Frame{Type: wire.TypeFetch, To: "alice", ID: 3, RefsOf: 3}); len(named) != 1 || string(named[0].Payload) != "one" {
			t.Errorf("message 3 passes on %+v", named)
		}
		alice.Ask(wire.Frame{Type: wire.TypeRecall, To: "bob", Seq: 1, ID: 8})
		if f := bob.Want(wire.TypeRecall); f.To != "alice" || f.Client != "alice/phone" || f.Seq != 1 {
			t.Errorf("bob hears %+v", f)
		}
		says(wire.Frame{To: "bob", ID: 9, Keep: 1, Refs: []wire.Ref{{To: "bob", Seq: 1}}}, wire.Gone, 0)
		_, page := bob.Ask(wire.Frame{Type: wire.TypeFetch, To: "alice", ID: 4, Before: 3, Limit: 5})
		if len(page) != 2 || page[0].Code != wire.Gone || len(page[0].Payload) != 0 || page[1].Seq != 2 || page[1].Re != 4 {
			t.Errorf("the page before message 3: %+v", page)
		}
		if f, _ := bob.Ask(wire.Frame{Type: wire.TypeFetch, Kind: wire.ToGroup, To: "lobby", ID: 5}); f.Code != wire.Forbidden {
			t.Errorf("the group of others: %+v", f)
		}
	})
}

// TestIDsOfTheAPI: a client's high message id must not make the API's next id look late.
func TestIDsOfTheAPI(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		for i, name := range []string{"shop", "shop (api)", "shop/api"} {
			r := c.RawLogin(n, name, 77, 1)
			r.Want(wire.TypeWelcome)
			if f, _ := r.Ask(wire.Frame{Type: wire.TypeSend, To: "bob", ID: 1000, Keep: 1}); f.Code != wire.Stored {
				t.Fatalf("%s: %+v", name, f)
			}
			m := api.Message{
				From: "shop", To: wire.ClientID{ID: "bob"}, Keep: true, Timeout: patience, ID: wire.MessageID{Instance: 77, Counter: uint64(i + 1)},
			}
			if got, err := n.Parts().SendMessage(c.Ctx, m, false, nil); err != nil || got.Code != wire.Stored {
				t.Errorf("after a message of %s: %+v, %v", name, got, err)
			}
		}
	})
}
