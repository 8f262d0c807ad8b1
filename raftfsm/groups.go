package raftfsm

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	iradix "github.com/hashicorp/go-immutable-radix"

	"imroute/mesh/wire"
)

// Limits of the rules for groups.
const (
	// MaxGroupRuleBytes bounds all rules together. A rule counts with its names and 64 bytes more.
	MaxGroupRuleBytes = 32 << 20
	MaxGroupUsers     = 5000 // muted users and writers of one group

	groupRuleCost = 64
)

// AllTenants is the Tenant of the GroupRule that applies to the whole cluster.
const AllTenants = "*"

// GroupFlags say what a GroupRule demands, one bit each. Bits are append-only.
type GroupFlags uint8

const (
	GroupPrivate       GroupFlags = 1 << iota // only persistent members have access
	GroupOpen                                 // everybody has access, whatever the default is
	GroupAnnouncements                        // only writers and back ends may send
	GroupMuted                                // of a user: may not send
	GroupWriter                               // of a user: may send announcements

	// GroupAccess has the two flags that exclude each other. Without both, the default applies.
	GroupAccess = GroupPrivate | GroupOpen
)

// GroupRule is a rule for a user in a group, for a group if User is empty, or the default for all
// groups of Tenant if Group is empty too. Who is a persistent member is in the store of
// conversations, not in the table.
type GroupRule struct {
	Tenant string     `cbor:"1,keyasint,omitempty"`
	Group  string     `cbor:"2,keyasint,omitempty"`
	User   string     `cbor:"3,keyasint,omitempty"`
	Flags  GroupFlags `cbor:"4,keyasint,omitempty"`
	// Clear is for commands, which clear these flags, set Flags, and leave the others as they are.
	Clear GroupFlags `cbor:"5,keyasint,omitempty"`
}

func (r *GroupRule) check() error {
	group := wire.Topic{Tenant: r.Tenant, Kind: wire.TopicGroup, Name: cmp.Or(r.Group, "any")}
	user := wire.ClientID{ID: cmp.Or(r.User, "any")}
	allowed := GroupMuted | GroupWriter
	switch {
	case r.Group == "" && r.User != "":
		return errors.New("a rule for a user needs a group")
	case user.User() != user.ID:
		return fmt.Errorf("%q names a device: a rule is for a user, and covers all devices", r.User)
	case r.Group == "":
		allowed = GroupAccess
		if r.Tenant == AllTenants {
			group.Tenant = ""
		}
	case r.User == "":
		allowed = GroupAccess | GroupAnnouncements
	}
	if (r.Flags|r.Clear)&^allowed != 0 || r.Flags&GroupAccess == GroupAccess {
		return fmt.Errorf("the flags %#x and %#x do not fit this rule", r.Flags, r.Clear)
	}
	return cmp.Or(group.Validate(), user.Validate())
}

func (c *Command) checkGroupRules() error {
	if len(c.GroupRules) == 0 || len(c.GroupRules) > listChunk {
		return fmt.Errorf("%d rules: want 1 to %d", len(c.GroupRules), listChunk)
	}
	for i := range c.GroupRules {
		if err := c.GroupRules[i].check(); err != nil {
			return err
		}
	}
	return nil
}

// GroupRules are all rules for groups at one moment. They never change, so any goroutine may use
// them. A nil pointer has no rules.
type GroupRules struct {
	tree  *iradix.Tree // from groupKey to GroupFlags
	bytes int          // see MaxGroupRuleBytes

	recent *recentRules
}

// groupKey appends the key of a rule. No name has a zero byte, so keys sort by tenant, group and
// user, and the key of a group begins those of its users.
func groupKey(b []byte, tenant, group, user string) []byte {
	b = append(append(b, tenant...), 0)
	b = append(append(b, group...), 0)
	return append(b, user...)
}

// Flags returns the flags of exactly one rule. It does not allocate.
func (g *GroupRules) Flags(tenant, group, user string) GroupFlags {
	if g == nil {
		return 0
	}
	var key [wire.MaxTenant + wire.MaxTopicName + wire.MaxClientID + 2]byte
	value, _ := g.tree.Get(groupKey(key[:0], tenant, group, user))
	flags, _ := value.(GroupFlags)
	return flags
}

// Of returns the flags that apply to a group: its own, and the default of its tenant or of the
// cluster if it has no access of its own.
func (g *GroupRules) Of(tenant, group string) GroupFlags {
	if g == nil {
		return 0
	}
	flags := g.Flags(tenant, group, "")
	if flags&GroupAccess == 0 {
		flags |= g.Flags(tenant, "", "")
	}
	if flags&GroupAccess == 0 {
		flags |= g.Flags(AllTenants, "", "")
	}
	return flags
}

// Private reports whether only persistent members have access to a group.
func (g *GroupRules) Private(tenant, group string) bool { return g.Of(tenant, group)&GroupPrivate != 0 }

