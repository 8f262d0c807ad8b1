package admin

import (
	"context"
	"net/http"
	"net/url"
)

// EveryTenant stands for each tenant that has no quota of its own.
const EveryTenant = "*"

// StoreQuotas reports what each tenant has stored, and may store.
type StoreQuotas struct {
	// quota of each tenant that has none of its own; 0: no limit
	MaxBytes uint64        `json:"max_bytes,string"`
	Tenants  []TenantUsage `json:"tenants"` // those with messages or a quota, by name
}

// TenantUsage is one tenant's part of the stored conversations.
type TenantUsage struct {
	Tenant   string `json:"tenant"`           // empty: the default tenant
	Bytes    uint64 `json:"bytes,string"`     // payloads, and 100 bytes for each message
	Messages uint64 `json:"messages,string"`  // recalled ones included
	MaxBytes uint64 `json:"max_bytes,string"` // the quota that applies; 0: no limit
	Own      bool   `json:"own"`              // the quota was set for this tenant
}

// StoreQuota limits what a tenant may store. Messages beyond it are answered "full".
type StoreQuota struct {
	// empty: the default tenant; "*": each tenant that has no quota of its own
	Tenant   *string `json:"tenant"`
	MaxBytes *uint64 `json:"max_bytes,string"` // 0: no limit
}

const quotasPath = "/v1/store/quotas"

// StoreQuotas lists what each tenant has stored, and may store.
func (c *Client) StoreQuotas(ctx context.Context) (StoreQuotas, error) {
	return get[StoreQuotas](ctx, c, quotasPath)
}

// SetStoreQuota sets the quota of a tenant, or of EveryTenant. 0 means no limit. Nothing is
// deleted if the tenant has more already.
func (c *Client) SetStoreQuota(ctx context.Context, tenant string, maxBytes uint64) error {
	return c.do(ctx, call{method: http.MethodPut, path: quotasPath, in: StoreQuota{Tenant: &tenant, MaxBytes: &maxBytes}})
}

// RemoveStoreQuota removes the quota of a tenant, so that the quota of EveryTenant applies. It can
// remove that one, too.
func (c *Client) RemoveStoreQuota(ctx context.Context, tenant string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: quotasPath + "?tenant=" + url.QueryEscape(tenant)})
}
