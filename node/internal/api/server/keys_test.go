package server

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

// keyed is a server with an operators' token and API keys. The text of each key names its
// permissions.
func keyed(t *testing.T, b Backend) *Server {
	return start(t, b, func(c *config) {
		c.DevMode = false
		c.fake().checkKey = func(key string) (k api.Key, ok bool) {
			scopes, tenant, bound := strings.Cut(strings.TrimPrefix(key, admin.KeyPrefix), "@")
			s, err := wire.ParseScopes(scopes)
			return api.Key{ID: "k", Scopes: s, Tenant: tenant, OneTenant: bound}, err == nil
		}
	})
}

// TestScopes tries every route with every scope. The wrong scope is refused by name, before any
// work is done. The right scope, the scope admin and the operators' token are accepted.
func TestScopes(t *testing.T) {
	b := filled(&fake{})
	s := keyed(t, b)
	all := []wire.Scope{wire.ScopeSend, wire.ScopePresence, wire.ScopeGroups, wire.ScopeKick, wire.ScopeAssign, wire.ScopeAdmin, wire.ScopeRead, wire.ScopeMetrics, wire.ScopeTokens, wire.ScopeHistory}
	tried := map[wire.Scope]int{}
	for i := range s.routes {
		rt := &s.routes[i]
		if rt.open {
			continue
		}
		path := strings.NewReplacer("{node}", "n1", "{id}", "x", "{client}", "bob", "{group}", "g", "{user}", "bob", "{kind}", "group", "{with}", "g", "{seq}", "1", "{key}", "k", "*", "cmdline").Replace(rt.path)
		for _, scope := range all {
			before := b.count()
			// An unknown parameter stops each accepted request before the backend.
			code, body, _ := raw(t, s, rt.method, path+"?surely_unknown=1", "", "Authorization", "Bearer "+admin.KeyPrefix+scope.String())
			want := rt.scope
			if want == 0 {
				want = wire.ScopeAdmin
			}
			if may := want == anyScope || scope == want || scope == wire.ScopeAdmin; may {
				tried[scope]++
				if code == http.StatusForbidden || code == http.StatusUnauthorized {
					t.Errorf("%s %s with %s: %d %s", rt.method, rt.path, scope, code, body)
				}
				continue
			}
			if code != http.StatusForbidden || !strings.Contains(body, want.String()) || !strings.Contains(body, "forbidden") {
				t.Errorf("%s %s with %s: %d %s", rt.method, rt.path, scope, code, body)
			}
			if b.count() != before {
				t.Errorf("%s %s with %s reached the backend", rt.method, rt.path, scope)
			}
		}
	}
	for _, scope := range all {
		if tried[scope] < 3 { // version, the description and at least one route with this scope
			t.Errorf("%s opens %d routes", scope, tried[scope])
		}
	}
	for _, bad := range []string{admin.KeyPrefix, admin.KeyPrefix + "root", "imk2-send"} {
		if code, _, _ := raw(t, s, "GET", "/v1/version", "", "Authorization", "Bearer "+bad); code != http.StatusUnauthorized {
			t.Errorf("key %q: %d", bad, code)
		}
	}
}

