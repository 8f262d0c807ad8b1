package access

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"imroute/mesh/wire"
	"imroute/node/internal/access/accounts"
	"imroute/node/internal/base/filter"
	"imroute/raftfsm"
)

// A device that nothing confines may publish to every topic, as at Mosquitto, except to a room that it may not read. A
// room is here a group with persistent members. Devices have any number of topics, so a node remembers ranges of names
// that have no room, instead of single names. A tenant without rooms has one such range, which costs one read.

// Room is a group that the store knows.
type Room struct {
	Name       string
	HasMembers bool
}

// keepsOutOfRooms reports whether a client is a device to which no list and no ACL file gives a group without a setting.
func (p *Policy) keepsOutOfRooms(c Client, a *accounts.Account, topic string) bool {
	if !c.IsDevice() || c.OfServer() || p.hasACL(a) || !p.Protects() || p.ModeOf(c.Client().Tenant, topic) != Granted {
		return false
	}
	maySend, _, _ := c.Grants().Send(wire.ToGroup, topic)
	mayRead, _, _ := c.Grants().Subscribe(topic)
	return !maySend && !mayRead && filter.IsGroup(topic)
}

// MayDevicePublish returns why a device may not publish to a topic because that is a room, or nil. It allows everything to
// other clients. a may be nil. It calls willWait before it waits for the store or the join hook.
func (p *Policy) MayDevicePublish(ctx context.Context, c Client, a *accounts.Account, topic string, willWait func()) *wire.Error {
	g, s := p.Guard, MembershipOf(c.Client(), topic)
	if !p.keepsOutOfRooms(c, a, topic) || g.vacant.has(s.Group) || g.knows(s) {
		return nil
	}
	screened := p.ScreensJoins(c)
	if screened && c.Consents().hasVisit(topic, g.fences.Load()) {
		return nil
	}
	willWait()
	switch room, err := g.isRoom(ctx, s.Group); {
	case err != nil:
		return unreadableMembers(topic)
	case !room:
		return nil
	case screened:
		return p.hookAllowsVisit(ctx, c, topic)
	}
	return g.Enter(ctx, s, false, func(bool) {})
}

// isRoom asks the store whether a group has members. If it has none, isRoom remembers the range around its name.
func (g *Guard) isRoom(ctx context.Context, group wire.Topic) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, g.cfg.Wait)
	defer cancel()
	version := g.vacant.version()
	_, last := utf8.DecodeLastRuneInString(group.Name)
	justBelow := group.Name[:len(group.Name)-last]
	around := nameRange{before: afterAllNames}
	for after := ""; ; {
		page, more, err := g.cfg.Members.Rooms(ctx, group.Tenant, after)
		if err != nil {
			return false, err
		}
		for i, room := range page {
			switch order := strings.Compare(room.Name, group.Name); {
			case order == 0 && room.HasMembers:
				return true, nil
			case order < 0 && room.HasMembers:
				around.after = room.Name
			case order > 0 && (room.HasMembers || more && i == len(page)-1):
				around.before = min(around.before, room.Name)
			}
		}
		if !more || around.before != afterAllNames {
			g.vacant.add(group.Tenant, around, version)
			return false, nil
		}
		if after = page[len(page)-1].Name; after < justBelow { // the rooms in between do not matter
			after, around.after = justBelow, justBelow
		}
	}
}

// MemberAdded calls done once no node takes a group for a topic of devices any more. It follows each stored join, and
// does not block.
func (g *Guard) MemberAdded(group wire.Topic, done func(error)) {
	servesMQTT := func(n raftfsm.Node) bool { return n.Addrs.MQTT != "" }
	if !g.policy.PrivateByDefault() || !g.policy.Protects() || !slices.ContainsFunc(g.cfg.Table.Nodes(), servesMQTT) {
		done(nil)
		return
	}
	q := &FenceRequest{Room: &Scope{Tenant: group.Tenant, Group: group.Name}}
	g.start(g.additions, func(ctx context.Context) error { return g.fence(ctx, q) }, done)
}

// nameRange has the names between two others.
type nameRange struct{ after, before string }

// afterAllNames is above every name, because UTF-8 has no such byte.
const afterAllNames = "\xff"

// maxVacantRanges bounds the ranges that a node remembers. Beyond it, the node forgets them all.
const maxVacantRanges = 10_000

// vacantNames has ranges in which no group has members. The zero value is ready, and is safe for concurrent use.
type vacantNames struct {
	mu      sync.RWMutex
	ranges  map[string][]nameRange // by tenant; sorted, and without overlaps
	count   int
	changes uint64 // that an earlier answer of the store may lack
}

// find returns the index of the range that has a name, or the place of such a range.
func find(ranges []nameRange, name string) (int, bool) {
	return slices.BinarySearchFunc(ranges, name, func(r nameRange, name string) int {
		switch {
		case r.before <= name:
			return -1
		case r.after >= name:
			return 1
		}
		return 0
	})
}

func (v *vacantNames) has(group wire.Topic) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	_, found := find(v.ranges[group.Tenant], group.Name)
	return found
}

func (v *vacantNames) version() uint64 {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.changes
}

// add records a range in place of those that overlap it, unless a group may have got a member since version.
func (v *vacantNames) add(tenant string, r nameRange, version uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.changes != version {
		return
	}
	ranges := slices.DeleteFunc(v.ranges[tenant], func(old nameRange) bool { return old.after < r.before && r.after < old.before })
	ranges = append(ranges, nameRange{strings.Clone(r.after), r.before})
	slices.SortFunc(ranges, func(a, b nameRange) int { return cmp.Compare(a.after, b.after) })
	v.putLocked(tenant, ranges)
}

// occupy divides the range that has the name of a new room.
func (v *vacantNames) occupy(group wire.Topic) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.changes++
	ranges := v.ranges[group.Tenant]
	if i, found := find(ranges, group.Name); found {
		whole := ranges[i]
		v.putLocked(group.Tenant, slices.Replace(ranges, i, i+1, nameRange{whole.after, group.Name}, nameRange{group.Name, whole.before}))
	}
}

func (v *vacantNames) putLocked(tenant string, ranges []nameRange) {
	v.count += len(ranges) - len(v.ranges[tenant])
	switch {
	case v.count > maxVacantRanges:
		v.ranges, v.count = nil, 0
	case v.ranges == nil:
		v.ranges = map[string][]nameRange{tenant: ranges}
	default:
		v.ranges[tenant] = ranges
	}
}

func (v *vacantNames) forget() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.changes++
	v.ranges, v.count = nil, 0
}
