package store

import (
	"cmp"
	"math"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/store/mqttstate"
)

// Usage is what a tenant has stored, and how much it may store. It exists from format 3 on.
type Usage struct {
	Tenant string `cbor:"1,keyasint,omitempty"` // or EveryTenant, which has only a Quota
	// Bytes counts each payload and MessageBytes for each message, until they are deleted.
	Bytes    int64 `cbor:"2,keyasint,omitempty"`
	Messages int64 `cbor:"3,keyasint,omitempty"`
	Quota    int64 `cbor:"4,keyasint,omitempty"` // in bytes; 0: that of EveryTenant applies
}

const (
	// EveryTenant names the quota of each tenant that has none of its own. No tenant has this name.
	EveryTenant = "*"
	// Unlimited is the quota of a tenant that may store any amount.
	Unlimited = math.MaxInt64
	// MessageBytes is what a message counts beside its payload, so that empty ones are not free.
	MessageBytes = 100
)

// Full returns the answer to an op that has reached a limit.
func Full(reached mqttstate.Limit) Answer { return Answer{Code: wire.Full, At: At(reached)} }

// overQuota returns the answer to an op that does not fit the quota of its tenant.
func (d *Txn[K]) overQuota(tenant string) Answer {
	return Full(mqttstate.QuotaOf(cmp.Or(d.usage[tenant].Quota, d.usage[EveryTenant].Quota)))
}

// LimitOf explains an answer with wire.Full.
func LimitOf(a Answer) string { return mqttstate.Limit(a.At).String() }

// Tenants returns the rows of Usage that the ops concern. The store passes them to Limit.
func (d *Txn[K]) Tenants() []string {
	names, seen := []string{EveryTenant}, map[string]bool{}
	for i := range d.ops {
		o := &d.ops[i]
		if (kinds[o.Kind].Space != NeedsNoSpace || o.Kind == End || o.Kind == Claim || o.Kind == Unschedule) && !seen[o.Tenant] {
			names, seen[o.Tenant] = append(names, o.Tenant), true
		}
	}
	return names
}

// Limit makes the Txn refuse what would exceed a quota. rows are those that Tenants named, if
// they exist. Deletions and new quotas count from the next Txn on.
func (d *Txn[K]) Limit(rows []Usage) {
	d.usage = map[string]Usage{}
	for _, u := range rows {
		d.usage[u.Tenant] = u
	}
}

// take counts bytes against the quota of a tenant. It returns false if they do not fit.
func (d *Txn[K]) take(tenant string, bytes int) bool {
	if !d.fits(tenant, bytes) {
		return false
	}
	d.count(tenant, bytes)
	return true
}

// count changes what a tenant has used, for the later ops of the Txn.
func (d *Txn[K]) count(tenant string, bytes int) {
	if d.usage != nil {
		u := d.usage[tenant]
		u.Bytes += int64(bytes)
		d.usage[tenant] = u
	}
}

func (d *Txn[K]) fits(tenant string, bytes int) bool {
	u := d.usage[tenant]
	quota := access.Quota{Own: u.Quota, Default: d.usage[EveryTenant].Quota}
	return d.reserved || quota.MayStore(u.Bytes, int64(bytes))
}

// HasRows reports whether a store has a change, a rule, a quota, or anything that counts for a quota.
func HasRows(ask Asking) (bool, error) {
	for _, q := range []Query{FeedQuery{AllTenants: true, Limit: 1}, RulesQuery{}, UsageQuery{}} {
		r, err := ask(q)
		used := slices.ContainsFunc(r.Usage, func(u Usage) bool { return u.Bytes > 0 || u.Quota > 0 })
		if has := used || len(r.Changes) > 0 || r.More; has || err != nil {
			return has, err
		}
	}
	return false, nil
}
