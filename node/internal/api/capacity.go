package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/quota"
	"imroute/node/internal/store/coordinator"
	"imroute/raftfsm"
)

// withCaller marks an operator's command if it needs room that tenants share.
func withCaller(ctx context.Context, cmd *raftfsm.Command) *raftfsm.Command {
	switch cmd.Kind {
	case raftfsm.KindBan, raftfsm.KindBlock, raftfsm.KindGroupRules:
		if quota.Of(ctx).Operator {
			cmd.Scopes = wire.ScopeAdmin
		}
	}
	return cmd
}

// usage is how much each tenant has of a limit.
type usage map[string]int

// warning returns the hint for a limit that is nearly reached, or none.
func (u usage) warning(limit quota.Limit, what, remedy string) []string {
	used, most := 0, ""
	for tenant, n := range u {
		if used += n; n > u[most] || n == u[most] && tenant < most {
			most = tenant
		}
	}
	if !limit.Near(used) {
		return nil
	}
	if len(u) > 1 || most != "" {
		remedy = fmt.Sprintf("tenant %q has %d; %s", most, u[most], remedy)
	}
	return []string{limit.Warning(what, used, remedy)}
}

// census has the hints for which all blocks and rules must be read.
type census struct {
	mu    sync.Mutex
	hints []string
	until time.Duration // by clock.Now
}

// censusRest keeps a census for so many times as long as it took, so it costs little in any cluster.
const censusRest = 100

// ruleBytes is what a rule counts beside its names: see raftfsm.MaxGroupRuleBytes.
const ruleBytes = 64

func (c *census) take(table *raftfsm.FSM) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	began := clock.Now()
	if began < c.until {
		return c.hints
	}
	blocks, rules := usage{}, usage{}
	if table.HasBlocks() {
		for _, l := range table.Grab().BlockLists() {
			blocks[l.User.Tenant] += len(l.Blocked)
		}
	}
	for r := range table.GroupRules().All() {
		rules[r.Tenant] += len(r.Tenant) + len(r.Group) + len(r.User) + ruleBytes
	}
	c.hints = slices.Concat(
		blocks.warning(raftfsm.MaxBlocks, "blocks", "remove those of abandoned accounts"),
		rules.warning(raftfsm.MaxGroupRuleBytes, "bytes of the groups' settings", "remove some, or make groups private by default"))
	c.until = began + censusRest*(clock.Now()-began)
	return c.hints
}

// tableHints warns of the table's limits that are nearly reached.
func (s *Service) tableHints() []string {
	bans := usage{}
	for _, b := range s.Table.Bans() {
		bans[b.Client.Tenant]++
	}
	return slices.Concat(
		bans.warning(raftfsm.MaxBans, "bans", "`imctl route bans` shows them"),
		s.census.take(s.Table),
		usage{"": s.Table.Stats().Holdings}.warning(raftfsm.MaxHoldings, "groups and filters, counted once for each node that has them",
			"--tenant-groups limits those of a tenant"),
		usage{"": len(s.Table.APIKeys())}.warning(raftfsm.MaxAPIKeys, "API keys", "revoke those that are not needed"))
}

// maxQuotaHints bounds the tenants that the health check names.
const maxQuotaHints = 10

func hasWorkingWriter(copies []coordinator.Copy) bool {
	return slices.ContainsFunc(copies, func(c coordinator.Copy) bool { return c.Writes && c.Problem == "" })
}

// quotaHints warns of the fullest quotas. Without a working writer it says nothing: checkStore does.
func (s *Service) quotaHints(ctx context.Context, copies []coordinator.Copy) (hints []string) {
	if !hasWorkingWriter(copies) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	quotas, err := s.StoreQuotas(ctx)
	if err != nil {
		return nil
	}
	near := slices.DeleteFunc(quotas.Tenants, func(u admin.TenantUsage) bool { return !quota.Limit(u.MaxBytes).Near(int(u.Bytes)) })
	part := func(u admin.TenantUsage) float64 { return float64(u.Bytes) / float64(u.MaxBytes) }
	slices.SortStableFunc(near, func(a, b admin.TenantUsage) int { return cmp.Compare(part(b), part(a)) })
	for _, u := range near[:min(len(near), maxQuotaHints)] {
		what := fmt.Sprintf("bytes in the quota of tenant %q", u.Tenant)
		if u.Bytes < u.MaxBytes { // a quota refuses before it is used up
			what += fmt.Sprintf(", so messages that need more than %d bytes are already refused", u.MaxBytes-u.Bytes)
		}
		hints = append(hints, quota.Limit(u.MaxBytes).Warning(what, int(u.Bytes), "raise it with `imctl store quota`, or delete messages"))
	}
	return hints
}
