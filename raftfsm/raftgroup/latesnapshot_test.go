package raftgroup

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"imroute/testdata/kit/wait"
)

// replicaPair is the leader and one follower of a cluster whose logs allow no gaps.
type replicaPair struct {
	t              *testing.T
	lead, follower *node
}

// pairWithSnapshot returns a pair whose logs end with the leader's snapshot.
func pairWithSnapshot(t *testing.T) replicaPair {
	nodes := cluster(t, newHub(), func(c *Config) { c.SegmentBytes = 1 << 20 })
	lead := leaderOf(t, nodes...)
	p := replicaPair{t, lead, others(nodes, lead)[0]}
	p.add(1)
	must(t, lead.Snapshot(within(t)))
	return p
}

func (p replicaPair) add(v uint64) {
	want, _ := mustPropose(p.t, p.lead, v)
	wait.Until(p.t, "the follower's sum", func() bool { sum, _ := p.follower.fsm.read(); return sum == want })
	synctest.Wait()
}

// compactFollower leaves only the last entry in the follower's log, as Shrink does.
func (p replicaPair) compactFollower() { must(p.t, p.follower.snapshot(within(p.t), 1)) }

func (p replicaPair) header() raft.RPCHeader {
	id := []byte(p.lead.trans.LocalAddr())
	return raft.RPCHeader{ProtocolVersion: 3, ID: id, Addr: id}
}

func (p replicaPair) sendSnapshot(through raft.Transport) (succeeded bool) {
	return p.sendSnapshotAs(through, p.lead.snaps.last().Index)
}

func (p replicaPair) sendSnapshotAs(through raft.Transport, index uint64) (succeeded bool) {
	m, data, err := p.lead.snaps.Open(p.lead.snaps.last().ID)
	must(p.t, err)
	defer data.Close()
	req := &raft.InstallSnapshotRequest{
		RPCHeader:       p.header(),
		SnapshotVersion: m.Version, Term: p.lead.Term(), LastLogIndex: index, LastLogTerm: m.Term, Size: m.Size,
		Configuration: raft.EncodeConfiguration(m.Configuration), ConfigurationIndex: m.ConfigurationIndex,
	}
	var resp raft.InstallSnapshotResponse
	return through.InstallSnapshot("", p.follower.trans.LocalAddr(), req, &resp, data) == nil && resp.Success
}

func (p replicaPair) sendEntries(through raft.Transport, prev position, entries []*raft.Log) (succeeded bool) {
	req := &raft.AppendEntriesRequest{
		RPCHeader: p.header(), Term: p.lead.Term(), PrevLogEntry: prev.index, PrevLogTerm: prev.term, Entries: entries,
	}
	var resp raft.AppendEntriesResponse
	must(p.t, through.AppendEntries("", p.follower.trans.LocalAddr(), req, &resp))
	return resp.Success
}

func TestLateSnapshotKeepsLaterEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pairWithSnapshot(t)
		end, network := position{p.lead.LastIndex(), p.lead.Term()}, p.lead.trans.NetworkTransport
		uncommitted := []*raft.Log{{Index: end.index + 1, Term: end.term, Data: num(2)}}
		if !p.sendEntries(network, end, uncommitted) || !p.sendSnapshot(network) {
			t.Fatal("the follower has refused the entry or the snapshot")
		}
		if last, _ := p.follower.disk.LastIndex(); last != end.index+1 {
			t.Fatalf("the follower's log ends at %d, and it has acknowledged %d", last, end.index+1)
		}
		p.add(2)
		p.add(4)
	})
}

func TestOutdatedSnapshotIsRefused(t *testing.T) {
	for _, compacted := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			p := pairWithSnapshot(t)
			p.add(2)
			if compacted {
				p.compactFollower()
			}
			if p.sendSnapshot(p.lead.trans.NetworkTransport) {
				t.Errorf("the follower's state has gone back (compacted: %v)", compacted)
			}
			p.add(4)
		})
	}
}

func TestUncommittedReplaceTakesAnOlderSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pairWithSnapshot(t)
		p.add(2)
		network := p.lead.trans.NetworkTransport
		if !p.sendSnapshotAs(network, p.lead.LastIndex()+1000) || !p.sendSnapshot(network) {
			t.Error("the follower has refused a snapshot")
		}
	})
}

func TestFollowerAheadOfItsAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pairWithSnapshot(t)
		prev := position{p.lead.LastIndex(), p.lead.Term()}
		for v := range uint64(3) {
			p.add(2 << v)
		}
		p.compactFollower()

		p.lead.trans.update(installCall{
			target: p.follower.trans.LocalAddr(), args: &raft.InstallSnapshotRequest{Term: prev.term},
		}, func(known *progress) { known.has, known.settled = prev.index-1, false })
		if !p.sendSnapshot(p.lead.trans) {
			t.Error("the leader has sent a snapshot that the follower does not need")
		}

		entries := p.lead.readEntries(prev.index+1, prev.index+3)
		entries = append(entries, &raft.Log{Index: prev.index + 4, Term: prev.term, Data: num(16)})
		for n := range len(entries) + 1 {
			if !p.sendEntries(p.lead.trans, prev, entries[:n]) {
				t.Errorf("a repeat with %d entries has failed", n)
			}
		}
		if last := p.follower.LastIndex(); last != prev.index+4 {
			t.Errorf("the follower's log ends at %d, want %d", last, prev.index+4)
		}
		p.add(16)
	})
}
