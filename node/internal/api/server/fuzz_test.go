package server

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

// FuzzRequest sends any request to the whole server and a real node. The answer is JSON of this API, and
// no internal error. Every message that passes the server's checks is valid.
func FuzzRequest(f *testing.F) {
	f.Add("POST", "/v1/messages", []byte(`{"to":"bob","payload":"hi","ack":"client","timeout_ms":5,"id":"00000000000000ff.7"}`))
	f.Add("POST", "/v1/messages", []byte(`{"to":"bob/x","payload_b64":"AP8="}`))
	f.Add("POST", "/v1/messages", []byte(`{"to":{"a":[1e999]},"payload":"\ud800"}`))
	f.Add("PUT", "/v1/cluster/settings", []byte(`{"duplicate_login":"reject","target_voters":5}`))
	f.Add("POST", "/v1/nodes/n1/drain", []byte(`{"cancel":true}`))
	f.Add("POST", "/v1/routes/alice%2Fphone/kick", []byte(`{"tenant":"t","reason":"r"}`))
	f.Add("POST", "/v1/client-tokens", []byte(`{"client":"a","ttl_seconds":1}`))
	f.Add("POST", "/v1/messages/many", []byte(`{"to":["bob","eve"],"payload":"hi","id":"00000000000000ff.7"}`))
	f.Add("POST", "/v1/presence", []byte(`{"tenant":"t","clients":["bob","eve"]}`))
	f.Add("POST", "/v1/api-keys", []byte(`{"scopes":["send","kick"],"tenant":"","ttl_seconds":5,"name":"n"}`))
	f.Add("POST", "/v1/cluster/rebalance", []byte(`{"rate":5}`))
	f.Add("GET", "/v1/assign?client=a%2Fb&transport=ws&tenant=t", []byte{})
	f.Add("GET", "/v1/routes/%73tats?tenant=t&consistency=local&all_nodes=1", []byte{})
	f.Add("GET", "/v1/routes?limit=5&prefix=%ff&cursor=c&node=n", []byte("{}"))
	f.Add("DELETE", "/v1/nodes/%2e%2e?force=", []byte(nil))
	b := withService(f)
	b.handlers = map[string]handler{"sendMessage": body(checkedSend)}
	for _, id := range []string{"leaveCluster", "restartNode", "demoteNode"} { // the node has to stay
		b.handlers[id] = forcible(func(*api.Service, context.Context, string, bool) (admin.Node, error) { return admin.Node{}, nil })
	}
	b.handlers["removeNode"] = b.handlers["leaveCluster"]
	s := unopened(f, b, func(c *config) { c.MaxPayload = 1 << 10 })
	f.Fuzz(func(t *testing.T, method, target string, body []byte) {
		u, err := url.ParseRequestURI(target)
		if err != nil || u.Host != "" {
			return
		}
		if rt, _, _ := s.find(method, u.EscapedPath()); rt != nil && rt.stream != nil {
			return // its answer is not one JSON value
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second) // a request may ask to wait
		defer cancel()
		req := httptest.NewRequestWithContext(ctx, http.MethodPost, "http://x/", strings.NewReader(string(body)))
		req.Method, req.URL, req.RequestURI = method, u, target
		req.Header.Set("Authorization", "Bearer "+testToken)
		w := httptest.NewRecorder()
		s.ServeHTTP(w, req)
		if !json.Valid(w.Body.Bytes()) {
			t.Fatalf("%d %q", w.Code, w.Body)
		}
		var e admin.ErrorBody
		isError := json.Unmarshal(w.Body.Bytes(), &e) == nil && e.Error.Reason != ""
		if isError && (e.Error.Message == "" || e.Error.Reason.HTTP() != w.Code) {
			t.Fatalf("%d %s", w.Code, w.Body)
		}
		if w.Code == http.StatusInternalServerError {
			t.Fatalf("%s", w.Body)
		}
	})
}

// checkedSend is sendMessage, but it answers an internal error if the service would get a message that breaks
// the promises of api.Message.
func checkedSend(r *request, q *admin.SendRequest) (admin.SendResult, error) {
	m, err := checkMessage(r, q)
	if err != nil {
		return admin.SendResult{}, err
	}
	inBounds := m.Timeout > 0 && m.Timeout <= admin.MaxSendTimeout && len(m.Payload) <= r.s.cfg.MaxPayload && m.Ack <= wire.AckClient
	named := m.ID.Instance != 0 && m.ID.Counter != 0
	validFrom := m.From == "" || wire.ClientID{Tenant: m.To.Tenant, ID: m.From}.Validate() == nil
	if !inBounds || !named || !validFrom || m.Kind == wire.ToClient && m.To.Validate() != nil {
		return admin.SendResult{}, fmt.Errorf("the checks passed %+v", m)
	}
	return sendMessage(r, q)
}

// FuzzClientID: the encoding by Client and the router keep each valid id unchanged.
func FuzzClientID(f *testing.F) {
	for _, id := range []string{"alice", "stats", ".", "..", "a/b", "%2F", "é", "a b+c", "#?&;"} {
		f.Add(id)
	}
	_, c := pair(f, withService(f))
	f.Fuzz(func(t *testing.T, id string) {
		client := wire.ClientID{ID: id}
		if client.Validate() != nil {
			return
		}
		if got, err := c.Route(t.Context(), client, admin.Local, false); err != nil || got.Client != id {
			t.Fatalf("%q: %+v, %v", id, got, err)
		}
	})
}
