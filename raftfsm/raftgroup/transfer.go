package raftgroup

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
)

// Raft's own transfer of leadership can hang on a follower that does not answer (issue 696). That
// member then refuses every write until its process ends. So the store hands over by itself, in the
// steps of the Raft thesis (3.10): take no more entries, wait until a voter has all, and tell that
// voter to stand for election.

// TransferLeadership makes another voter the leader: to, or any that is up to date if to is 0. It
// returns nil once this member no longer leads, which is when another one stands for election.
//
// It returns ErrNotLeader if this member does not lead. ErrNoTarget means that no such voter can be
// reached. After any other error, this member may or may not lead. During a transfer, proposals are
// refused with ErrNotLeader.
func (s *Store) TransferLeadership(ctx context.Context, to wire.NodeID) error {
	if err := s.begin(); err != nil {
		return err
	}
	defer s.end()
	lead := s.Leadership()
	if !lead.Leading {
		return ErrNotLeader
	}
	targets, err := s.Voters()
	if err != nil {
		return err
	}
	targets = slices.DeleteFunc(targets, func(id wire.NodeID) bool {
		return id == s.cfg.Local || to != 0 && id != to || !s.reachable(id)
	})
	if len(targets) == 0 {
		return ErrNoTarget
	}
	if s.handsOver.Swap(true) {
		return fmt.Errorf("another transfer of leadership is under way: %w", ErrOverloaded)
	}
	defer s.handsOver.Store(false)
	if err := s.handOver(ctx, lead, targets); err != nil && s.Leadership() == lead {
		return fmt.Errorf("leadership was not handed over: %w", err)
	}
	return nil
}

// handOver returns nil once this member no longer leads in lead's term.
func (s *Store) handOver(ctx context.Context, lead Leadership, targets []wire.NodeID) error {
	if err := s.poll(ctx, func() bool { return s.proposals.Load() == 0 }); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*s.cfg.Election) // nothing is written meanwhile
	defer cancel()
	next := -1
	if err := s.poll(ctx, func() bool {
		next = slices.IndexFunc(targets, func(id wire.NodeID) bool { return s.trans.progress(id, lead.Term).has == s.LastIndex() })
		return next >= 0 || s.Leadership() != lead
	}); err != nil || s.Leadership() != lead {
		return err
	}
	err := s.await(ctx, func() error {
		local, name := []byte(s.cfg.Local.String()), targets[next].String()
		q := raft.TimeoutNowRequest{ProtocolVersion: protocolVersion, ID: local, Addr: local}
		return s.trans.TimeoutNow(raft.ServerID(name), raft.ServerAddress(name), &q, &raft.TimeoutNowResponse{})
	})
	if err != nil {
		return err
	}
	return s.poll(ctx, func() bool { return s.Leadership() != lead })
}

// takesEntries tells whether this member leads, and does not hand over.
func (s *Store) takesEntries() bool { return !s.handsOver.Load() && s.IsLeader() }

// Faster returns a voter that should lead instead, or 0. The answers of that voter have waited a
// second for this member's disk. Only a member with Config.Overlap can notice that.
func (s *Store) Faster() wire.NodeID {
	ids, _ := s.Voters() // none after an error
	for _, id := range ids {
		if s.trans.progress(id, s.Term()).held.tooLong() && s.reachable(id) {
			return id
		}
	}
	return 0
}
