package limitstest

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"imroute/node"
)

const message = "POST /v1/messages"

var httpTrials = map[string]trial{
	"bytes of a payload": request(message, `{"to":"a","payload":"%s"}`, func(n int) string {
		return strings.Repeat(`\u0001`, min(n, 2<<20))
	}),
	"stored messages that one message forwards": request(message, `{"payload":"","to":"a","keep":true,"refs":[%s]}`, func(n int) string {
		return strings.TrimSuffix(strings.Repeat(`{"kind":"user","with":"a","seq":"1"},`, n), ",")
	}),
	"bytes of a body": request("POST /v1/presence", `{"clients":["a"]%s}`, func(n int) string {
		return strings.Repeat(" ", n-len(`{"clients":["a"]}`))
	}),

	"bytes of a stored payload":  request(message, `{"to":"a","keep":true,"timeout_ms":60000,"payload":%s}`, text),
	"bytes of an id":             request(message, `{"payload":"","to":%s}`, text),
	"bytes of a group's name":    request(message, `{"payload":"","kind":"group","to":%s}`, text),
	"bytes of a tenant's name":   request(message, `{"payload":"","to":"a","tenant":%s}`, text),
	"milliseconds of a time-out": request(message, `{"payload":"","to":"a","timeout_ms":%s}`, strconv.Itoa),
	"recipients of one call":     request("POST /v1/messages/many", `{"payload":"","to":%s}`, list),
	"rows of a page":             request("GET /v1/routes?limit=%s", "", strconv.Itoa),
	"bytes of a ban's reason":    request("PUT /v1/bans/b", `{"reason":%s}`, text),
	"bytes of a kick's reason":   request("POST /v1/routes/b/kick", `{"reason":%s}`, text),
	"bytes of an API key's name": request("POST /v1/api-keys", `{"scopes":["send"],"name":%s}`, text),

	"clients in one query for presence":              request("POST /v1/presence", `{"clients":%s}`, list),
	"messages of a conversation in one sync or page": request("GET /v1/users/a/conversations/user/api?limit=%s", "", strconv.Itoa),

	"pages of the feed, of conversations, of retained messages and of bans at a node": tryPages,

	"patterns in a permission list":   tryPatterns,
	"event feeds at a node":           tryStreams,
	"clients that are traced at once": tryTraces,
}

// request tries a size: value takes the place of %s in the call or its body.
func request(call, body string, value func(n int) string) trial {
	return func(t *testing.T, r *rig) {
		size(t, r.stated[0], func(ctx context.Context, n int) error {
			fill := strings.NewReplacer("%s", value(n))
			return r.call(ctx, fill.Replace(call), fill.Replace(body), nil)
		})
	}
}

// ownNode gives a trial a node without the traces of other trials.
func (r *rig) ownNode(t *testing.T, change func(*node.Config)) { r.Node = start(t, change) }

// begin sends a request, given as "METHOD /path".
func (r *rig) begin(ctx context.Context, call, body string) (*http.Response, error) {
	method, path, _ := strings.Cut(call, " ")
	q, err := http.NewRequestWithContext(ctx, method, "http://"+r.Addrs().Admin+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	q.Header.Set("Authorization", "Bearer "+r.AdminToken())
	return http.DefaultClient.Do(q)
}

// call fails if the API refuses the request for its form or size. That somebody is offline, or a
// message gone, is no refusal. It decodes the answer into reply, unless that is nil.
func (r *rig) call(ctx context.Context, call, body string, reply any) error {
	a, err := r.begin(ctx, call, body)
	if err != nil {
		return err
	}
	defer a.Body.Close()
	text, err := io.ReadAll(a.Body)
	if a.StatusCode != http.StatusOK && a.StatusCode != http.StatusNotFound || strings.Contains(string(text), `"bad_request"`) {
		return fmt.Errorf("%s: %.200s", a.Status, text)
	}
	if err != nil || reply == nil {
		return err
	}
	return json.Unmarshal(text, reply)
}

// hang leaves a request open until the test ends. It fails unless the answer begins with status want.
func (r *rig) hang(ctx context.Context, t *testing.T, call, headers string, want int) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", r.Addrs().Admin)
	if err != nil {
		return err
	}
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(patience))
	if _, err := fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: localhost\r\n%s\r\n", call, headers); err != nil {
		return err
	}
	a, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Errorf("%s got no answer: %v", call, err)
		return err
	}
	if a.StatusCode == want {
		return nil
	}
	defer conn.Close()
	text, _ := io.ReadAll(a.Body)
	return fmt.Errorf("%s: %.200s", a.Status, text)
}

func withTokens(cfg *node.Config) { cfg.Dev = false }

func tryPatterns(t *testing.T, r *rig) {
	r.ownNode(t, withTokens)
	patterns := func(n int) string { return strings.ReplaceAll(list(n), `"u`, `"client:u`) }
	request("POST /v1/client-tokens", `{"client":"a","send":%s}`, patterns)(t, r)
}

func tryStreams(t *testing.T, r *rig) {
	r.ownNode(t, nil)
	count(t, r.stated[0], func(ctx context.Context, _ int) error {
		return r.hang(ctx, t, "GET /v1/routes/watch", "", http.StatusOK)
	})
}

func tryTraces(t *testing.T, r *rig) {
	r.ownNode(t, nil)
	size(t, int(time.Hour.Seconds()), func(ctx context.Context, seconds int) error {
		return r.hang(ctx, t, fmt.Sprintf("GET /v1/trace?client=%s&seconds=%d", name(0), seconds), "", http.StatusOK)
	})
	count(t, r.stated[0], func(ctx context.Context, i int) error {
		return r.hang(ctx, t, "GET /v1/trace?client="+name(i), "", http.StatusOK)
	})
}
