package access

import (
	"context"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/access/accounts"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/filter"
	"imroute/raftfsm"
)

// A device that nothing confines may publish to every topic, as at Mosquitto, except to a room that it may not read. Only
// the back end makes a room: see Roster.IsRoom. Devices have any number of topics, so a node remembers ranges of names
// that have no room, instead of single names. A tenant without stored groups has one such range, which costs one read.

// keepsOutOfRooms reports whether a client is a device to which no list and no ACL file gives a group without a setting.
func (p *Policy) keepsOutOfRooms(c Client, a *accounts.Account, topic string) bool {
	if !c.IsDevice() || c.OfServer() || p.hasACL(a) || p.ModeOf(c.Client().Tenant, topic) != Granted {
		return false
	}
	maySend, _, _ := c.Grants().Send(wire.ToGroup, topic)
	mayRead, _, _ := c.Grants().Subscribe(topic)
	return !maySend && !mayRead && filter.IsGroup(topic)
}

// MayDevicePublish returns why a device may not publish to a topic because that is a room, or nil. It allows everything to
// other clients. a may be nil. It calls willWait before it waits for the store or the join hook. It returns
// ErrRoomsUnknown if the store does not answer.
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
		return ErrRoomsUnknown
	case !room:
		return nil
	case screened:
		return p.hookAllowsVisit(ctx, c, topic)
	}
	return g.Enter(ctx, s, false, func(bool) {})
}

// ErrRoomsUnknown says that a device's topic may be a room. A message that may be lost can still go to the other devices,
// which get whatever devices publish.
var ErrRoomsUnknown = wire.Errorf(wire.Unavailable, "this node cannot read at the moment whether the topic is a private room")

// RoomsAreUnknown reports whether MayDevicePublish would need the store while WatchForStore is in progress. It does not wait.
func (p *Policy) RoomsAreUnknown(c Client, a *accounts.Account, topic string) bool {
	g, s := p.Guard, MembershipOf(c.Client(), topic)
	return g.storeIsAway.Load() && p.keepsOutOfRooms(c, a, topic) && !g.vacant.has(s.Group) && !g.knows(s)
}

// storeRetryPause precedes each read of WatchForStore.
const storeRetryPause = 250 * time.Millisecond

// WatchForStore follows ErrRoomsUnknown. It repeats the read in the background until the store answers, so that not each
// message waits for a time-out.
func (g *Guard) WatchForStore(group wire.Topic) {
	if !g.storeIsAway.CompareAndSwap(false, true) {
		return
	}
	group.Name = strings.Clone(group.Name)
	g.tasks.Go(func() {
		defer g.storeIsAway.Store(false)
		for clock.Sleep(g.ctx, storeRetryPause) {
			if _, err := g.isRoom(g.ctx, group); err == nil {
				return
			}
		}
	})
}

// MayPublishWillOfAccount is MayDevicePublish for a will that is due, whose topic may have become a room since the
// connection ended. It allows everything to other clients than accounts. It must not be asked if accounts can get lists.
func (p *Policy) MayPublishWillOfAccount(ctx context.Context, from wire.ClientID, topic string) *wire.Error {
	if !strings.HasPrefix(from.ID, accounts.IDPrefix) || p.accounts.HasACL() {
		return nil
	}
	return p.MayDevicePublish(ctx, absentDevice(from), nil, topic, func() {})
}

// absentDevice is the Client of an account whose connection has ended.
type absentDevice wire.ClientID

func (d absentDevice) Client() wire.ClientID { return wire.ClientID(d) }
func (absentDevice) Grants() *auth.Grants    { return nil }
func (absentDevice) Program() (any, bool)    { return nil, false }
func (absentDevice) OfServer() bool          { return false }
func (absentDevice) IsDevice() bool          { return true }
func (absentDevice) MostGroups() int         { return 0 }
func (absentDevice) Consents() *Consents     { return new(Consents) }

