package server

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

var someChanges = admin.ChangePage{Next: 1 << 60, Changes: []admin.Change{
	{At: 1 << 60, Type: admin.ChangeMessage, Time: time.Unix(7, 0).UTC(), Kind: wire.ToGroup, To: "lobby", From: "bob", Seq: 7, Payload: new("hi")},
}}

// quietSince is a position after which the fake has no change.
const quietSince = 99

func (f *fake) Changes(ctx context.Context, q admin.ChangeQuery) (admin.ChangePage, error) {
	if q.Since == quietSince {
		return admin.ChangePage{Next: quietSince}, f.called(ctx, "Changes", q)
	}
	return someChanges, f.called(ctx, "Changes", q)
}

func TestChangeCalls(t *testing.T) {
	b := filled(&fake{})
	s, c := pair(t, b)
	for _, q := range []admin.ChangeQuery{
		{Limit: 5}, {Limit: 1000, Since: 1 << 60, Wait: 1500 * time.Millisecond}, {Limit: 5, Now: true, Tenant: new("")}, {Limit: 5, Tenant: new("acme")},
	} {
		got, err := c.Changes(t.Context(), q)
		_, args := b.last()
		if diff := cmp.Diff(someChanges, got) + cmp.Diff([]any{q}, args); err != nil || diff != "" {
			t.Errorf("%+v: %v\n%s", q, err, diff)
		}
	}
	for _, query := range []string{"since=-1", "since=soon", "wait=61", "wait=-1", "wait=NaN", "wait=1h", "limit=1001", "tenant=a:b"} {
		name, _, _ := strings.Cut(query, "=")
		if code, out, _ := raw(t, s, "GET", "/v1/changes?"+query, ""); code != 400 || !strings.Contains(out, name) {
			t.Errorf("%s: %d %s", query, code, out)
		}
	}
	if _, out, _ := raw(t, s, "GET", "/v1/changes?since=abc", ""); !strings.Contains(out, "0 or now") {
		t.Errorf("the error does not name every form of since: %s", out)
	}
	if code, out, _ := raw(t, s, "GET", "/v1/changes?since=99&wait=0.05", ""); code != 200 || out != `{"changes":[],"next":"99","more":false}`+"\n" {
		t.Errorf("after the wait: %d %s", code, out)
	}
	s.watches.TryTake(anOperator, s.cfg.MaxWatches)
	if code, out, _ := raw(t, s, "GET", "/v1/changes?since=99&wait=60", ""); code != 429 {
		t.Errorf("without room to wait: %d %s", code, out)
	}
}

// TestChangesOfOneTenant: a key of one tenant never gets the feed of all.
func TestChangesOfOneTenant(t *testing.T) {
	b := filled(&fake{})
	s := keyed(t, b)
	for _, tenant := range []string{"acme", ""} {
		key := "Bearer " + admin.KeyPrefix + "history@" + tenant
		for _, query := range []string{"", "?tenant=", "?tenant=" + tenant} {
			code, out, _ := raw(t, s, "GET", "/v1/changes"+query, "", "Authorization", key)
			_, args := b.last()
			if diff := cmp.Diff([]any{admin.ChangeQuery{Tenant: &tenant, Limit: admin.DefaultPage}}, args); code != 200 || diff != "" {
				t.Errorf("%q: %d %s\n%s", query, code, out, diff)
			}
		}
		if code, out, _ := raw(t, s, "GET", "/v1/changes?tenant=other", "", "Authorization", key); code != 403 {
			t.Errorf("another tenant: %d %s", code, out)
		}
	}
}
