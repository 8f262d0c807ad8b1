package livetest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/test/kit/testcluster"
)

// postMessage sends without admin.Client, which would add an id.
func postMessage[R any](t *testing.T, c *testcluster.Cluster, n *node.Node, path string, request any) (result R) {
	t.Helper()
	body, _ := json.Marshal(request)
	r, err := c.HTTP().Post("http://"+n.Addrs().Admin+path, "application/json", bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if err := json.NewDecoder(r.Body).Decode(&result); err != nil || r.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s, %v", body, r.Status, err)
	}
	return result
}

// TestHTTPRepeatWithReturnedID: a request with the id of its result is the same message, also at
// another node.
func TestHTTPRepeatWithReturnedID(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1", testcluster.KeepLease)
		cfg := c.Joining("n2", n1)
		testcluster.KeepLease(&cfg)
		n2 := c.StartNode(cfg)
		api, bob := c.API(n1), c.Dial("bob", n1)
		bob.Joins("lobby")
		plain := func(q admin.SendRequest) admin.SendResult {
			return postMessage[admin.SendResult](t, c, n1, "/v1/messages", q)
		}
		byClient := func(q admin.SendRequest) admin.SendResult {
			r, err := api.Send(c.Ctx, q)
			if err != nil {
				t.Fatal(err)
			}
			return r
		}
		for way, send := range []func(admin.SendRequest) admin.SendResult{plain, byClient} {
			for i, q := range []admin.SendRequest{
				{To: "bob"},
				{To: "bob", From: "shop"},
				{To: "bob", Kind: "user"},
				{To: "bo", Kind: "prefix"},
				{To: "lobby", Kind: "group"},
				{Kind: "all"},
				{Kind: "others", From: "eve"},
				{To: "bob", Keep: true},
				{To: "lobby", Kind: "group", Keep: true},
				{To: "bob", Key: fmt.Sprint("order-", way)},
				{To: "bob", ID: fmt.Sprint("00000000000000a7.", way+1)},
				{To: "bob", ID: fmt.Sprint("00000000000000a8.", way+1), Keep: true},
			} {
				text := fmt.Sprint(way, ".", i)
				q.Payload, q.TimeoutMS = &text, 50_000
				first := send(q)
				if m := bob.Hears(text); m.ID.String() != first.SeenID || q.ID == "" && first.ID != first.SeenID {
					t.Errorf("%+v: the result is %+v, and the message has id %s", q, first, m.ID)
				}
				q.ID = first.ID
				again := postMessage[admin.SendResult](t, c, n2, "/v1/messages", q)
				if again.Code != first.Code || again.ID != first.ID || again.SeenID != first.SeenID || again.Seq != first.Seq {
					t.Errorf("%+v: first %+v, then %+v", q, first, again)
				}
			}
		}

		many := admin.SendManyRequest{To: []string{"bob", "olaf"}, Payload: new("many"), TimeoutMS: 50_000}
		many.ID = postMessage[admin.SendManyResult](t, c, n1, "/v1/messages/many", many).ID
		olaf := c.Dial("olaf", n2)
		again := postMessage[admin.SendManyResult](t, c, n2, "/v1/messages/many", many)
		for _, id := range []string{again.ID, again.Results[1].ID, bob.Hears("many").ID.String(), olaf.Hears("many").ID.String()} {
			if id != many.ID {
				t.Errorf("the id is %s, want %s", id, many.ID)
			}
		}

		t.Log("the id names another message for another sender or tenant")
		first := plain(admin.SendRequest{To: "bob", Keep: true, Payload: new("last"), TimeoutMS: 50_000})
		bob.Hears("last") // and no copy of an earlier message before it
		for _, q := range []admin.SendRequest{{From: "shop"}, {Tenant: "acme"}} {
			q.To, q.Keep, q.ID, q.Payload, q.TimeoutMS = "bob", true, first.ID, new("other"), 50_000
			if r := plain(q); r.Code != wire.Stored || r.At == first.At || r.SeenID == first.SeenID {
				t.Errorf("%+v: first %+v, then %+v", q, first, r)
			}
		}
	})
}
