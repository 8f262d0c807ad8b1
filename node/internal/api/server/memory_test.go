package server

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
	"imroute/node/internal/base/quota"
)

var anOperator = quota.Claimant{Operator: true}

// useUp takes all of a budget for the operator, and fails if a call has not given its share back.
func useUp(t *testing.T, b *quota.Budget, size int) (release func()) {
	t.Helper()
	var halves [2]quota.Share
	for i := range halves {
		var err error
		if halves[i], err = b.Take(quota.With(t.Context(), anOperator), size/2); err != nil {
			t.Fatal(err)
		}
	}
	return func() {
		halves[0].Release()
		halves[1].Release()
	}
}

func TestLargeCallsWaitForRoom(t *testing.T) {
	s := start(t, filled(&stub{}), func(c *config) { c.RoomWait = time.Millisecond })
	send := func(size int) string { return `{"to":"a","payload":"` + strings.Repeat("x", size) + `"}` }
	for _, c := range []struct {
		method, path, body string
		large              bool
	}{
		{"GET", "/v1/changes", "", true},
		{"GET", "/v1/users/a/conversations/user/b", "", true},
		{"POST", "/v1/messages", send(1 << 20), true},
		{"POST", "/v1/messages", send(1 << 10), false},
		{"GET", "/v1/nodes", "", false},
		{"GET", "/readyz", send(1 << 20), false},
	} {
		bodies, pages := useUp(t, s.bodies, bodyBytes), useUp(t, s.pages, pageBytes)
		if code, out, _ := raw(t, s, c.method, c.path, c.body); (code == http.StatusTooManyRequests) != c.large {
			t.Errorf("%s with %d bytes and without room: %d %s", c.path, len(c.body), code, out)
		}
		bodies()
		pages()
		if code, out, _ := raw(t, s, c.method, c.path, c.body); code == http.StatusTooManyRequests {
			t.Errorf("%s with %d bytes: %d %s", c.path, len(c.body), code, out)
		}
	}
}

func TestEachRouteWithAPayloadTakesTheLargestInEscapes(t *testing.T) {
	s := start(t, filled(&stub{}), nil)
	const message = "/v1/users/a/conversations/user/b/1"
	payload := `"payload":"` + strings.Repeat(`\u0001`, 1<<20) + `"`
	for _, c := range []struct{ method, path, body string }{
		{"POST", "/v1/messages", `{"to":"a",` + payload + `}`},
		{"PUT", message, `{` + payload + `}`},
		{"POST", message + "/append", `{"offset":0,` + payload + `}`},
		{"POST", "/v1/pieces", `{"pieces":[{"from":"a","kind":"user","to":"b","seq":"1","append":{"offset":0,` + payload + `}}]}`},
	} {
		if code, out, _ := raw(t, s, c.method, c.path, c.body); code != http.StatusOK {
			t.Errorf("%s %s: %d %.200s", c.method, c.path, code, out)
		}
	}
}

// TestSlowTenantLeavesRoom lets the keys of one tenant hold all that they can get at a node.
func TestSlowTenantLeavesRoom(t *testing.T) {
	s := start(t, filled(&stub{}), func(c *config) {
		c.RoomWait = time.Millisecond
		c.stub().checkKey = func(token string) (api.Key, bool) {
			tenant := strings.TrimPrefix(token, admin.KeyPrefix)
			return api.Key{ID: tenant, Scopes: wire.ScopeSend | wire.ScopeHistory, Tenant: tenant, OneTenant: true}, true
		}
	})
	slow := quota.Claimant{Tenant: "slow"}
	halves := func(b *quota.Budget, size int) func() func() {
		return func() func() {
			first, _ := b.Take(quota.With(t.Context(), slow), size/2)
			second, _ := b.Take(quota.With(t.Context(), slow), size/2)
			return func() { first.Release(); second.Release() }
		}
	}
	for name, c := range map[string]struct {
		take               func() (release func())
		method, path, body string
	}{
		"bodies": {halves(s.bodies, bodyBytes), "POST", "/v1/messages", `{"to":"a","payload":"` + strings.Repeat("x", 1<<20) + `"}`},
		"pages":  {halves(s.pages, pageBytes), "GET", "/v1/users/a/conversations/user/b", ""},
		"calls": {func() func() {
			s.keyed.TryTake(slow, s.cfg.MaxCalls)
			return func() { s.keyed.Give(slow, s.cfg.MaxCalls) }
		}, "POST", "/v1/messages", `{"to":"a","payload":"x"}`},
	} {
		release := c.take()
		for token, want := range map[string]int{admin.KeyPrefix + "slow": 429, admin.KeyPrefix + "other": 200, testToken: 200} {
			if code, out, _ := raw(t, s, c.method, c.path, c.body, "Authorization", "Bearer "+token); code != want {
				t.Errorf("%s with %s: %d %.200s", name, token, code, out)
			}
		}
		release()
	}
}
