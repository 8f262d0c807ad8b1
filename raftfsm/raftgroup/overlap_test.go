package raftgroup

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
)

// TestOverlap: followers get an entry while the leader's disk is busy with it. Nothing is committed
// until that disk has the entry, whoever else votes.
func TestOverlap(t *testing.T) {
	for _, voters := range []int{1, 2, 3} {
		synctest.Test(t, func(t *testing.T) {
			lead, followers, release := overlapping(t, voters)
			last, answered := lead.LastIndex(), make(chan error, 1)
			lead.ProposeNext(num(1), func(_ any, err error) { answered <- err })
			<-time.After(100 * time.Millisecond)
			for _, n := range followers {
				if n.LastIndex() != last+1 {
					t.Errorf("%d voters: node %d has not got the entry", voters, n.id)
				}
			}
			if lead.CommitIndex() > last {
				t.Errorf("%d voters: the entry was committed before the leader's disk had it", voters)
			}
			release()
			if err := <-answered; err != nil {
				t.Error(err)
			}
		})
	}
}

// TestOverlapEndsWithTerm: a former leader acknowledges no entry that its disk still lacks.
func TestOverlapEndsWithTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lead, followers, release := overlapping(t, 2)
		defer release()
		last, next := lead.LastIndex(), followers[0]
		lead.ProposeNext(num(1), func(any, error) {})
		<-time.After(100 * time.Millisecond)
		to := raft.ServerID(next.id.String()) // this request makes a member stand for election
		if err := lead.trans.TimeoutNow(to, raft.ServerAddress(to), &raft.TimeoutNowRequest{ProtocolVersion: 3}, &raft.TimeoutNowResponse{}); err != nil {
			t.Fatal(err)
		}
		<-time.After(100 * time.Millisecond)
		if next.IsLeader() || next.CommitIndex() > last {
			t.Error("the former leader took part in a new term before its disk had the entry")
		}
	})
}

// TestFaster: a leader whose disk holds up a follower's answers can hand over to that follower.
func TestFaster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lead, followers, release := overlapping(t, 2)
		if id := lead.Faster(); id != 0 {
			t.Errorf("node %v is faster before any write was slow", id)
		}
		time.AfterFunc(2*time.Second, release)
		mustPropose(t, lead, 1)
		if id := lead.Faster(); id != followers[0].id {
			t.Errorf("node %v is faster, want the other voter", id)
		}
		if err := lead.TransferLeadership(within(t), followers[0].id); err != nil {
			t.Fatal(err)
		}
		waitLeads(t, followers[0])
		if id := lead.Faster(); id != 0 {
			t.Errorf("node %v is faster in the next term, too", id)
		}
	})
}

// overlapping starts three members, some of them voters. The leader's appends hang until release.
func overlapping(t *testing.T, voters int) (lead *node, followers []*node, release func()) {
	var bad badDB
	nodes := cluster(t, newHub(), func(c *Config) {
		if c.Overlap = true; c.Local == 1 {
			withBadDB(&bad)(c)
		}
	})
	for id := voters + 1; id <= 3; id++ {
		if err := nodes[0].Demote(within(t), wire.NodeID(id)); err != nil {
			t.Fatal(err)
		}
	}
	hang := make(chan struct{})
	bad.hanging.Store(&hang)
	if voters > 1 {
		followers = nodes[1:]
	}
	return nodes[0], followers, func() { close(hang) }
}
