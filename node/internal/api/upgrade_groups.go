package api

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/access"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// maxClosing is how many groups the refusal of an upgrade names.
const maxClosing = 50

// prepareGroups precedes the step to a feature level. If that closes groups which are in use, the operator must
// choose between admin.GroupsPrivate and admin.GroupsOpen.
func (s *Service) prepareGroups(ctx context.Context, level uint32, choice string) error {
	rules := s.Access.Rules()
	hasDefault := s.Table.GroupRules().Flags(raftfsm.AllTenants, "", "") != 0
	switch {
	case rules.PrivateByDefault(), rules.UnsetAt(level) == access.Open, hasDefault, choice == admin.GroupsPrivate:
		return nil
	case choice == admin.GroupsOpen:
		return s.proposeGroupRules(ctx, raftfsm.GroupRule{Tenant: raftfsm.AllTenants, Flags: raftfsm.GroupOpen})
	}
	closing := closingGroups{rules: s.Table.GroupRules(), names: map[string]bool{}}
	if err := s.findGroupsInUse(ctx, &closing); err != nil {
		return err
	}
	if len(closing.names) == 0 {
		return nil
	}
	return admin.Errorf(admin.StatusConflict, "feature level %d makes the groups without a setting private, "+
		"which concerns these: %s", level, &closing).
		WithHint("nothing was changed. A private group admits its members, and clients whom a token's join list, " +
			"the join hook or an ACL file allows. Open single groups with `imctl group set GROUP --access open`, " +
			"then repeat this with --groups private. With --groups open, all of them stay open")
}

// closingGroups collects the groups to which no setting applies.
type closingGroups struct {
	rules *raftfsm.GroupRules
	names map[string]bool
	more  bool // than names has
}

// add notes something that is governed like a group. An empty group stands for all of the tenant.
func (c *closingGroups) add(tenant, group, name string) {
	if c.rules.Of(tenant, group)&raftfsm.GroupAccess != 0 {
		return
	}
	if tenant != "" {
		name += fmt.Sprintf(" (tenant %s)", tenant)
	}
	if len(c.names) >= maxClosing && !c.names[name] {
		c.more = true
		return
	}
	c.names[strings.Clone(name)] = true
}

func (c *closingGroups) String() string {
	text := strings.Join(slices.Sorted(maps.Keys(c.names)), ", ")
	if c.more {
		text += ", and more"
	}
	return text
}

// findGroupsInUse adds the groups that have sessions or persistent members, and what MQTT clients use.
func (s *Service) findGroupsInUse(ctx context.Context, c *closingGroups) error {
	tenants := map[string]bool{"": true} // the store lists only those with messages
	for t := range s.Table.Grab().LiveTopics {
		tenants[t.Tenant] = true
		switch t.Kind {
		case wire.TopicGroup:
			c.add(t.Tenant, t.Name, t.Name)
		case wire.TopicFilter, wire.TopicShare:
			c.add(t.Tenant, "", "the topics of MQTT filters")
		default:
		}
	}
	usage, err := s.read(ctx, store.UsageQuery{})
	if err != nil {
		return err
	}
	for _, u := range usage.Usage {
		tenants[u.Tenant] = true
	}
	for tenant := range tenants {
		if err := s.findRooms(ctx, tenant, c); err != nil {
			return err
		}
	}
	stats, err := s.Stored.Stats(ctx)
	if stats.Sessions > 0 || stats.Retained > 0 {
		c.names["the topics of stored MQTT sessions and retained messages"] = true
	}
	return err
}

func (s *Service) findRooms(ctx context.Context, tenant string, c *closingGroups) error {
	q := store.RoomsQuery{Tenant: tenant, Limit: store.MaxPage}
	for !c.more && tenant != store.EveryTenant && c.rules.Flags(tenant, "", "") == 0 {
		page, err := s.read(ctx, q)
		if err != nil || len(page.Rooms) == 0 {
			return err
		}
		for _, room := range page.Rooms {
			c.add(tenant, room.Group, room.Group)
			q.After = room.Group
		}
	}
	return nil
}