// isRoom asks the store whether a group is a room. If it is none, isRoom remembers the range around its name.
func (g *Guard) isRoom(ctx context.Context, group wire.Topic) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, g.cfg.Wait)
	defer cancel()
	version := g.vacant.version()
	around, stored, err := g.neighbors(ctx, group)
	if err != nil {
		return false, err
	}
	if stored {
		if room, err := g.cfg.Members.IsRoom(ctx, group); room || err != nil {
			return room, err
		}
	}
	g.vacant.add(group.Tenant, around, version)
	return false, nil
}

// neighbors returns a range around a group's name in which the store knows no other group, and whether it knows this one.
func (g *Guard) neighbors(ctx context.Context, group wire.Topic) (around nameRange, stored bool, _ error) {
	_, last := utf8.DecodeLastRuneInString(group.Name)
	justBelow := group.Name[:len(group.Name)-last]
	around.before = afterAllNames
	for after := ""; ; {
		page, more, err := g.cfg.Members.StoredGroups(ctx, group.Tenant, after)
		if err != nil {
			return around, false, err
		}
		for _, name := range page {
			switch {
			case name < group.Name:
				around.after = name
			case name == group.Name:
				stored = true
			default:
				around.before = name
				return around, stored, nil
			}
		}
		if !more {
			return around, stored, nil
		}
		if after = page[len(page)-1]; after < justBelow { // the groups in between do not matter
			after, around.after = justBelow, justBelow
		}
	}
}

// ACLFlag is the name under which the cluster records that all its nodes with devices have an ACL file.
const ACLFlag = "mqtt-acl-file"

// AnnounceRoom calls done once no node takes a group for a topic of devices any more. It follows each stored change that
// can make a room, and does not block.
func (g *Guard) AnnounceRoom(group wire.Topic, done func(error)) {
	if g.isAnnounced(group) || !g.clusterRemembersRanges() {
		done(nil)
		return
	}
	fences := g.fences.Load()
	g.start(g.additions, func(ctx context.Context) error {
		err := g.fence(ctx, &FenceRequest{Room: &Scope{Tenant: group.Tenant, Group: group.Name}})
		if err == nil {
			g.noteAnnounced(ctx, group, fences)
		}
		return err
	}, done)
}

func (g *Guard) clusterRemembersRanges() bool {
	servesMQTT := func(n raftfsm.Node) bool { return n.Addrs.MQTT != "" }
	_, hasACL := slices.BinarySearch(g.cfg.Table.Settings().Protections, ACLFlag)
	return g.policy.PrivateByDefault() && !hasACL && slices.ContainsFunc(g.cfg.Table.Nodes(), servesMQTT)
}

// maxAnnounced bounds the rooms that a node remembers to have announced. Beyond it, the node forgets them all.
const maxAnnounced = 50_000

func (g *Guard) isAnnounced(group wire.Topic) bool {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return g.announced[group]
}

// noteAnnounced records a group that is still a room, unless a fence since the count fences may have ended that.
func (g *Guard) noteAnnounced(ctx context.Context, group wire.Topic, fences uint32) {
	ctx, cancel := context.WithTimeout(ctx, g.cfg.Wait)
	defer cancel()
	if room, err := g.cfg.Members.IsRoom(ctx, group); err != nil || !room {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.fences.Load() != fences {
		return
	}
	if g.announced == nil || len(g.announced) >= maxAnnounced {
		g.announced = map[wire.Topic]bool{}
	}
	g.announced[wire.Topic{Tenant: strings.Clone(group.Tenant), Kind: wire.TopicGroup, Name: strings.Clone(group.Name)}] = true
}

// forgetRoomsLocked is a part of each fence, which may follow the end of a room. A join just before it may have
// relied on the announcement, so the name leaves the ranges too.
func (g *Guard) forgetRoomsLocked(scope Scope) {
	if scope.Group == "" { // as after a restore, which adds members without joins
		g.vacant.forget()
		g.announced = nil
		return
	}
	g.vacant.occupy(scope.topic())
	delete(g.announced, scope.topic())
}
