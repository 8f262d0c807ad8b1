package access

import (
	"slices"

	"imroute/raftfsm"
)

// SavedRules are rules for groups from outside the routing table: from a backup, or from the record in a
// database. The keys have no flags.
//
// Nobody knows whether a saved rule is older or newer than the table's, and the messages of either time may
// be in the store. So the two are merged by one rule: a group gets the stricter of its two
// modes. That includes the defaults. If the table makes all groups private and the backup has an open
// lobby, the lobby stays private. If the backup makes all groups private and the table has an open lobby, it
// becomes private.
type SavedRules map[raftfsm.GroupRule]raftfsm.GroupFlags

// NewSavedRules indexes a list of rules.
func NewSavedRules(rules []raftfsm.GroupRule) SavedRules {
	s := make(SavedRules, len(rules))
	for _, r := range rules {
		s[nameOf(r)] = r.Flags
	}
	return s
}

func nameOf(r raftfsm.GroupRule) raftfsm.GroupRule {
	return raftfsm.GroupRule{Tenant: r.Tenant, Group: r.Group, User: r.User}
}

// ModeOf returns the mode of a group, or unset if no rule applies. Without a group, it returns the tenant's default.
func (s SavedRules) ModeOf(tenant, group string, unset Mode) Mode {
	for _, name := range []raftfsm.GroupRule{{Tenant: tenant, Group: group}, {Tenant: tenant}, {Tenant: raftfsm.AllTenants}} {
		if s[name]&raftfsm.GroupAccess != 0 {
			return modeOf(s[name], unset)
		}
	}
	return unset
}

// Unset says what a group without a setting counts as, on each side of a merge. Open stands for a side that has
// no messages to protect, and leaves the decision to the other.
type Unset struct{ Saved, Table Mode }

// AccessChanges returns the changes that merge the saved access into the table's. None of them goes beyond what
// both sides allow, so they may be applied in parts. The exceptions come first, so that no default closes or opens
// the wrong group meanwhile.
func (s SavedRules) AccessChanges(table *raftfsm.GroupRules, unset Unset) []raftfsm.GroupRule {
	var groups, tenants, cluster []raftfsm.GroupRule
	merge := func(r raftfsm.GroupRule) {
		mode := max(s.ModeOf(r.Tenant, r.Group, unset.Saved), modeOf(table.Of(r.Tenant, r.Group), unset.Table))
		switch mode {
		case modeOf(table.Flags(r.Tenant, r.Group, ""), Granted):
			return
		case Open:
			r.Flags = raftfsm.GroupOpen
		case Members:
			r.Flags = raftfsm.GroupPrivate
		default:
			r.Clear = raftfsm.GroupAccess
		}
		switch {
		case r.Group != "":
			groups = append(groups, r)
		case r.Tenant != raftfsm.AllTenants:
			tenants = append(tenants, r)
		default:
			cluster = append(cluster, r)
		}
	}
	for name, flags := range s {
		if flags&raftfsm.GroupAccess != 0 {
			merge(name)
		}
	}
	for r := range table.All() {
		if r.Flags&raftfsm.GroupAccess != 0 && s[nameOf(r)]&raftfsm.GroupAccess == 0 {
			merge(nameOf(r))
		}
	}
	return slices.Concat(groups, tenants, cluster)
}

// Changes is AccessChanges, followed by the saved mutes, writers and announcements. With keepWriters, a group
// that has announcements in the table gets no further writers. Announcements come last, so a repetition adds the
// writers that an interrupted attempt has left out.
func (s SavedRules) Changes(table *raftfsm.GroupRules, unset Unset, keepWriters bool) []raftfsm.GroupRule {
	var users, groups []raftfsm.GroupRule
	for r, flags := range s {
		r.Flags = flags &^ raftfsm.GroupAccess &^ table.Flags(r.Tenant, r.Group, r.User)
		if keepWriters && table.Flags(r.Tenant, r.Group, "")&raftfsm.GroupAnnouncements != 0 {
			r.Flags &^= raftfsm.GroupWriter
		}
		switch {
		case r.Flags == 0:
		case r.User != "":
			users = append(users, r)
		default:
			groups = append(groups, r)
		}
	}
	return slices.Concat(s.AccessChanges(table, unset), users, groups)
}
