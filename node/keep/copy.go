package keep

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/history"
	"imroute/node/internal/history/postgres"
	"imroute/node/internal/nostore"
	"imroute/raftfsm"
	"imroute/raftfsm/store"
)

// home is where this node finds the stored conversations. The leader of a Raft group writes them.
type home struct {
	history.Store
	*leadership
	group *history.Group  // this node's copy; nil: the store is a database
	sql   *postgres.Store // nil: it is not
}

// leadership is a Raft group. Embedded under its own name it would collide with history.Store.
type leadership = store.Store

const copyTick = 250 * time.Millisecond

// keepCopy gives this node a copy of the store while it is a voter of the routing table. On the
// leader it keeps the members of the store's group in step with those voters.
func (k *Keeper) keepCopy() {
	if k.InDatabase() {
		k.group.Go(k.keepWriter)
	}
	said := "" // each reason is logged once
	for goesOn := true; goesOn; goesOn = clock.Sleep(k.ctx, copyTick) {
		text := ""
		if err := k.tend(); err != nil && k.ctx.Err() == nil {
			text = err.Error()
		}
		if text != "" && text != said {
			k.cfg.Log.Warn("the copies of the stored conversations are not in order; trying again", "err", text)
		}
		said = text
	}
}

// tend opens this node's copy, or a connection to the database, and then looks after it.
func (k *Keeper) tend() error {
	if k.InDatabase() {
		return k.openDatabase()
	}
	voters, err := k.storeVoters()
	if err != nil {
		return err
	}
	if c := k.copy.Load(); c != nil {
		// Only a voter's full disk stops the store. The majority does not need other copies.
		if full := slices.Contains(voters, k.cfg.Self) && !k.cfg.HasRoom(c.group.Size()); k.full.Swap(full) != full {
			if full {
				k.cfg.Log.Error("no message can be stored: this node has no room", "hint", "free disk space, raise --store-max, or delete messages")
			} else {
				k.cfg.Log.Info("this node has room for stored conversations again")
			}
			k.line.Wake()
		}
		last := c.Last()
		if !k.isMember && last > 0 { // an empty copy would look damaged after a restart
			if err := k.cfg.NoteMember(); err != nil {
				return err
			}
			k.isMember = true
		}
		if last >= k.wanted {
			k.wanted = history.At(k.position.Load())
			k.keptUp.Store(int64(clock.Now()))
		}
	}
	founders, c := k.cfg.Table.Settings().History, k.copy.Load()
	switch {
	case c == nil && (k.hasFolder() || slices.Contains(slices.Concat(voters, founders), k.cfg.Self)):
		return k.open(founders)
	case c != nil && c.IsLeader():
		if err := k.writer.upgrade(c); err != nil && !errors.Is(err, history.ErrNotWriter) {
			return fmt.Errorf("upgrade the format: %w", err)
		}
		return k.follow(c, voters)
	case c != nil && k.cfg.Routing.IsLeader() && k.lost(c, founders, voters):
		k.cfg.Log.Error("the stored conversations were lost with the nodes that had them; new ones begin", "hint", "`imctl cluster restore` brings back a backup")
		return c.Bootstrap(voters...)
	}
	return nil
}

// hasFolder tells whether this node has had a copy, or was named in a recovery of the store.
func (k *Keeper) hasFolder() bool {
	_, err := os.Stat(k.cfg.Dir)
	return err == nil || k.cfg.WasMember()
}

// lost tells whether no copy is left, because a cluster was recovered from nodes that had none. All
// nodes must say so. While a founder is a member, the store may be about to be founded.
func (k *Keeper) lost(c *home, founders, voters []wire.NodeID) bool {
	if c.HasState() {
		return false
	}
	for _, id := range founders {
		if _, in := k.cfg.Table.Node(id); in {
			return false
		}
	}
	return !slices.ContainsFunc(k.Nodes(k.ctx), func(c Copy) bool {
		starting := c.Opening || !c.Copy && slices.Contains(voters, c.Node.ID)
		return c.Err != nil || starting || c.Votes || c.Changes > 0
	})
}

// keepRoom deletes outdated messages if this node is the writer. It also compacts a full copy after
// messages were deleted, which may take minutes.
func (k *Keeper) keepRoom() {
	for clock.Sleep(k.ctx, copyTick) {
		c, next := k.copy.Load(), &k.writer.tidyAt
		if c != nil && c.IsLeader() && k.writer.mustBegin() {
			k.writer.finishUpgrade(c)
		}
		if c != nil && c.IsLeader() && int64(clock.Now()) >= next.Load() {
			next.Store(int64(clock.Now() + tidyEvery))
			if err := k.writer.tidy(k.ctx, c); errors.Is(err, history.ErrNotWriter) {
				next.Store(0)
			} else if err != nil && k.ctx.Err() == nil {
				k.cfg.Log.Warn("deleting what is no longer kept failed; trying again later", "err", err)
			}
		}
		if c != nil && k.full.Load() {
			k.makeRoom(c)
		}
	}
}

