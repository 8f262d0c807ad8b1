package server

import (
	"strconv"

	"imroute/node/admin"
)

// quotaOf checks the tenant whose quota a call changes.
func (r *request) quotaOf(tenant string) error {
	r.note("tenant", tenant)
	if tenant == admin.EveryTenant {
		return nil
	}
	return checkTenant(tenant)
}

func storeQuotas(r *request) (any, error) {
	return r.s.backend.StoreQuotas(r.ctx)
}

var errNoTenant = admin.Errorf(admin.StatusBadRequest, "tenant is missing").
	WithHint(`name a tenant, "" for the default tenant, or "*" for each tenant that has no quota of its own`)

func setStoreQuota(r *request, q *admin.StoreQuota) (any, error) {
	switch {
	case q.Tenant == nil:
		return nil, errNoTenant
	case q.MaxBytes == nil:
		return nil, admin.Errorf(admin.StatusBadRequest, "max_bytes is missing").WithHint(`give it as a string, or "0" for no limit`)
	}
	r.note("max_bytes", strconv.FormatUint(*q.MaxBytes, 10))
	if err := r.quotaOf(*q.Tenant); err != nil {
		return nil, err
	}
	return done{}, r.s.backend.SetStoreQuota(r.ctx, *q.Tenant, *q.MaxBytes)
}

func removeStoreQuota(r *request) (any, error) {
	if !r.q.Has("tenant") {
		return nil, errNoTenant
	}
	if err := r.quotaOf(r.q.Get("tenant")); err != nil {
		return nil, err
	}
	return done{}, r.s.backend.RemoveStoreQuota(r.ctx, r.q.Get("tenant"))
}
