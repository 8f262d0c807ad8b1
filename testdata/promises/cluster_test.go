// Package promises has stories for what a release's manual promised and its own tests did not show.
//
// Each file has the stories of one release, and uses only that release's names. Package
// node/internal/e2e/behaviourtest runs a file against its release, which proves that the release behaved
// so, and all files against today's code. This file is compiled with every release.
package promises

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
)

// patience ends a story that hangs. No story depends on its length.
const patience = time.Minute

// cluster is one node in development mode.
type cluster struct {
	t    *testing.T
	ctx  context.Context
	node *node.Node
}

func start(t *testing.T) *cluster {
	t.Helper()
	t.Parallel()
	free := node.Bind{Bind: "127.0.0.1:0"}
	n, err := node.Start(t.Context(), node.Config{
		Name: "n1", Data: t.TempDir(), Bootstrap: true, Dev: true, MinFreeDisk: 1,
		Mesh: free, ClientTCP: free, Admin: free, Timings: node.Timings{Lease: 20 * time.Second, Quiet: time.Minute},
	}, nil)
	check(t, err)
	t.Cleanup(func() { check(t, n.Close(context.Background())) })
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return &cluster{t: t, ctx: ctx, node: n}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (c *cluster) dial(cfg client.Config) *client.Client {
	c.t.Helper()
	cfg.Addrs, cfg.Timeout = []string{c.node.Addrs().ClientTCP}, patience
	cl, err := client.Dial(c.ctx, cfg)
	check(c.t, err)
	c.t.Cleanup(func() { _ = cl.Close(c.ctx) }) // the context has ended, so Close does not wait
	return cl
}

// receive waits for the client's next message, which must have that text.
func (c *cluster) receive(cl *client.Client, want string) client.Message {
	c.t.Helper()
	m, err := cl.Receive(c.ctx)
	check(c.t, err)
	if string(m.Payload) != want {
		c.t.Fatalf("%s received %q, want %q", cl.ID().ID, m.Payload, want)
	}
	return m
}

// body is a request to the HTTP API.
type body map[string]any

// result is the answer to a message over HTTP.
type result struct{ ID, Seq string }

func (c *cluster) post(path string, b body) (r result) {
	c.t.Helper()
	b["timeout_ms"] = patience.Milliseconds() / 2
	text, err := json.Marshal(b)
	check(c.t, err)
	resp, err := http.Post("http://"+c.node.Addrs().Admin+path, "application/json", bytes.NewReader(text))
	check(c.t, err)
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		c.t.Fatalf("POST %s %s: %s", path, text, resp.Status)
	}
	check(c.t, json.NewDecoder(resp.Body).Decode(&r))
	return r
}

// way is a request that sends a message, without its payload.
type way struct {
	path string
	body body
}

// waysToIda returns each way over HTTP to ida, who is in the group team.
func waysToIda() map[string]way {
	return map[string]way{
		"client": {"/v1/messages", body{"to": "ida"}},
		"user":   {"/v1/messages", body{"to": "ida", "kind": "user"}},
		"group":  {"/v1/messages", body{"to": "team", "kind": "group"}},
		"many":   {"/v1/messages/many", body{"to": []string{"ida", "olaf"}}},
		"stored": {"/v1/messages", body{"to": "ida", "keep": true}},
	}
}

func (c *cluster) dialIda() *client.Client {
	c.t.Helper()
	return c.dial(client.Config{Client: "ida", Groups: []string{"team"}, Sync: &client.Sync{}})
}

// store sends a stored message, and returns its number.
func (c *cluster) store(from *client.Client, to, text string) uint64 {
	c.t.Helper()
	r, err := from.Send(c.ctx, to, []byte(text), client.Keep())
	check(c.t, err)
	if r.Code != wire.Stored {
		c.t.Fatalf("%q: %v", text, r.Code)
	}
	return r.Seq
}