// TestTenantOfKey: a key of one tenant reaches only that tenant, whether the request names the
// tenant or not.
func TestTenantOfKey(t *testing.T) {
	b := &fake{present: make([]admin.Presence, 1)}
	s := keyed(t, b)
	const key = "Bearer " + admin.KeyPrefix + "send,presence,groups,kick,assign,tokens@acme"
	for _, tt := range []struct{ method, path, body string }{
		{"GET", "/v1/presence/bob?tenant=T", ""},
		{"POST", "/v1/presence", `{"tenant":"T","clients":["bob"]}`},
		{"GET", "/v1/assign?client=bob&tenant=T", ""},
		{"GET", "/v1/groups?tenant=T", ""},
		{"GET", "/v1/groups/g/members?tenant=T", ""},
		{"POST", "/v1/groups/g/close", `{"tenant":"T"}`},
		{"POST", "/v1/routes/bob/kick", `{"tenant":"T"}`},
		{"POST", "/v1/messages", `{"tenant":"T","to":"bob","payload":""}`},
		{"POST", "/v1/messages", `{"tenant":"T","kind":"all","payload":""}`},
		{"POST", "/v1/messages/many", `{"tenant":"T","to":["bob"],"payload":""}`},
		{"POST", "/v1/client-tokens", `{"tenant":"T","client":"bob"}`},
	} {
		for tenant, want := range map[string]int{"acme": 200, "": 200, "other": 403} {
			code, body, _ := raw(t, s, tt.method, strings.Replace(tt.path, "=T", "="+tenant, 1), strings.Replace(tt.body, `"T"`, `"`+tenant+`"`, 1), "Authorization", key)
			if code != want {
				t.Errorf("%s %s for tenant %q: %d %s", tt.method, tt.path, tenant, code, body)
				continue
			}
			if want != 200 {
				continue
			}
			_, args := b.last()
			said, err := json.Marshal(args)
			if err != nil || !strings.Contains(strings.ToLower(string(said)), `"tenant":"acme"`) {
				t.Errorf("%s %s for tenant %q reached the backend as %s %v", tt.method, tt.path, tenant, said, err)
			}
		}
	}
}

// TestNamedOperator: an operator with an API key shows in the audit log by name.
func TestNamedOperator(t *testing.T) {
	var log logBuffer
	s := start(t, &fake{}, func(c *config) {
		c.DevMode, c.Logger = false, log.logger()
		c.fake().checkKey = func(string) (api.Key, bool) { return api.Key{ID: "k7", Name: "ann", Scopes: wire.ScopeAdmin}, true }
	})
	if code, body, _ := raw(t, s, "POST", "/v1/nodes/n1/drain", "{}", "Authorization", "Bearer "+admin.KeyPrefix+"x"); code != http.StatusOK {
		t.Fatal(code, body)
	}
	if l := log.lines(t, "audit"); len(l) != 1 || l[0]["key"] != "k7" || l[0]["key_name"] != "ann" || l[0]["action"] != "node.drain" {
		t.Errorf("audit lines %v", l)
	}
}

func TestBackendInput(t *testing.T) {
	b := &fake{present: make([]admin.Presence, 2)}
	s, _ := pair(t, b)
	for _, tt := range []struct{ method, path, body, want string }{
		{"GET", "/v1/assign", "", `\"client\" is missing`},
		{"GET", "/v1/assign?client=a*", "", "client"},
		{"GET", "/v1/assign?client=a&transport=udp", "", "want tcp or ws"},
		{"POST", "/v1/presence", `{}`, "names 0 clients"},
		{"POST", "/v1/presence", `{"clients":["a","a"]}`, "twice"},
		{"POST", "/v1/presence", `{"clients":[""]}`, "clients"},
		{"POST", "/v1/messages/many", `{"to":[],"payload":"x"}`, "names 0 clients"},
		{"POST", "/v1/messages/many", `{"to":["a"]}`, `\"payload\" is missing`},
		{"POST", "/v1/api-keys", `{"scopes":[]}`, "no scope is given"},
		{"POST", "/v1/api-keys", `{"scopes":["root"]}`, `scope \"root\" is not known`},
		{"POST", "/v1/api-keys", `{"scopes":["admin"],"tenant":"acme"}`, "cannot be bound to a tenant"},
		{"POST", "/v1/api-keys", `{"scopes":["send","metrics"],"tenant":"acme"}`, "the scope metrics is for the whole cluster"},
		{"POST", "/v1/api-keys", `{"scopes":["send"],"ttl_seconds":4000000000}`, "ttl_seconds"},
		{"POST", "/v1/cluster/rebalance", `{"rate":100001}`, "rate"},
	} {
		code, body, _ := raw(t, s, tt.method, tt.path, tt.body)
		if code != http.StatusBadRequest || !strings.Contains(body, tt.want) {
			t.Errorf("%s %s %s: %d %s, want %q", tt.method, tt.path, tt.body, code, body, tt.want)
		}
	}
	if n := b.count(); n != 0 {
		t.Errorf("%d of them reached the backend", n)
	}
}
