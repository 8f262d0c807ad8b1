package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"imroute/mesh"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm/raftgroup"
)

const (
	// resignWait bounds one request to one member, and resignPause separates two rounds.
	resignWait  = 3 * time.Second
	resignPause = 250 * time.Millisecond
)

// GiveUpLog lets a node whose routing log is damaged continue with an empty one, and returns its
// raftgroup.Config.VoteFloor. The mesh must not be open yet.
//
// A voter without its log could vote twice, or confirm a deposed leader. So the others first take its
// vote, which needs a majority without it. Only then does the node set its files aside. If no leader
// does that within JoinWait, nothing has changed, and the error is the damage.
func (s *Self) GiveUpLog(ctx context.Context, m *mesh.Mesh, lineage *Lineage, damage error) (floor uint64, err error) {
	others := s.Peers.Others()
	if len(others) == 0 || s.cfg.Dir.LastBoot() == 0 {
		return 0, damage
	}
	cause, _, _ := strings.Cut(damage.Error(), "; "+raftgroup.Advice) // no operator needs to act yet
	s.cfg.Log.Error("the routing log is damaged; asking the other nodes for a new one", "err", cause, "hint", "check the disk")
	for end := clock.Now() + s.cfg.JoinWait; clock.Now() < end && clock.Sleep(ctx, resignPause); {
		for _, id := range others {
			try, cancel := context.WithTimeout(ctx, resignWait)
			floor, _ = m.Resign(try, id, mesh.Standing{Lineage: lineage.Count(), Seen: s.Peers.Boot(id)}) // another member may lead
			cancel()
			if floor > 0 {
				s.cfg.Log.Warn("the damaged routing log is set aside; fetching a new one", "file", s.cfg.Dir.RaftDir()+".damaged")
				s.cfg.Table.Reset()
				return floor, s.cfg.Dir.SetRaftAside()
			}
		}
	}
	return 0, fmt.Errorf("the other nodes have no leader that can replace this node's log, so start those that are down, "+
		"and then this one: %w", damage)
}
