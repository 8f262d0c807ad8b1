package node

import (
	"fmt"

	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/gateway"
	"imroute/node/keep"
	"imroute/node/route"
	"imroute/raftfsm/store"
)

// storeReserve times MinFreeDisk is left to the routing table: no message is stored with less.
const storeReserve = 4

func (n *Node) newKeeper() *keep.Keeper {
	t := n.cfg.Timings
	return keep.New(n.ctx, keep.Config{
		HasRoom: func(size uint64) bool {
			free, err := n.dir.Free()
			return (n.cfg.StoreMax == 0 || size < n.cfg.StoreMax) && (err != nil || free >= storeReserve*n.cfg.MinFreeDisk)
		},
		Webhook: n.backends.Sender(), Unnoticed: n.cfg.Idle + 4*t.Lease,
		Self: n.id, Dir: n.dir.HistoryDir(), Database: n.cfg.Store, Log: n.log.With("part", "history"),
		Table: n.fsm, Mesh: n.mesh, Quorum: n.quorum, Routing: n.store,
		Raft: store.Config{
			Local: n.id, Await: n.mesh.AwaitRaft, Logger: n.log.With("part", "history"), Fatal: n.fatal,
			Heartbeat: t.Heartbeat, Election: t.Election, StoreDeadline: n.cfg.DiskTimeout,
			SnapshotBytes: int64(n.cfg.StoreLog), SegmentBytes: n.cfg.StoreLog,
		},
		Generation: func() uint16 { return max(n.fsm.Generation(), n.lineage.Generation()) },
		WasMember:  func() bool { return n.dir.HasSecret(datadir.History) },
		NoteMember: func() error { return n.dir.SetSecret(datadir.History, []byte("yes\n")) },
		Life:       n.routed,
		ToFilters:  n.router.ToFilters,
		ToShares:   n.keptToShares,
	})
}

func (c clients) Stored(s *gateway.Session, f *wire.Frame) {
	a := s.Attachment.(*attached)
	reads := f.Type == wire.TypeSync || f.Type == wire.TypeFetch || f.Type == wire.TypeList
	if !reads && c.awaitLease(s, a, defaultTimeout) <= 0 {
		s.Ended(f.ID, wire.Outcome{Code: errNoLease.Code, Text: errNoLease.Text})
		return
	}
	if f.Type == wire.TypeJoin || f.Type == wire.TypeLeave {
		c.changeMembership(s, a, f)
		return
	}
	c.n.keep.Handle(s, lastingGroups{a.member, c.n, s}, f)
}

// lastingGroups lets a session into groups that its user joined for good, if it may still join
// them.
type lastingGroups struct {
	*route.Member
	n *Node
	s *gateway.Session
}

// MayRead implements keep.Groups. Who may join a group may read what is stored of it.
func (g lastingGroups) MayRead(group string) bool {
	may, decided, _ := g.s.Grants().Join(wire.TopicGroup, group)
	return may || !decided
}

func (g lastingGroups) Join(t wire.Topic, answered func(*wire.Error)) (inOrder bool) {
	if why := g.n.mayJoin(g.s, t.Name); why != nil {
		answered(why)
		return true
	}
	return g.Member.Join(t, answered)
}

// Follow implements keep.Groups. If the node has no room, the session ends: it would miss the
// group's messages.
func (g lastingGroups) Follow(t wire.Topic) {
	answered := func(why *wire.Error) {
		if why != nil && why.Code != wire.Forbidden && why.Code != wire.Left {
			g.s.Close(wire.Overloaded, fmt.Sprintf("this session cannot follow its group %q: %s", t.Name, why.Text))
		}
	}
	if why := g.n.mayJoin(g.s, t.Name); why != nil {
		answered(why)
		return
	}
	g.Member.Follow(t, answered)
}

// StorePosition returns the number of the last change in this node's own copy of the stored
// conversations, or 0 if it has none. It is cheap enough to poll. Call it after Open.
func (n *Node) StorePosition() uint64 { return uint64(n.keep.Copied()) }
