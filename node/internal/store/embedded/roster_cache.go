package embedded

import (
	"strings"
	"sync"

	"imroute/node/internal/base/sortedset"
)

// rosterCache has the members of recently listed groups in the order of their names. The rows are in the order
// of hashes, so each page would have to read and sort them all.
//
// A group enters the cache before its rows are read, and a batch notes its joins and leaves after its rows can be
// read. So the cache misses none. The batch does so before its changes count for State.Last, so a reply has all
// members up to its At.
type rosterCache struct {
	mu     sync.Mutex
	groups map[hash]*cachedRoster
	weight int // of all groups
}

type cachedRoster struct {
	names  *sortedset.Set
	weight int
}

const (
	// rosterCacheNames bounds the memory, at about 40 bytes a name. A larger group is cached alone.
	rosterCacheNames = 1 << 20
	// minRosterWeight accounts for the changes that even a small group may collect.
	minRosterWeight = 1 << 10
)

// memberChange is a join or a leave.
type memberChange struct {
	group hash
	user  string
	in    bool
}

// memberNames returns the members of a group.
func (s *State) memberNames(group hash) *sortedset.Set {
	c := &s.rosters
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.groups == nil {
		c.groups = map[hash]*cachedRoster{}
	}
	if c.groups[group] == nil {
		c.groups[group] = &cachedRoster{names: sortedset.New(func() ([]string, error) { return s.names(rowMember, group, 0) })}
	}
	return c.groups[group].names
}

// weigh notes how many members a group has, and evicts other groups at random if the cache is full.
func (c *rosterCache) weigh(group hash, members int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r := c.groups[group]; r != nil {
		weight := max(members, minRosterWeight)
		c.weight, r.weight = c.weight-r.weight+weight, weight
	}
	for other := range c.groups {
		if c.weight <= rosterCacheNames {
			return
		}
		if other != group {
			c.evictLocked(other)
		}
	}
}

func (c *rosterCache) evictLocked(group hash) {
	c.weight -= c.groups[group].weight
	delete(c.groups, group)
}

func (c *rosterCache) note(changes []memberChange) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range changes {
		if r := c.groups[m.group]; r != nil && !r.names.Note(strings.Clone(m.user), m.in) {
			c.evictLocked(m.group)
		}
	}
}
