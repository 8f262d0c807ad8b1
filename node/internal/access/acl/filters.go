package acl

import "strings"

// ReadsAll reports whether a client may read every topic that a filter matches. One rule must allow them all,
// and no rule before it may deny any.
func (l *List) ReadsAll(user, clientID, filter string) bool {
	rules := l.users[user]
	rules = rules[:len(rules):len(rules)] // append must copy
	for _, r := range l.patternsFor(user, clientID) {
		if r.applies(user, filter) {
			rules = append(rules, rule{r.access, string(fill(nil, r.filter, user, clientID))})
		}
	}
	for _, r := range rules {
		switch some, all := matches(r.filter, filter); {
		case r.access == deny && some:
			return false
		case r.access&Read != 0 && all:
			return true
		}
	}
	return false
}

// matches reports whether the filter of a rule matches some of the topics of another filter, and all of them.
func matches(ours, theirs string) (some, all bool) {
	if strings.HasPrefix(ours, "$") != strings.HasPrefix(theirs, "$") {
		return false, false
	}
	a, b := strings.Split(ours, "/"), strings.Split(theirs, "/")
	all = true
	for i := 0; ; i++ {
		switch {
		case i < len(a) && a[i] == "#":
			return true, all
		case i < len(b) && b[i] == "#":
			return true, false
		case i == len(a) || i == len(b):
			return len(a) == len(b), all && len(a) == len(b)
		case a[i] == "+" || a[i] == b[i]:
		case b[i] == "+":
			all = false
		default:
			return false, false
		}
	}
}
