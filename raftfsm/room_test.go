package raftfsm

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/testdata/kit/tier"
)

// sharedLimit takes room in steps, of which the limit has a thousand or, for topics, a hundred.
type sharedLimit struct {
	steps   int
	prepare func(*Table)
	command func(tenant string, step int) *Command // nil: a Join
}

var sharedLimits = map[string]sharedLimit{
	"bans": {steps: 1000, command: func(tenant string, step int) *Command {
		return &Command{Kind: KindBan, Ban: Ban{Client: wire.ClientID{Tenant: tenant, ID: fmt.Sprint("u", step)}}}
	}, prepare: func(t *Table) { // each ban copies the list
		for i := range MaxBans - 1000 {
			t.bans = append(t.bans, Ban{Client: wire.ClientID{Tenant: "greedy", ID: fmt.Sprintf("a%05d", i)}})
		}
	}},
	"blocks": {steps: 1000, command: func(tenant string, step int) *Command {
		return &Command{Kind: KindBlock, Blocks: []BlockList{{wire.ClientID{Tenant: tenant, ID: fmt.Sprint("u", step)}, thousandNames}}}
	}},
	"rules": {steps: 1024, command: func(tenant string, step int) *Command {
		c := &Command{Kind: KindGroupRules}
		for i := range 64 { // of 512 bytes
			user := strings.Repeat("u", 512-groupRuleCost-250-len(tenant))
			c.GroupRules = append(c.GroupRules, GroupRule{Tenant: tenant, Group: fmt.Sprintf("%05d%245d", step, i), User: user, Flags: GroupMuted})
		}
		return c
	}},
	"topics": {steps: 100, prepare: func(t *Table) {
		if t.maxHoldings = 100; t.FeatureLevel >= SizeFeatureLevel {
			t.maxHoldings = 80
		}
	}},
}

var thousandNames = func() (names []string) {
	for i := range MaxBlocked {
		names = append(names, fmt.Sprintf("%03d", i))
	}
	return names
}()

// takeAll returns how many steps a tenant gets, from a first one on.
func (l sharedLimit) takeAll(d *driver, tenant string, first int, scopes wire.Scope) (steps int) {
	for ; ; steps++ {
		if l.command == nil {
			join := Op{Kind: Join, Topic: wire.Topic{Tenant: tenant, Kind: wire.TopicGroup, Name: fmt.Sprint(first + steps)}}
			if d.batch(1, join).Ops[0].Code != OpOK {
				return steps
			}
			continue
		}
		c := l.command(tenant, first+steps)
		if c.Scopes = scopes; d.do(c).Code != wire.OK {
			return steps
		}
	}
}

func (l sharedLimit) filled(t *testing.T, level uint32) *driver {
	d := cluster(1)
	d.do(&Command{Kind: KindFeatureLevel, Level: level})
	if l.prepare != nil {
		l.prepare(d.t)
	}
	if got := l.takeAll(d, "greedy", 0, 0); got != l.steps {
		t.Fatalf("level %d: a single tenant gets %d steps, want %d", level, got, l.steps)
	}
	return d
}

func TestEachTenantHasAPart(t *testing.T) {
	for name, l := range sharedLimits {
		t.Run(name, func(t *testing.T) {
			if name == "blocks" || name == "rules" {
				tier.Long(t, "megabytes of commands")
			}
			d := l.filled(t, FilterFeatureLevel)
			if got := l.takeAll(d, "other", 0, 0) + l.takeAll(d, "greedy", l.steps, wire.ScopeAdmin); got > 0 {
				t.Errorf("an old log gives another table: %d more steps", got)
			}

			d = l.filled(t, SizeFeatureLevel)
			for _, tenant := range []string{"second", "third"} {
				if got := l.takeAll(d, tenant, 0, 0); got < l.steps/13 {
					t.Errorf("the %s tenant gets %d steps", tenant, got)
				}
			}
			if got := l.takeAll(d, "greedy", l.steps, 0); got > 0 {
				t.Errorf("the greedy tenant gets %d steps of the reserve", got)
			}
			if got := l.takeAll(d, "greedy", l.steps, wire.ScopeAdmin); l.command != nil && got < l.steps/8 {
				t.Errorf("the operator gets %d steps in the greedy tenant", got)
			}

			u := restored(t, d.t)
			if !maps.Equal(u.blocksOf, d.t.blocksOf) || !maps.Equal(u.ruleBytesOf, d.t.ruleBytesOf) || !maps.Equal(u.held.all, d.t.held.all) {
				t.Errorf("after a snapshot, the tenants have %v, %v and %v", u.blocksOf, u.ruleBytesOf, u.held.all)
			}
		})
	}
}

func TestTenantsGetTheirRoomBack(t *testing.T) {
	d := sharedLimits["topics"].filled(t, SizeFeatureLevel)
	user := wire.ClientID{Tenant: "greedy", ID: "a"}
	d.do(&Command{Kind: KindBlock, Blocks: []BlockList{{user, []string{"b"}}}})
	d.do(&Command{Kind: KindGroupRules, GroupRules: []GroupRule{{Tenant: "greedy", Group: "g", Flags: GroupPrivate}}})
	d.batch(1, Op{Kind: Leave, Topic: wire.Topic{Tenant: "greedy", Kind: wire.TopicGroup, Name: "0"}})
	if got := fmt.Sprint(d.t.blocksOf, d.t.ruleBytesOf, d.t.held.all); got != "map[greedy:1] map[greedy:71] map[greedy:99]" {
		t.Error(got)
	}
	d.do(&Command{Kind: KindUnblock, Blocks: []BlockList{{User: user}}})
	d.do(&Command{Kind: KindGroupRules, GroupRules: []GroupRule{{Tenant: "greedy", Group: "g", Clear: GroupPrivate}}})
	d.do(&Command{Kind: KindNodeUp, Node: 1, Boot: 100})
	if len(d.t.blocksOf)+len(d.t.ruleBytesOf)+len(d.t.held.all)+len(d.t.held.byOwner) > 0 {
		t.Error(d.t.blocksOf, d.t.ruleBytesOf, d.t.held)
	}
}
