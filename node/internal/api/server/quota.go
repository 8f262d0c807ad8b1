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

var errNoTenant = admin.Errorf(admin.StatusBadRequest, "tenant is missing").
	WithHint(`name a tenant, "" for the default tenant, or "*" for each tenant that has no quota of its own`)

func setStoreQuota(r *request, q *admin.StoreQuota) (done, error) {
	switch {
	case q.Tenant == nil:
		return done{}, errNoTenant
	case q.MaxBytes == nil:
		return done{}, admin.Errorf(admin.StatusBadRequest, "max_bytes is missing").WithHint(`give it as a string, or "0" for no limit`)
	}
	r.note("max_bytes", strconv.FormatUint(*q.MaxBytes, 10))
	if err := r.quotaOf(*q.Tenant); err != nil {
		return done{}, err
	}
	return done{}, r.service.SetStoreQuota(r.ctx, *q.Tenant, *q.MaxBytes)
}

func removeStoreQuota(r *request) (done, error) {
	if !r.q.Has("tenant") {
		return done{}, errNoTenant
	}
	if err := r.quotaOf(r.q.Get("tenant")); err != nil {
		return done{}, err
	}
	return done{}, r.service.RemoveStoreQuota(r.ctx, r.q.Get("tenant"))
}
