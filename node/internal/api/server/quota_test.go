package server

import (
	"context"
	"reflect"
	"strings"
	"testing"

	"imroute/node/admin"
)

var someQuotas = admin.StoreQuotas{MaxBytes: 1 << 60, Tenants: []admin.TenantUsage{{Tenant: "acme", Bytes: 7, Messages: 1, MaxBytes: 9, Own: true}}}

func (f *fake) StoreQuotas(ctx context.Context) (admin.StoreQuotas, error) {
	return someQuotas, f.called(ctx, "StoreQuotas")
}

func (f *fake) SetStoreQuota(ctx context.Context, tenant string, maxBytes uint64) error {
	return f.called(ctx, "SetStoreQuota", tenant, maxBytes)
}

func (f *fake) RemoveStoreQuota(ctx context.Context, tenant string) error {
	return f.called(ctx, "RemoveStoreQuota", tenant)
}

func TestQuotaCalls(t *testing.T) {
	b := filled(&fake{})
	s, c := pair(t, b)
	if got, err := c.StoreQuotas(t.Context()); err != nil || !reflect.DeepEqual(got, someQuotas) {
		t.Errorf("got %+v, %v", got, err)
	}
	for _, tenant := range []string{"acme", "", admin.EveryTenant} {
		err := c.SetStoreQuota(t.Context(), tenant, 1<<60)
		if _, args := b.last(); err != nil || !reflect.DeepEqual(args, []any{tenant, uint64(1 << 60)}) {
			t.Errorf("set %q: the backend saw %v: %v", tenant, args, err)
		}
		err = c.RemoveStoreQuota(t.Context(), tenant)
		if _, args := b.last(); err != nil || !reflect.DeepEqual(args, []any{tenant}) {
			t.Errorf("remove %q: the backend saw %v: %v", tenant, args, err)
		}
	}
	// A missing field must not pass for "every tenant" or "no limit".
	for body, names := range map[string]string{
		`{"max_bytes":"1"}`:                "tenant is missing",
		`{"tenant":"acme"}`:                "max_bytes is missing",
		`{"tenant":"a/b","max_bytes":"1"}`: "tenant",
		`{"tenant":"a","max_bytes":"-1"}`:  "max_bytes",
	} {
		if code, out, _ := raw(t, s, "PUT", "/v1/store/quotas", body); code != 400 || !strings.Contains(out, names) {
			t.Errorf("%s: %d %s", body, code, out)
		}
	}
	if code, out, _ := raw(t, s, "DELETE", "/v1/store/quotas", ""); code != 400 {
		t.Errorf("no tenant: %d %s", code, out)
	}
}
