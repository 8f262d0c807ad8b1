package api

import (
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/access"
	"imroute/node/internal/base/idempotency"
	"imroute/raftfsm"
)

// accessFlags has the flag for each value of access. admin.AccessDefault has none.
var accessFlags = map[string]raftfsm.GroupFlags{admin.AccessOpen: raftfsm.GroupOpen, admin.AccessMembers: raftfsm.GroupPrivate}

func accessOf(private bool) string {
	if private {
		return admin.AccessMembers
	}
	return admin.AccessOpen
}

// Group returns who has access to a group, and who may write there.
func (s *Service) Group(ctx context.Context, group wire.Topic) (admin.GroupSettings, error) {
	if err := s.fresh(ctx, "who has access to "+group.Name); err != nil {
		return admin.GroupSettings{}, err
	}
	return s.groupSettings(group), nil
}

func (s *Service) groupSettings(group wire.Topic) admin.GroupSettings {
	rules := s.Table.GroupRules()
	own := rules.Flags(group.Tenant, group.Name, "")
	mode := s.Access.Rules().ModeOf(group.Tenant, group.Name)
	out := admin.GroupSettings{
		Group: group.Name, Tenant: group.Tenant, Access: accessOf(mode != access.Open), Grants: mode == access.Granted,
		Inherited: own&raftfsm.GroupAccess == 0, Announcements: own&raftfsm.GroupAnnouncements != 0,
	}
	for r := range rules.In(group.Tenant, group.Name) {
		if r.Flags&raftfsm.GroupMuted != 0 {
			out.Muted = append(out.Muted, r.User)
		}
		if r.Flags&raftfsm.GroupWriter != 0 {
			out.Writers = append(out.Writers, r.User)
		}
	}
	return out
}

// SetGroup returns once the change is in effect on all nodes.
func (s *Service) SetGroup(ctx context.Context, group wire.Topic, change admin.GroupChange) (admin.GroupSettings, error) {
	rule := raftfsm.GroupRule{Tenant: group.Tenant, Group: group.Name}
	if change.Announcements != nil {
		rule = withFlag(rule, raftfsm.GroupAnnouncements, *change.Announcements)
	}
	err := s.setGroupRule(ctx, withAccess(rule, change.Access))
	return s.groupSettings(group), err
}

// SetMuted returns once the change is in effect on all nodes.
func (s *Service) SetMuted(ctx context.Context, group wire.Topic, user string, muted bool) error {
	return s.setGroupRule(ctx, withFlag(userRule(group, user), raftfsm.GroupMuted, muted))
}

// SetWriter returns once the change is in effect on all nodes.
func (s *Service) SetWriter(ctx context.Context, group wire.Topic, user string, writer bool) error {
	return s.setGroupRule(ctx, withFlag(userRule(group, user), raftfsm.GroupWriter, writer))
}

// GroupDefaults returns the access to groups that have no setting of their own.
func (s *Service) GroupDefaults(ctx context.Context) (admin.GroupDefaults, error) {
	if err := s.fresh(ctx, "whether groups are private"); err != nil {
		return admin.GroupDefaults{}, err
	}
	rules := s.Table.GroupRules()
	mode := s.Access.Rules().ModeOf(raftfsm.AllTenants, "")
	out := admin.GroupDefaults{Access: accessOf(mode != access.Open), Grants: mode == access.Granted}
	for r := range rules.All() {
		if r.Group == "" && r.Tenant != raftfsm.AllTenants {
			out.Tenants = append(out.Tenants, admin.GroupDefault{Tenant: &r.Tenant, Access: accessOf(r.Flags&raftfsm.GroupPrivate != 0)})
		}
	}
	return out, nil
}

// SetGroupDefault returns once the change is in effect on all nodes.
func (s *Service) SetGroupDefault(ctx context.Context, tenant, value string) error {
	return s.setGroupRule(ctx, withAccess(raftfsm.GroupRule{Tenant: tenant}, value))
}

func userRule(group wire.Topic, user string) raftfsm.GroupRule {
	return raftfsm.GroupRule{Tenant: group.Tenant, Group: group.Name, User: user}
}

func withFlag(r raftfsm.GroupRule, flag raftfsm.GroupFlags, set bool) raftfsm.GroupRule {
	if set {
		r.Flags |= flag
	} else {
		r.Clear |= flag
	}
	return r
}

// withAccess adds a change of access, unless that is empty.
func withAccess(r raftfsm.GroupRule, value string) raftfsm.GroupRule {
	if value != "" {
		r.Flags |= accessFlags[value]
		r.Clear |= raftfsm.GroupAccess
	}
	return r
}

func (s *Service) setGroupRule(ctx context.Context, rule raftfsm.GroupRule) error {
	cmd := &raftfsm.Command{Kind: raftfsm.KindGroupRules, GroupRules: []raftfsm.GroupRule{rule}, Stamp: idempotency.Of(ctx).Stamp()}
	if _, err := s.propose(ctx, cmd); err != nil {
		return err
	}
	defer s.Coordinator.AwaitRecord(ctx) // after the fence, which must not wait for the database
	if rule.Clear&raftfsm.GroupAccess == 0 {
		return s.fence(ctx, nil)
	}
	return s.fence(ctx, &access.Scope{Tenant: rule.Tenant, Group: rule.Group})
}

func (s *Service) proposeGroupRules(ctx context.Context, rules ...raftfsm.GroupRule) error {
	for part := range raftfsm.SplitGroupRules(slices.Values(rules)) {
		if _, err := s.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindGroupRules, GroupRules: part}); err != nil {
			return err
		}
	}
	return nil
}

// fence returns nil once no node acts on what was valid before a change.
func (s *Service) fence(ctx context.Context, scope *access.Scope) error {
	return unfenced(s.Access.Fence(ctx, scope))
}

const repeatHint = "retry the call; `imctl cluster health` shows what is missing"

func unfenced(err error) error {
	if err == nil {
		return nil
	}
	return &admin.Error{
		Code: wire.Timeout, Status: admin.StatusTimeout, Err: err,
		Text: "the change is stored, but may not be in effect on all nodes yet: " + err.Error(),
		Hint: repeatHint,
	}
}

// fenceRestore follows a restore, which has replaced the members of all groups.
func (s *Service) fenceRestore(ctx context.Context) error {
	if s.Table.GroupRules().Len() == 0 && !s.Access.Rules().PrivateByDefault() {
		return nil
	}
	if err := s.Access.Fence(ctx, &access.Scope{Tenant: raftfsm.AllTenants}); err != nil {
		return admin.Errorf(admin.StatusUnavailable, "the backup is restored, but private groups may still have sessions of users who are not members in it: %v", err).
			WithHint("run the command again, with --replace")
	}
	return nil
}
