package store

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"imroute/testdata/wait"
)

func TestLateSnapshotKeepsLaterEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := cluster(t, newHub(), func(c *Config) { c.SegmentBytes = 1 << 20 })
		lead := leaderOf(t, nodes...)
		follower := others(nodes, lead)[0]
		add := func(v uint64) {
			want, _ := mustPropose(t, lead, v)
			wait.Until(t, "the follower's sum", func() bool { sum, _ := follower.fsm.read(); return sum == want })
			synctest.Wait()
		}
		add(1)
		must(t, lead.Snapshot(within(t)))
		add(2)

		send := func(through raft.Transport) {
			m, data, err := lead.snaps.Open(lead.snaps.last().ID)
			must(t, err)
			defer data.Close()
			id := []byte(lead.trans.LocalAddr())
			req := &raft.InstallSnapshotRequest{
				RPCHeader:       raft.RPCHeader{ProtocolVersion: 3, ID: id, Addr: id},
				SnapshotVersion: m.Version, Term: lead.Term(), LastLogIndex: m.Index, LastLogTerm: m.Term, Size: m.Size,
				Configuration: raft.EncodeConfiguration(m.Configuration), ConfigurationIndex: m.ConfigurationIndex,
			}
			var resp raft.InstallSnapshotResponse
			if err := through.InstallSnapshot("", follower.trans.LocalAddr(), req, &resp, data); err != nil || !resp.Success {
				t.Fatalf("%+v, %v", resp, err)
			}
		}
		send(lead.trans)
		if follower.snaps.last() != nil {
			t.Error("the leader has sent a snapshot that the follower does not need")
		}
		send(lead.trans.NetworkTransport) // as if the entries had overtaken it
		if last, _ := follower.disk.LastIndex(); last != lead.raft.LastIndex() {
			t.Fatalf("the follower's log ends at %d, and it has acknowledged %d", last, lead.raft.LastIndex())
		}
		add(4)
	})
}
