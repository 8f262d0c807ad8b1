package raftfsm

// maxRecentRules bounds the changes that GroupRules remember. They are in no snapshot.
const maxRecentRules = 4096

// recentRules lists the latest changes of the rules, the newest first.
type recentRules struct {
	changes []GroupRule
	before  *recentRules // nil: earlier ones are forgotten
	count   int          // of changes in this entry and the earlier ones
}

func (r *recentRules) with(changes []GroupRule) *recentRules {
	if r == nil || r.count+len(changes) > maxRecentRules {
		return &recentRules{changes: changes, count: len(changes)}
	}
	return &recentRules{changes: changes, before: r, count: r.count + len(changes)}
}

// ChangedSince returns the rules that commands have named since an earlier state, each once and with its
// present flags, which are 0 for a removed one. Its cost does not depend on the number of rules. known is
// false if the earlier state is too old.
func (g *GroupRules) ChangedSince(earlier *GroupRules) (changed []GroupRule, known bool) {
	if g == nil || earlier == nil {
		return nil, g == earlier
	}
	seen := map[GroupRule]bool{}
	for r := g.recent; r != earlier.recent; r = r.before {
		if r == nil {
			return nil, false
		}
		for _, c := range r.changes {
			c.Flags, c.Clear = g.Flags(c.Tenant, c.Group, c.User), 0
			if !seen[c] {
				seen[c] = true
				changed = append(changed, c)
			}
		}
	}
	return changed, true
}