// open opens this node's copy. A founder founds the group when it opens it for the first time.
func (k *Keeper) open(founders []wire.NodeID) error {
	was := k.cfg.WasMember()
	if was || !slices.Contains(founders, k.cfg.Self) {
		founders = nil
	}
	raft := k.cfg.Raft
	raft.Layer = k.cfg.Mesh.Layer(mesh.HistoryRaft)
	c, err := history.OpenGroup(history.GroupConfig{Dir: k.cfg.Dir, Founders: founders, WasMember: was, Raft: raft})
	if err != nil {
		if was || errors.Is(err, store.ErrDamaged) || errors.Is(err, wire.ErrNewer) {
			k.cfg.Raft.Fatal(err)
		}
		return err
	}
	k.copy.Store(&home{c, c.Store, c, nil})
	k.cfg.Log.Info("this node has a copy of the stored conversations", "founded", founders != nil)
	return nil
}

// follow makes one change that brings the members of the store's group closer to the voters of the
// routing table. A new member gets its vote once it has caught up. Before that, no other one that
// is up loses its vote: there would be fewer copies.
func (k *Keeper) follow(c *home, voters []wire.NodeID) error {
	ctx, cancel := context.WithTimeout(k.ctx, 5*time.Second)
	defer cancel()
	members, _, err := c.Members()
	if err != nil {
		return err
	}
	down := func(id wire.NodeID) bool {
		node, in := k.cfg.Table.Node(id)
		return (!in || node.State == raftfsm.Down) && id != k.cfg.Self && !k.cfg.Mesh.Connected(id)
	}
	// First, so that nothing is left to do once a new member has its vote.
	for _, m := range members {
		if m.Voter && !slices.Contains(voters, m.ID) && down(m.ID) {
			return named("demote", m.ID, c.Demote(ctx, m.ID))
		}
	}
	for _, id := range voters {
		at := slices.IndexFunc(members, func(m store.Member) bool { return m.ID == id })
		switch {
		case at >= 0 && members[at].Voter || down(id):
		case at < 0:
			return named("add", id, c.AddNonvoter(ctx, id))
		case k.caughtUp(ctx, c, id):
			return named("promote", id, c.Promote(ctx, id))
		default:
			return nil
		}
	}
	for _, m := range members {
		_, in := k.cfg.Table.Node(m.ID)
		switch {
		case slices.Contains(voters, m.ID):
		case m.Voter && m.ID == k.cfg.Self:
			if err := c.TransferLeadership(ctx, 0); !errors.Is(err, store.ErrNoTarget) {
				return named("hand over to another node than", m.ID, err)
			}
		case m.Voter:
			return named("demote", m.ID, c.Demote(ctx, m.ID))
		case !in:
			// Not earlier: a node that leaves must hear that it has no vote any more.
			return named("remove", m.ID, c.Remove(ctx, m.ID))
		}
	}
	if id := c.Faster(); id != 0 {
		if err := c.TransferLeadership(ctx, id); err != nil {
			return named("hand over to", id, err)
		}
		k.cfg.Log.Warn("this node's disk is slow, so another node writes the stored conversations", "peer", id, "hint", "check the disk")
	}
	return nil
}

func named(what string, id wire.NodeID, err error) error {
	if err == nil || errors.Is(err, store.ErrNotLeader) {
		return nil
	}
	return fmt.Errorf("%s node %s: %w", what, id, err)
}

// caughtUp tells whether a member has everything that was stored before the call. It waits a
// moment, because a follower learns of each commit only with the next entry. So the follower of a
// busy store never has the latest change.
func (k *Keeper) caughtUp(ctx context.Context, c *home, id wire.NodeID) bool {
	q := askRequest{Known: c.Last()}
	return clock.Sleep(ctx, copyTick) && k.cfg.Quorum.Ask(ctx, id, wire.CallHistory, &q, &history.Reply{}) == nil
}

// Needed tells whether the others need this node's copy. A node must not leave before.
//
// The node's demotion must be committed, or a new leader could undo it.
func (k *Keeper) Needed() bool {
	c := k.copy.Load()
	if c == nil || c.group == nil {
		return !nostore.Built && !k.InDatabase() && (k.hasFolder() || slices.Contains(k.cfg.Table.Settings().History, k.cfg.Self))
	}
	members, index, err := c.Members()
	return err != nil || index > c.CommitIndex() || slices.Contains(members, store.Member{ID: k.cfg.Self, Voter: true})
}

// GoesOnWithout tells whether the store can do without a node that is down. If no other node
// writes, that node may have the only complete copy.
func (k *Keeper) GoesOnWithout(ctx context.Context, id wire.NodeID) bool {
	return k.InDatabase() || !k.stores() || k.awaitWriter(ctx, id) == nil
}

// Filling tells whether this node votes on routes while its copy is still being filled. Until then,
// the loss of another copy can end the store. The founders of the store had a copy from the start.
func (k *Keeper) Filling() bool {
	founders := k.cfg.Table.Settings().History
	ids, err := k.storeVoters()
	return k.cfg.Database == "" && len(founders) > 0 && !slices.Contains(founders, k.cfg.Self) && err == nil && slices.Contains(ids, k.cfg.Self) && !k.Status().Votes
}
