package raftgroup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
)

// Member is one server of the Raft configuration.
type Member struct {
	ID    wire.NodeID
	Voter bool
}

// Members returns the newest configuration in this member's log and its index, sorted by id. Raft
// uses that configuration even before it is committed. On a follower it may be out of date. A node
// that belongs to no cluster has no members and index 0. The caller owns the slice.
func (s *Store) Members() ([]Member, uint64, error) {
	c := s.disk.configs.latest()
	members := make([]Member, 0, len(c.Servers))
	for _, srv := range c.Servers {
		id, err := wire.ParseNodeID(string(srv.ID))
		if err != nil {
			return nil, 0, fmt.Errorf("the Raft configuration at index %d: %w", c.index, err)
		}
		members = append(members, Member{id, srv.Suffrage == raft.Voter})
	}
	slices.SortFunc(members, func(a, b Member) int { return strings.Compare(a.ID.String(), b.ID.String()) })
	return members, c.index, nil
}

// Voters returns the members that have a vote. See Members.
func (s *Store) Voters() (ids []wire.NodeID, err error) {
	members, _, err := s.Members()
	for _, m := range members {
		if m.Voter {
			ids = append(ids, m.ID)
		}
	}
	return ids, err
}

// MembersChange returns a channel that is closed when the log gets its next configuration. It misses those
// of snapshots, so it can only shorten a wait.
func (s *Store) MembersChange() <-chan struct{} { return s.disk.configs.awaitNext() }

// change is what a caller wants to do with a member.
type change int

const (
	addNonvoter change = iota
	promote
	demote
	remove
)

// AddNonvoter adds a node that receives the log and has no vote. A node that is already a member
// stays as it is. Only the leader can do that. AddNonvoter returns once the change is committed and
// applied here.
//
// All four changes return ErrNotLeader, ErrOverloaded or ErrClosed if nothing happened, and
// ErrUnknown if the change may still happen. They may be retried. Raft makes one change at a time,
// so each waits for the one before.
func (s *Store) AddNonvoter(ctx context.Context, id wire.NodeID) error {
	return s.change(ctx, id, addNonvoter)
}

// Promote gives a member a vote. The caller has to make sure that the member has caught up. A voter
// that lags counts for the majority, but cannot help to reach it. Returns ErrNotMember for other
// nodes. Only the leader can promote.
func (s *Store) Promote(ctx context.Context, id wire.NodeID) error { return s.change(ctx, id, promote) }

// Demote takes a member's vote. A leader that demotes itself steps down once that is committed.
// Returns ErrNotMember for other nodes and ErrLastVoter for the only voter. Only the leader can
// demote.
func (s *Store) Demote(ctx context.Context, id wire.NodeID) error { return s.change(ctx, id, demote) }

// Remove removes a node from the configuration, if it is there. A leader that removes itself steps
// down once that is committed. The removed node may never learn of it. Returns ErrLastVoter for the
// only voter. Only the leader can remove.
func (s *Store) Remove(ctx context.Context, id wire.NodeID) error { return s.change(ctx, id, remove) }

// Dismiss lets a member that has given up its log begin anew without a vote, and returns its
// Config.VoteFloor. The member must take no part in the group until then. Only the leader can dismiss.
//
// Removing the member makes Raft forget how far its log went. Adding it always takes a new entry. The
// others commit both without it, so the leader has every entry that the member helped to commit.
func (s *Store) Dismiss(ctx context.Context, id wire.NodeID) (floor uint64, err error) {
	if err := s.Remove(ctx, id); err != nil {
		return 0, err
	}
	if err := s.AddNonvoter(ctx, id); err != nil {
		return 0, err
	}
	_, floor, err = s.Members()
	return floor, err
}

func (s *Store) change(ctx context.Context, id wire.NodeID, want change) error {
	if err := s.begin(); err != nil {
		return err
	}
	defer s.end()
	if id == 0 {
		return fmt.Errorf("%w: the node id is zero", ErrNotMember)
	}
	for {
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
		if !s.takesEntries() {
			return ErrNotLeader
		}
		members, index, err := s.Members()
		if err != nil {
			return err
		}
		todo, err := decide(members, id, want)
		if err != nil {
			return err
		}
		if !todo {
			return s.settled(ctx, index)
		}
		// Raft only makes the change if the configuration is still the one at index. Otherwise
		// promoting a node while it is being removed would add it again, because Raft's AddVoter
		// does both.
		err = s.await(ctx, func() error { return s.answer(s.request(ctx, id, want, index)) })
		if err == nil {
			return nil
		}
		if now := s.disk.configs.latest().index; now != index && strings.HasPrefix(err.Error(), "configuration changed since") {
			continue
		}
		return s.translate(err)
	}
}

// decide tells whether anything has to change.
func decide(members []Member, id wire.NodeID, want change) (todo bool, err error) {
	voters, member, voter := 0, false, false
	for _, m := range members {
		if m.Voter {
			voters++
		}
		if m.ID == id {
			member, voter = true, m.Voter
		}
	}
	switch {
	case want == addNonvoter:
		return !member, nil
	case want == remove && !member:
		return false, nil
	case !member:
		return false, fmt.Errorf("%v: %w", id, ErrNotMember)
	case want == promote:
		return !voter, nil
	case voter && voters == 1:
		return false, ErrLastVoter
	default:
		return want == remove || voter, nil
	}
}

func (s *Store) request(ctx context.Context, id wire.NodeID, want change, index uint64) raft.Future {
	sid, addr, timeout := raft.ServerID(id.String()), raft.ServerAddress(id.String()), enqueueWithin(ctx)
	switch want {
	case addNonvoter:
		return s.raft.AddNonvoter(sid, addr, index, timeout)
	case promote:
		return s.raft.AddVoter(sid, addr, index, timeout)
	case demote:
		return s.raft.DemoteVoter(sid, index, timeout)
	default:
		return s.raft.RemoveServer(sid, index, timeout)
	}
}

// settled waits until the configuration at index is committed. Nothing had to change compared with
// it, but until it is committed it can be lost with this leader.
func (s *Store) settled(ctx context.Context, index uint64) error {
	err := s.poll(ctx, func() bool { return s.CommitIndex() >= index || !s.IsLeader() })
	if s.CommitIndex() < index {
		return fmt.Errorf("%w: %w", ErrUnknown, cmp.Or(err, raft.ErrLeadershipLost))
	}
	return nil
}
