package access

import "imroute/raftfsm"

// Mode says who has access to a group. A greater one admits fewer clients.
type Mode uint8

const (
	// Open admits every client whom its token and the join hook do not refuse.
	Open Mode = iota
	// Granted admits the persistent members, and the clients that have a grant: see Policy.HasGrant. It is the
	// mode of a group without a setting.
	Granted
	// Members admits only the persistent members.
	Members
)

// modeOf returns the mode that flags set, or unset if they have none.
func modeOf(flags raftfsm.GroupFlags, unset Mode) Mode {
	switch flags & raftfsm.GroupAccess {
	case raftfsm.GroupPrivate:
		return Members
	case raftfsm.GroupOpen:
		return Open
	}
	return unset
}

// UnsetAt returns the mode that the groups without a setting had at the feature level of a backup.
func (r TableRules) UnsetAt(level uint32) Mode {
	if r.Dev || level < raftfsm.PrivateFeatureLevel {
		return Open
	}
	return Granted
}

// Unset returns the mode of the groups without a setting.
func (r TableRules) Unset() Mode { return r.UnsetAt(raftfsm.MinFeatureLevel) }

// PrivateByDefault reports whether a group without a setting admits only members and clients with a grant.
func (r TableRules) PrivateByDefault() bool { return r.Unset() == Granted }

// ModeOf returns the mode of a group. Without a group, it returns the tenant's default.
func (r TableRules) ModeOf(tenant, group string) Mode {
	return modeOf(r.Table.GroupRules().Of(tenant, group), r.Unset())
}

// ForMembersOnly reports whether a group has the mode Members.
func (r TableRules) ForMembersOnly(tenant, group string) bool {
	return r.Table.GroupRules().Private(tenant, group)
}

// Private reports whether a group is not open, so that a user can lose access by leaving it.
func (r TableRules) Private(tenant, group string) bool { return r.ModeOf(tenant, group) != Open }
