package raftgroup

import (
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"imroute/testdata/kit/wait"
)

func TestSplitRequest(t *testing.T) {
	rest := &raft.AppendEntriesRequest{PrevLogEntry: 10, PrevLogTerm: 1, LeaderCommitIndex: 14}
	for i, size := range []int{maxRequestBytes + 1, maxRequestBytes / 2, maxRequestBytes / 2, 1, 1} {
		rest.Entries = append(rest.Entries, &raft.Log{Index: uint64(11 + i), Term: uint64(2 + i), Data: make([]byte, size)})
	}
	var got [][4]uint64
	for rest != nil {
		var part *raft.AppendEntriesRequest
		part, rest = splitRequest(rest)
		got = append(got, [4]uint64{part.PrevLogEntry, part.PrevLogTerm, uint64(len(part.Entries)), part.LeaderCommitIndex})
	}
	if want := [][4]uint64{{10, 1, 1, 11}, {11, 2, 2, 13}, {13, 4, 2, 14}}; !slices.Equal(got, want) {
		t.Errorf("previous index, its term, entries and commit index: %v, want %v", got, want)
	}
}

func TestRequestTimesOutOnlyWithoutProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		request := make([]byte, 60)
		go func() {
			for range request {
				time.Sleep(900 * time.Millisecond)
				_, _ = there.Read(make([]byte, 1))
			}
			time.Sleep(4 * time.Second)
			_, _ = there.Write([]byte{1})
		}()
		conn := &progressConn{Conn: here}
		_ = conn.SetDeadline(time.Now().Add(5 * time.Second))
		if _, err := conn.Write(request); err != nil {
			t.Fatal("a slow request:", err)
		}
		if _, err := io.ReadFull(conn, make([]byte, 1)); err != nil {
			t.Fatal("its answer:", err)
		}
		if _, err := conn.Write(request); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Error("a request that nobody reads:", err)
		}
	})
}

func TestBacklog(t *testing.T) {
	nodes := cluster(t, newHub())
	_ = nodes[2].Close()
	wait.Until(t, "a backlog of the stopped voter alone", func() bool {
		lead := leaderOf(t, nodes[:2]...)
		backlog := lead.Backlog(past)
		if backlog[3] < 3 {
			_, _, _ = lead.Propose(within(t), num(1))
		}
		return backlog[1] == 0 && backlog[2] == 0 && backlog[3] >= 3
	})
}
