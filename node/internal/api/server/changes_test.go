package server

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"imroute/node/admin"
)

// storeInTenants stores one message in each tenant.
func storeInTenants(t *testing.T, c *admin.Client, tenants ...string) {
	for _, tenant := range tenants {
		checker{t}.get(c.Send(t.Context(), admin.SendRequest{Tenant: tenant, Kind: "user", To: "bob", Payload: new("hi"), Keep: true}))
	}
}

func tenantsOf(page admin.ChangePage) (tenants []string) {
	for _, change := range page.Changes {
		tenants = append(tenants, change.Tenant)
	}
	return tenants
}

func TestChangeCalls(t *testing.T) {
	s, c := pair(t, withService(t))
	must := checker{t}
	storeInTenants(t, c, "acme", "", "other")
	first := must.get(c.Changes(t.Context(), admin.ChangeQuery{Limit: 1}))
	must.equal(tenantsOf(first), []string{"acme"})
	for _, tt := range []struct {
		q    admin.ChangeQuery
		want []string
	}{
		{admin.ChangeQuery{Limit: 1000, Since: first.Next, Wait: admin.MaxChangeWait}, []string{"", "other"}},
		{admin.ChangeQuery{Tenant: new("")}, []string{""}},
		{admin.ChangeQuery{Tenant: new("acme")}, []string{"acme"}},
		{admin.ChangeQuery{Now: true}, nil},
	} {
		must.equal(tenantsOf(must.get(c.Changes(t.Context(), tt.q))), tt.want)
	}
	last := must.get(c.Changes(t.Context(), admin.ChangeQuery{Now: true})).Next
	for _, query := range []string{"since=-1", "since=soon", "wait=61", "wait=-1", "wait=NaN", "wait=1h", "limit=1001", "tenant=a:b"} {
		name, _, _ := strings.Cut(query, "=")
		if code, out, _ := raw(t, s, "GET", "/v1/changes?"+query, ""); code != 400 || !strings.Contains(out, name) {
			t.Errorf("%s: %d %s", query, code, out)
		}
	}
	if _, out, _ := raw(t, s, "GET", "/v1/changes?since=abc", ""); !strings.Contains(out, "0 or now") {
		t.Errorf("the error does not name every form of since: %s", out)
	}
	if code, out, _ := raw(t, s, "GET", "/v1/changes?since=now&wait=0.05", ""); code != 200 ||
		out != fmt.Sprintf(`{"changes":[],"next":"%d","more":false}`+"\n", last) {
		t.Errorf("after the wait: %d %s", code, out)
	}
	s.watches.TryTake(anOperator, s.cfg.MaxWatches)
	if code, out, _ := raw(t, s, "GET", "/v1/changes?since=now&wait=60", ""); code != 429 {
		t.Errorf("without room to wait: %d %s", code, out)
	}
}

// TestChangesOfOneTenant: a key of one tenant never gets the feed of all.
func TestChangesOfOneTenant(t *testing.T) {
	s := keyed(t, withService(t))
	storeInTenants(t, dial(t, s.Addr()), "acme", "", "other")
	for _, tenant := range []string{"acme", ""} {
		key := "Bearer " + admin.KeyPrefix + "history@" + tenant
		for _, query := range []string{"", "?tenant=", "?tenant=" + tenant} {
			code, out, _ := raw(t, s, "GET", "/v1/changes"+query, "", "Authorization", key)
			var page admin.ChangePage
			if err := json.Unmarshal([]byte(out), &page); err != nil || !slices.Equal(tenantsOf(page), []string{tenant}) {
				t.Errorf("%q: %d %s", query, code, out)
			}
		}
		if code, out, _ := raw(t, s, "GET", "/v1/changes?tenant=other", "", "Authorization", key); code != 403 {
			t.Errorf("another tenant: %d %s", code, out)
		}
	}
}
