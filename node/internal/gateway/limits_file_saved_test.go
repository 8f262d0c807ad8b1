package gateway

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func readTenants(t *testing.T, text string) map[string]Limits {
	t.Helper()
	l := Limiting{File: filepath.Join(t.TempDir(), "tenants")}
	if err := os.WriteFile(l.File, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := l.Validate(); err != nil {
		t.Fatalf("%.60q: %v", text, err)
	}
	return l.Tenants
}

func TestTenantsAsPeopleSaveThem(t *testing.T) {
	want := map[string]Limits{"acme": {TenantSessions: 10, ClientBytes: 1e6}, "007": {TenantSessions: 10}}
	for _, text := range []string{
		"acme: {tenant-sessions: 10, client-bytes: 1000000}\n007: {tenant-sessions: 10}",
		"\uFEFFacme:\r\n  tenant-sessions: \"10\"\r\n  client-bytes: 1MB\r\n007: {tenant-sessions: 010}\r\n",
		"---\nacme: {tenant-sessions: 10, client-bytes: 1 mb}\n---\n007: {tenant-sessions: 10}\n---\n",
		"007: &small {tenant-sessions: 10}\nacme: {<<: *small, client-bytes: 1_000_000}",
		"<<: {acme: {}, \"007\": {tenant-sessions: 10}}\nacme: {tenant-sessions: 10, client-bytes: 1MB}",
	} {
		if got := readTenants(t, text); !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %+v", text, got)
		}
	}
}

func TestManyTenants(t *testing.T) {
	const count = 40_000
	var text strings.Builder
	for i := range count {
		fmt.Fprintf(&text, "tenant%07d: {tenant-rate: 5000}\n", i)
	}
	if got := readTenants(t, text.String()); len(got) != count || got["tenant0039999"].TenantRate != 5000 {
		t.Errorf("%d tenants", len(got))
	}
}

// The keys are released, so none may go or change its meaning.
func TestKeysOfTenants(t *testing.T) {
	got := readTenants(t, "a: {client-rate: 1, client-bytes: 2, tenant-rate: 3, tenant-bytes: 4, tenant-sessions: 5, tenant-logins: 6, tenant-groups: 7}")
	want := Limits{ClientRate: 1, ClientBytes: 2, TenantRate: 3, TenantBytes: 4, TenantSessions: 5, TenantLogins: 6, TenantGroups: 7}
	if got["a"] != want {
		t.Errorf("%+v", got["a"])
	}
}
