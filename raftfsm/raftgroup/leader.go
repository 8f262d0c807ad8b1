package raftgroup

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
)

// Leadership is what this member knows about the leader. Compare values with ==.
type Leadership struct {
	Leading bool        // this member leads in Term
	Term    uint64      // its current term
	Leader  wire.NodeID // 0 if it knows of none
}

// published is the Leadership that others see. It is a level, not an edge: a reader compares it
// with what it knew before, and need not see every change. Raft's LeaderCh keeps only the last
// value, and its NotifyCh blocks Raft until a goroutine reads it.
type published struct {
	Leadership
	lastLed Leadership    // the last value that named a leader
	changed chan struct{} // closed when there is a new value
}

// publish is only for watchLeader.
func (s *Store) publish(l Leadership) {
	if old := s.leader.Load(); l != old.Leadership {
		next := &published{Leadership: l, lastLed: old.lastLed, changed: make(chan struct{})}
		if l.Leader != 0 {
			next.lastLed = l
		}
		s.leader.Store(next)
		close(old.changed)
	}
}

// IsLeader tells whether this member believes that it leads. Another one may already lead in a
// later term.
func (s *Store) IsLeader() bool { return s.raft.State() == raft.Leader && s.fail.hasFailed() == nil }

// Leader returns the member that leads, as far as this one knows; false if it knows none.
func (s *Store) Leader() (wire.NodeID, bool) {
	_, id := s.raft.LeaderWithID()
	n, err := wire.ParseNodeID(string(id))
	return n, err == nil
}

// Term returns this member's current term.
func (s *Store) Term() uint64 { return s.raft.CurrentTerm() }

// CommitIndex returns the highest index that this member knows to be committed.
func (s *Store) CommitIndex() uint64 { return s.raft.CommitIndex() }

// LastIndex returns the index of the last entry in this member's log or snapshot.
func (s *Store) LastIndex() uint64 { return s.raft.LastIndex() }

// Leadership returns what this member knows at the moment, as one consistent value.
func (s *Store) Leadership() Leadership {
	for {
		// Raft stops leading before it raises its term, and the term never falls. So if the term
		// was the same before and after, Leading is about this term.
		term := s.raft.CurrentTerm()
		l := Leadership{Leading: s.IsLeader(), Term: term}
		l.Leader, _ = s.Leader()
		if s.raft.CurrentTerm() == term {
			if l.Leading {
				l.Leader = s.cfg.Local // Raft sets it a moment after the state
			} else if l.Leader == s.cfg.Local {
				l.Leader = 0
			}
			return l
		}
	}
}

// WaitLeadership returns as soon as Leadership differs from known. Pass the zero value first, and
// then the last answer. That way no persistent change is missed. A very short one may be, but a member
// that led again shows a higher term. The error is ctx's, or ErrClosed.
func (s *Store) WaitLeadership(ctx context.Context, known Leadership) (Leadership, error) {
	for {
		now := s.leader.Load()
		if now.Leadership != known {
			return now.Leadership, nil
		}
		select {
		case <-now.changed:
		case <-ctx.Done():
			return known, context.Cause(ctx)
		case <-s.ctx.Done():
			return known, ErrClosed
		}
	}
}

// watchLeader keeps s.leader up to date. Raft's observers report changes of state and leader. A
// term can rise without either, so watchLeader also checks on its own now and then.
func (s *Store) watchLeader() {
	events := make(chan raft.Observation, 1)
	o := raft.NewObserver(events, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.RaftState, raft.LeaderObservation:
			return true
		}
		return false
	})
	s.raft.RegisterObserver(o)
	defer s.raft.DeregisterObserver(o)
	for {
		s.publish(s.Leadership())
		select {
		case <-events:
		case <-time.After(untilMultiple(time.Now(), s.cfg.Heartbeat/restingHeartbeats)):
		case <-s.fail.failed:
			s.publish(Leadership{Term: s.Term()})
			return
		case <-s.ctx.Done():
			return
		}
	}
}
