package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

// keyed is a server with an operators' token and API keys. The text of each key names its
// permissions.
func keyed(t *testing.T, b *stub) *Server {
	return start(t, b, func(c *config) {
		c.DevMode = false
		c.stub().checkKey = func(key string) (k api.Key, ok bool) {
			scopes, tenant, bound := strings.Cut(strings.TrimPrefix(key, admin.KeyPrefix), "@")
			s, err := wire.ParseScopes(scopes)
			return api.Key{ID: "k", Scopes: s, Tenant: tenant, OneTenant: bound}, err == nil
		}
	})
}

// TestScopes tries every route with every scope. The wrong scope is refused by name, before any
// work is done. The right scope, the scope admin and the operators' token are accepted.
func TestScopes(t *testing.T) {
	b := filled(&stub{})
	s := keyed(t, b)
	all := []wire.Scope{wire.ScopeSend, wire.ScopePresence, wire.ScopeGroups, wire.ScopeKick, wire.ScopeAssign, wire.ScopeAdmin, wire.ScopeRead, wire.ScopeMetrics, wire.ScopeTokens, wire.ScopeHistory, wire.ScopeTrace}
	tried := map[wire.Scope]int{}
	for i := range s.routes {
		rt := &s.routes[i]
		if rt.open {
			continue
		}
		path := samplePath(rt)
		for _, scope := range all {
			before := b.count()
			// An unknown parameter stops each accepted request before the service.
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
				t.Errorf("%s %s with %s reached the service", rt.method, rt.path, scope)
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
	b := withService(t)
	s := keyed(t, b)
	const key = "Bearer " + admin.KeyPrefix + "send,presence,groups,kick,assign,tokens@acme"
	const inAcme = `"tenant":"acme"`
	for i, tenant := range []string{"acme", "", "other"} {
		client := fmt.Sprint("bob", i) // only acme has clients, and each round kicks its own
		b.connect(wire.ClientID{Tenant: "acme", ID: client}, "g")
		fillIn := strings.NewReplacer("=T", "="+tenant, `"T"`, `"`+tenant+`"`, "bob", client).Replace
		for _, tt := range []struct{ method, path, body, want string }{
			{"GET", "/v1/presence/bob?tenant=T", "", inAcme},
			{"POST", "/v1/presence", `{"tenant":"T","clients":["bob"]}`, inAcme},
			{"GET", "/v1/assign?client=bob&tenant=T", "", inAcme},
			{"GET", "/v1/groups?tenant=T", "", `"g"`},
			{"GET", "/v1/groups/g/members?tenant=T", "", `"client":"bob"`},
			{"POST", "/v1/groups/g/close", `{"tenant":"T"}`, `"count":1`},
			{"POST", "/v1/messages", `{"tenant":"T","to":"bob","payload":""}`, `"result":"delivered"`},
			{"POST", "/v1/messages", `{"tenant":"T","kind":"all","payload":""}`, `"count":1`},
			{"POST", "/v1/messages/many", `{"tenant":"T","to":["bob"],"payload":""}`, `"delivered":1`},
			{"POST", "/v1/client-tokens", `{"tenant":"T","client":"bob"}`, inAcme},
			{"POST", "/v1/routes/bob/kick", `{"tenant":"T"}`, inAcme},
		} {
			wantCode, want := http.StatusOK, fillIn(tt.want)
			if tenant == "other" {
				wantCode, want = http.StatusForbidden, "alone"
			}
			code, body, _ := raw(t, s, tt.method, fillIn(tt.path), fillIn(tt.body), "Authorization", key)
			if code != wantCode || !strings.Contains(body, want) {
				t.Errorf("%s %s for tenant %q: %d %s, want %s", tt.method, tt.path, tenant, code, body, want)
			}
		}
	}
}

// TestNamedOperator: an operator with an API key shows in the audit log by name.
func TestNamedOperator(t *testing.T) {
	var log logBuffer
	s := start(t, &stub{}, func(c *config) {
		c.DevMode, c.Logger = false, log.logger()
		c.stub().checkKey = func(string) (api.Key, bool) { return api.Key{ID: "k7", Name: "ann", Scopes: wire.ScopeAdmin}, true }
	})
	if code, body, _ := raw(t, s, "POST", "/v1/nodes/n1/drain", "{}", "Authorization", "Bearer "+admin.KeyPrefix+"x"); code != http.StatusOK {
		t.Fatal(code, body)
	}
	if l := log.lines(t, "audit"); len(l) != 1 || l[0]["key"] != "k7" || l[0]["key_name"] != "ann" || l[0]["action"] != "node.drain" {
		t.Errorf("audit lines %v", l)
	}
}
