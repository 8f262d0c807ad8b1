package limitstest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/testdata/kit/wait"
)

// taker takes item number i of a shared limit with a token, and keeps it.
type taker func(ctx context.Context, t *testing.T, r *rig, token string, i int) error

func bearer(token string) string { return "Authorization: Bearer " + token + "\r\n" }

// apiParts has the limits that the callers of the API share, by their row in the manual.
var apiParts = map[string]taker{
	"event feeds at a node": func(ctx context.Context, t *testing.T, r *rig, token string, _ int) error {
		return r.hang(ctx, t, "GET /v1/trace?client=same", bearer(token), http.StatusOK) // one trace, but many streams
	},
	"clients that are traced at once": func(ctx context.Context, t *testing.T, r *rig, token string, i int) error {
		return r.hang(ctx, t, "GET /v1/trace?client="+name(i), bearer(token), http.StatusOK)
	},
	"bans": func(ctx context.Context, t *testing.T, r *rig, token string, i int) error {
		body := "{}"
		if token == r.AdminToken() {
			body = `{"tenant":"greedy"}`
		}
		q, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+r.Addrs().Admin+"/v1/bans/"+name(i), strings.NewReader(body))
		if err != nil {
			return err
		}
		q.Header.Set("Authorization", "Bearer "+token)
		a, err := http.DefaultClient.Do(q)
		if err != nil {
			return err
		}
		defer a.Body.Close()
		if _, err = io.Copy(io.Discard, a.Body); a.StatusCode != http.StatusOK {
			return errors.New(a.Status)
		}
		return err
	},
}

func (r *rig) keyOf(t *testing.T, tenant string) string {
	var made struct{ Key string }
	must(t, r.call(t.Context(), "POST /v1/api-keys", fmt.Sprintf(`{"scopes":["kick","presence","trace"],"tenant":%q}`, tenant), &made))
	return made.Key
}

func (r *rig) awaitHint(t *testing.T, want string) {
	t.Helper()
	wait.Until(t, "the hint "+want, func() bool {
		var status struct{ Hints []string }
		must(t, r.call(t.Context(), "GET /v1/cluster", "", &status))
		return slices.ContainsFunc(status.Hints, func(hint string) bool { return strings.Contains(hint, want) })
	})
}

// tryParts lets one tenant use a whole limit, and expects room for another one and for the operator.
func tryParts(row string) trial {
	return func(t *testing.T, r *rig) {
		r.ownNode(t, withTokens)
		as := func(token string) attempt {
			return func(ctx context.Context, i int) error { return apiParts[row](ctx, t, r, token, i) }
		}
		limit := r.stated[0]
		count(t, limit, as(r.keyOf(t, "greedy")))
		must(t, as(r.keyOf(t, "other")).run(t, 0))
		must(t, as(r.AdminToken()).run(t, limit))
		as(r.keyOf(t, "greedy")).refused(t, limit+1)
		if row == "bans" {
			r.awaitHint(t, `10002 of 10000 bans; tenant "greedy" has 10001`)
		}
	}
}

func TestEachTenantHasAPartOfTheAPI(t *testing.T) {
	rows := page(t)
	for row := range apiParts {
		if row != "bans" { // TestLimits tries those in this way
			t.Run(row, func(t *testing.T) { tryParts(row)(t, &rig{stated: numbers(rows[row])}) })
		}
	}
}

func TestLimitsAreNamed(t *testing.T) {
	r := &rig{Node: start(t, func(cfg *node.Config) { cfg.MaxSessions = 5 })}
	var last *client.Client
	for i := range 4 {
		last = r.connect(t, name(i))
	}
	r.awaitHint(t, "nearly reached: 4 of 5 sessions at node")

	must(t, r.call(t.Context(), "PUT /v1/store/quotas", `{"tenant":"acme","max_bytes":"1000"}`, nil))
	must(t, r.call(t.Context(), message, `{"tenant":"acme","to":"a","keep":true,"timeout_ms":60000,"payload":`+text(700)+`}`, nil))
	r.awaitHint(t, `nearly reached: 800 of 1000 bytes in the quota of tenant "acme", so messages that need more than 200 bytes`)

	must(t, r.call(t.Context(), "PUT /v1/store/quotas", `{"tenant":"","max_bytes":"1"}`, nil))
	result, _ := last.Send(t.Context(), "bob", []byte("hello"), client.Keep(), client.WithTimeout(time.Minute))
	if result.Code != wire.Full || result.Text != "the tenant has reached its quota of 1 bytes" || result.At != 0 {
		t.Errorf("full does not name its limit: %+v", result)
	}
}
