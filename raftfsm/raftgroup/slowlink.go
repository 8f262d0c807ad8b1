package raftgroup

import (
	"errors"
	"net"
	"os"
	"time"

	"github.com/hashicorp/raft"
)

// Raft bounds a request by the number of its entries, and gives it a fixed time. Over a slow link, the same
// large request would time out again and again.

// maxRequestBytes bounds the entries of one request, unless it has only one.
const maxRequestBytes = 2 << 20

// splitRequest returns the first part of a request and the rest, which is nil if there is none.
func splitRequest(q *raft.AppendEntriesRequest) (first, rest *raft.AppendEntriesRequest) {
	size := 0
	for i, entry := range q.Entries {
		if size += len(entry.Data); size <= maxRequestBytes || i == 0 {
			continue
		}
		head, tail, last := *q, *q, q.Entries[i-1]
		head.Entries, tail.Entries = q.Entries[:i], q.Entries[i:]
		// After last, the follower may have entries of a former leader, which it must not commit.
		head.LeaderCommitIndex = min(q.LeaderCommitIndex, last.Index)
		tail.PrevLogEntry, tail.PrevLogTerm = last.Index, last.Term
		return &head, &tail
	}
	return q, nil
}

// progressConn is an outgoing stream whose time-out starts again whenever bytes have left. Raft uses it in one
// goroutine at a time.
type progressConn struct {
	net.Conn
	timeout time.Duration // of the present request
}

func (c *progressConn) SetDeadline(t time.Time) error {
	c.timeout = time.Until(t)
	return c.Conn.SetDeadline(t)
}

func (c *progressConn) Write(b []byte) (total int, err error) {
	for {
		n, err := c.Conn.Write(b[total:])
		total += n
		if n == 0 || c.timeout <= 0 {
			return total, err
		}
		_ = c.Conn.SetDeadline(time.Now().Add(c.timeout)) // fails only on a closed stream
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return total, err
		}
	}
}
