package embedded

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// The store has its own Raft group, whose members follow the voters of the routing table. This file decides which nodes
// have replicas, and changes the group's members one at a time.

// minCopies is leader.MinVoters for the store.
const minCopies = 3

// follow makes one change that brings the members of the store's group closer to the voters of the
// routing table. A new member gets its vote once it has caught up. Before that, no other one that
// stays up loses its vote: there would be fewer copies. A member whose copy is needed always keeps its vote.
// Spares are members without a vote, and nothing waits for them.
func (h *driver) follow(ctx context.Context, c *member, voters []wire.NodeID) error {
	h.changing <- struct{}{} // Dismiss frees it within its own deadline
	defer func() { <-h.changing }()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	members, _, err := c.Members()
	if err != nil {
		return err
	}
	down := func(id wire.NodeID) bool {
		node, in := h.Table.Node(id)
		return (!in || node.State == raftfsm.Down) && id != h.Self && !h.Mesh.Connected(id)
	}
	// First, so that usually nothing is left to do once a new member has its vote.
	for _, m := range members {
		if m.Voter && !slices.Contains(voters, m.ID) && down(m.ID) {
			if h.Redundancy.NeededAsCopy(ctx, m.ID) {
				break // so is every other one that is down
			}
			return named("demote", m.ID, c.Demote(ctx, m.ID))
		}
	}
	filling := false // a copy that cannot be filled must not hold up the other new ones
	for _, id := range voters {
		at := slices.IndexFunc(members, func(m raftgroup.Member) bool { return m.ID == id })
		switch {
		case at >= 0 && members[at].Voter || down(id):
		case at < 0:
			return named("add", id, c.AddNonvoter(ctx, id))
		case h.caughtUp(ctx, c, id):
			return named("promote", id, c.Promote(ctx, id))
		default:
			filling = true
		}
	}
	for _, n := range h.Table.Nodes() {
		if n.Spare && !down(n.ID) && !slices.ContainsFunc(members, func(m raftgroup.Member) bool { return m.ID == n.ID }) {
			return named("add", n.ID, c.AddNonvoter(ctx, n.ID))
		}
	}
	staying := 0
	for _, m := range members {
		if m.Voter && slices.Contains(voters, m.ID) && !down(m.ID) {
			staying++
		}
	}
	for _, m := range members {
		node, in := h.Table.Node(m.ID)
		switch {
		case slices.Contains(voters, m.ID):
		case m.Voter && filling && (!node.Stopping || staying < minCopies): // a node that stops cannot wait for hours
		case m.Voter && (down(m.ID) || h.Redundancy.NeededAsCopy(ctx, m.ID)):
		case m.Voter && m.ID == h.Self:
			if err := c.TransferLeadership(ctx, 0); !errors.Is(err, raftgroup.ErrNoTarget) {
				return named("hand over to another node than", m.ID, err)
			}
		case m.Voter:
			if err := h.ConfirmWithout(ctx, m.ID); err != nil {
				return named("demote", m.ID, err)
			}
			return named("demote", m.ID, c.Demote(ctx, m.ID))
		case !in:
			// Not earlier: a node that leaves must hear that it has no vote any more.
			return named("remove", m.ID, c.Remove(ctx, m.ID))
		}
	}
	if id := c.Faster(); id != 0 && !filling {
		if err := c.TransferLeadership(ctx, id); err != nil {
			return named("hand over to", id, err)
		}
		h.Log.Warn("this node's disk is slow, so another node writes the stored conversations", "peer", id, "hint", "check the disk")
	}
	return nil
}

// Dismiss implements store.Driver.
func (h *driver) Dismiss(ctx context.Context, id wire.NodeID) (uint64, error) {
	c := h.copy.Load()
	if c == nil {
		return 0, store.ErrNotWriter
	}
	select {
	case h.changing <- struct{}{}: // follow may be about to promote the copy that is gone
		defer func() { <-h.changing }()
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
	// A log that still has its first entry would be replayed, with all deleted messages. The node has space only for a copy.
	if err := c.Remove(ctx, id); err != nil {
		return 0, err
	}
	shrinking, cancel := context.WithTimeout(ctx, dismissWait/2)
	defer cancel()
	if err := c.Shrink(shrinking); err != nil {
		h.Log.Info("the log was not shortened for a node that fetches a new replica", "err", err)
	}
	return c.Dismiss(ctx, id)
}

func named(what string, id wire.NodeID, err error) error {
	if err == nil || errors.Is(err, raftgroup.ErrNotLeader) {
		return nil
	}
	return fmt.Errorf("%s node %s: %w", what, id, err)
}

// caughtUp reports whether a member has everything that was stored before the call. It waits a
// moment, because a follower learns of each commit only with the next entry. So the follower of a
// busy store never has the latest change.
func (h *driver) caughtUp(ctx context.Context, c *member, id wire.NodeID) bool {
	last := c.Last()
	return clock.Sleep(ctx, store.Tick) && h.Reached(ctx, id, last)
}

// lost reports whether no copy is left, because a cluster was recovered from nodes that had none. All
// nodes must say so. Until each founder has opened its copy, the store may be about to be founded.
func (h *driver) lost(ctx context.Context, c *member, founders, voters []wire.NodeID) bool {
	if c.HasState() {
		return false
	}
	return !slices.ContainsFunc(h.Survey(ctx), func(c store.Copy) bool {
		starting := c.Opening || !c.Copy && slices.Contains(slices.Concat(voters, founders), c.Node.ID)
		return c.Err != nil || starting || c.Votes || c.HasData() || c.Damaged || c.Replaced
	})
}

// Filling implements store.Driver. The founders of the store had a copy from the start. A node with
// a damaged copy stays ready for clients, because all nodes may have one.
func (h *driver) Filling() bool {
	if !h.Exists() || slices.Contains(h.founders(), h.Self) || h.repair.now().phase != sound {
		return false
	}
	voters, err := h.Voters()
	return err == nil && slices.Contains(voters, h.Self) && !h.Status().Votes
}