// Len returns the number of rules.
func (g *GroupRules) Len() int {
	if g == nil {
		return 0
	}
	return g.tree.Len()
}

// All yields the rules by tenant, group and user.
func (g *GroupRules) All() iter.Seq[GroupRule] { return g.walk(nil) }

// In yields the rule of a group, and then those of its users by name.
func (g *GroupRules) In(tenant, group string) iter.Seq[GroupRule] {
	return g.walk(groupKey(nil, tenant, group, ""))
}

func (g *GroupRules) walk(prefix []byte) iter.Seq[GroupRule] {
	return func(yield func(GroupRule) bool) {
		if g == nil {
			return
		}
		g.tree.Root().WalkPrefix(prefix, func(key []byte, value any) (stop bool) {
			r := GroupRule{Flags: value.(GroupFlags)}
			var rest string
			r.Tenant, rest, _ = strings.Cut(string(key), "\x00")
			r.Group, r.User, _ = strings.Cut(rest, "\x00")
			return !yield(r)
		})
	}
}

// users counts the rules for users of a group.
func (g *GroupRules) users(tenant, group string) (n int) {
	if g == nil {
		return 0
	}
	prefix := groupKey(nil, tenant, group, "")
	g.tree.Root().WalkPrefix(prefix, func(key []byte, _ any) (stop bool) {
		if len(key) > len(prefix) {
			n++
		}
		return false
	})
	return n
}

// with returns the rules after some changes, and adds to grown the bytes that each tenant gains. A rule
// without flags takes no room.
func (g *GroupRules) with(changes []GroupRule, grown *tally) *GroupRules {
	if g == nil {
		g = &GroupRules{tree: iradix.New()}
	}
	txn, bytes := g.tree.Txn(), g.bytes
	for _, c := range changes {
		key := groupKey(nil, c.Tenant, c.Group, c.User)
		value, had := txn.Get(key)
		flags, _ := value.(GroupFlags)
		if c.Flags&GroupAccess != 0 {
			c.Clear |= GroupAccess
		}
		flags = flags&^c.Clear | c.Flags
		cost := len(c.Tenant) + len(c.Group) + len(c.User) + groupRuleCost
		if had {
			bytes -= cost
			grown.add(c.Tenant, -cost)
		}
		if flags == 0 {
			txn.Delete(key)
			continue
		}
		txn.Insert(key, flags)
		bytes += cost
		grown.add(c.Tenant, cost)
	}
	if bytes == 0 {
		return nil
	}
	return &GroupRules{tree: txn.Commit(), bytes: bytes, recent: g.recent.with(changes)}
}

// SplitGroupRules yields parts of rules, each of which fits one command or one chunk of a snapshot.
func SplitGroupRules(rules iter.Seq[GroupRule]) iter.Seq[[]GroupRule] {
	return slices.Chunk(slices.Collect(rules), listChunk)
}

// changeGroupRules makes all changes, or none if a limit would be exceeded.
func (t *Table) changeGroupRules(changes []GroupRule, operator bool) (Result, []Event) {
	var grown tally
	next := t.groups.with(changes, &grown)
	if !t.hasRoomForRules(next, grown, operator) {
		return refuse(wire.Refused, "the rules for groups have reached their limit of %d MiB: remove some, or set a default for groups",
			MaxGroupRuleBytes>>20), nil
	}
	var events []Event
	counted := map[wire.Topic]bool{}
	for _, c := range changes {
		group := wire.Topic{Tenant: c.Tenant, Kind: wire.TopicGroup, Name: c.Group}
		if (c.Flags|c.Clear)&GroupAccess != 0 {
			events = append(events, Event{Kind: GroupAccessChanged, Topic: group})
		}
		if c.User == "" || c.Flags == 0 || counted[group] {
			continue
		}
		counted[group] = true
		if next.users(c.Tenant, c.Group) > MaxGroupUsers {
			return refuse(wire.Refused, "a group may have %d muted users and writers at most", MaxGroupUsers), nil
		}
	}
	t.groups = next
	for tenant, bytes := range grown {
		t.ruleBytesOf.add(tenant, bytes)
	}
	return Result{Code: wire.OK}, events
}

// hasRoomForRules reports whether each tenant may grow as much as it does with the next rules.
func (t *Table) hasRoomForRules(next *GroupRules, grown tally, operator bool) bool {
	for tenant, more := range grown {
		if !t.fits(claim{limit: MaxGroupRuleBytes, used: next.size() - more, own: t.ruleBytesOf[tenant], more: more, operator: operator}) {
			return false
		}
	}
	return true
}

func (g *GroupRules) size() int {
	if g == nil {
		return 0
	}
	return g.bytes
}

// GroupRules returns the rules as far as this node knows them. It takes no lock.
func (f *FSM) GroupRules() *GroupRules { return f.groups.Load() }
