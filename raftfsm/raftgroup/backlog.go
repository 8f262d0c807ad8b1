package raftgroup

import (
	"context"
	"time"

	"imroute/mesh/wire"
)

// Backlog returns for each voter how many of the entries that were committed before the call it lacks. A
// voter that does not answer lacks at least one. The followers of a busy group always trail a little, so
// Backlog waits for the connected ones until ctx ends. It returns nil unless this member leads.
func (s *Store) Backlog(ctx context.Context) map[wire.NodeID]uint64 {
	return s.backlog(ctx, true)
}

// NonvoterBacklog is Backlog for the members without a vote. It does not wait for one that receives a full replica.
func (s *Store) NonvoterBacklog(ctx context.Context) map[wire.NodeID]uint64 {
	return s.backlog(ctx, false)
}

func (s *Store) backlog(ctx context.Context, ofVoters bool) map[wire.NodeID]uint64 {
	lead, commit := s.Leadership(), s.CommitIndex()
	members, _, err := s.Members()
	if err != nil || !lead.Leading {
		return nil
	}
	backlog := map[wire.NodeID]uint64{}
	_ = s.poll(ctx, func() bool { // after an error, the last look counts
		complete := true
		for _, m := range members {
			if m.Voter != ofVoters {
				continue
			}
			id := m.ID
			backlog[id] = 0
			if id == s.cfg.Local {
				continue
			}
			p, connected := s.trans.progress(id, lead.Term), s.reachable(id)
			if !connected || p.has < commit || time.Since(p.answered) > s.cfg.RPCTimeout {
				backlog[id] = max(commit-min(max(p.has, p.lastLog), commit), 1)
				complete = complete && (!connected || !m.Voter && p.copying != 0)
			}
		}
		return complete
	})
	return backlog
}
