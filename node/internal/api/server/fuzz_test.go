package server

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

// FuzzRequest sends any request to the whole server. The answer is JSON of this API or the
// backend's answer. Every argument that reaches the backend is valid.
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
	b := &fake{present: make([]admin.Presence, admin.MaxPresence)}
	cfg := testConfig(b)
	cfg.MaxPayload = 1 << 10
	s, err := New(cfg)
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, method, target string, body []byte) {
		u, err := url.ParseRequestURI(target)
		if err != nil || u.Host != "" || strings.Contains(u.Path, "/debug/") || strings.HasSuffix(u.EscapedPath(), "/watch") || u.EscapedPath() == "/v1/openapi.yaml" {
			return
		}
		req := httptest.NewRequest(http.MethodPost, "http://x/", strings.NewReader(string(body)))
		req.Method, req.URL, req.RequestURI = method, u, target
		req.Header.Set("Authorization", "Bearer "+testToken)
		w := httptest.NewRecorder()
		before := b.count()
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
		if b.count() == before {
			return
		}
		if isError {
			t.Fatalf("the request was refused, but reached the backend: %s", w.Body)
		}
		name, args := b.last()
		for _, arg := range args {
			if err := checkArg(arg); err != nil {
				t.Fatalf("%s got %+v: %v", name, arg, err)
			}
		}
	})
}

// checkArg checks the promises that the server makes to a Backend.
func checkArg(arg any) error {
	switch v := arg.(type) {
	case api.Message:
		if v.Timeout <= 0 || v.Timeout > admin.MaxSendTimeout || v.ID.Instance == 0 || v.ID.Counter == 0 || len(v.Payload) > 1<<10 || v.Ack > wire.AckClient {
			return errors.New("out of bounds")
		}
		if v.From != "" {
			if err := (wire.ClientID{Tenant: v.To.Tenant, ID: v.From}).Validate(); err != nil {
				return err
			}
		}
		return v.To.Validate()
	case api.RouteQuery:
		if v.Consistency != admin.Linearizable && v.Consistency != admin.Local {
			return errors.New("consistency")
		}
		return v.Client.Validate()
	case admin.RouteListQuery:
		if v.Limit < 1 || v.Limit > admin.MaxPage || len(v.Prefix) > wire.MaxClientID {
			return errors.New("out of bounds")
		}
	case wire.ClientID:
		return v.Validate()
	case admin.SettingsChange:
		if v == (admin.SettingsChange{}) {
			return errors.New("empty")
		}
	}
	return nil
}

// FuzzClientID: the encoding by Client and the router keep each valid id unchanged.
func FuzzClientID(f *testing.F) {
	for _, id := range []string{"alice", "stats", ".", "..", "a/b", "%2F", "é", "a b+c", "#?&;"} {
		f.Add(id)
	}
	b := &fake{route: admin.Route{Found: true}}
	_, c := pair(f, b)
	f.Fuzz(func(t *testing.T, id string) {
		client := wire.ClientID{ID: id}
		if client.Validate() != nil {
			return
		}
		if _, err := c.Route(t.Context(), client, admin.Local, false); err != nil {
			t.Fatalf("%q: %v", id, err)
		}
		if _, args := b.last(); args[0].(api.RouteQuery).Client != client {
			t.Fatalf("%q: the backend saw %+v", id, args)
		}
	})
}
