package livetest

import (
	"cmp"
	"fmt"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/test/kit/testcluster"
)

// TestHTTPKeyAndID: a key names one message, and each result has the id that recipients see.
// A caller's own id comes back beside it.
func TestHTTPKeyAndID(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1", testcluster.KeepLease)
		api, bob := c.API(n), c.Dial("bob", n)
		if err := bob.Join(c.Ctx, "lobby"); err != nil {
			t.Fatal(err)
		}
		send := func(q admin.SendRequest, text string) admin.SendResult {
			t.Helper()
			q.Payload, q.TimeoutMS = &text, 50_000
			r, err := api.Send(c.Ctx, q)
			if err != nil || r.Code != wire.Delivered && r.Code != wire.Stored {
				t.Fatalf("%+v, %v", r, err)
			}
			return r
		}
		for i, q := range []admin.SendRequest{
			{To: "bob"},
			{To: "bob", ID: "00000000000000a7.1"},
			{To: "bob", Kind: "user", Keep: true},
			{To: "lobby", Kind: "group"},
			{To: "lobby", Kind: "group", Keep: true},
			{Kind: "all"},
			{To: "bob", Key: "order-1"},
			{To: "bob", Key: "order-1", From: "shop"},
		} {
			r := send(q, fmt.Sprint(i))
			if m := bob.Hears(fmt.Sprint(i)); m.ID.String() != r.SeenID || r.ID != cmp.Or(q.ID, r.SeenID) {
				t.Errorf("%+v: the result is %+v, and the message has id %s", q, r, m.ID)
			}
			if q.Key == "" {
				continue
			}
			text := "in a chat, the first text counts"
			if q.From == "" { // the back end's own message is a job
				text = fmt.Sprint(i)
			}
			q.ID = r.ID
			if again := send(q, text); again.Seq != r.Seq || again.ID != r.ID || r.Seq == 0 {
				t.Errorf("first %+v, then %+v", r, again)
			}
		}
		many, err := api.SendMany(c.Ctx, admin.SendManyRequest{To: []string{"bob", "eve"}, Payload: new("many"), TimeoutMS: 50_000})
		if m := bob.Hears("many"); err != nil || many.ID != m.ID.String() || many.Results[0].ID != many.ID {
			t.Errorf("%+v, %v; the message has id %s", many, err, m.ID)
		}
		_, err = api.Send(c.Ctx, admin.SendRequest{To: "bob", Payload: new(""), Key: "a", ID: "00000000000000a7.2"})
		if !admin.IsBadRequest(err) {
			t.Errorf("key and id: %v", err)
		}
	})
}
