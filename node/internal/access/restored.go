package access

import (
	"slices"

	"imroute/raftfsm"
)

// SavedRules are rules for groups from outside the routing table: from a backup, or from the record in a
// database. The keys have no flags.
//
// Nobody knows whether a saved rule is older or newer than the table's, and the messages of either time may
// be in the store. So the two are merged by one rule: a group is private afterwards if it is private in
// either. That includes the defaults. If the table makes all groups private and the backup has an open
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

// Private is raftfsm.GroupRules.Private. Without a group, it returns the tenant's default.
func (s SavedRules) Private(tenant, group string) bool {
	for _, name := range []raftfsm.GroupRule{{Tenant: tenant, Group: group}, {Tenant: tenant}, {Tenant: raftfsm.AllTenants}} {
		if access := s[name] & raftfsm.GroupAccess; access != 0 {
			return access == raftfsm.GroupPrivate
		}
	}
	return false
}

// AccessChanges returns the changes that merge the saved access into the table's. None of them opens a group,
// so they may be applied in parts. The exceptions come first, so that no default closes an open group meanwhile.
func (s SavedRules) AccessChanges(table *raftfsm.GroupRules) []raftfsm.GroupRule {
	var open, private []raftfsm.GroupRule
	merge := func(r raftfsm.GroupRule) {
		r.Flags = raftfsm.GroupOpen
		if s.Private(r.Tenant, r.Group) || table.Private(r.Tenant, r.Group) {
			r.Flags = raftfsm.GroupPrivate
		}
		switch {
		case table.Flags(r.Tenant, r.Group, "")&r.Flags != 0:
		case r.Flags == raftfsm.GroupOpen:
			open = append(open, r)
		default:
			private = append(private, r)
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
	return append(open, private...)
}

// Changes is AccessChanges, followed by the saved mutes, writers and announcements. With keepWriters, a group
// that has announcements in the table gets no further writers. Announcements come last, so a repetition adds the
// writers that an interrupted attempt has left out.
func (s SavedRules) Changes(table *raftfsm.GroupRules, keepWriters bool) []raftfsm.GroupRule {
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
	return slices.Concat(s.AccessChanges(table), users, groups)
}
