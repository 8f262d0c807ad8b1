package raftgroup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"

	"imroute/mesh/wire"
)

// Config says how to open a Store.
type Config struct {
	// Dir is the folder for the log and the snapshots. Open creates it (0700) if it is missing.
	// Required.
	Dir string
	// Local is this node. Required.
	Local wire.NodeID
	// RequireState makes Open refuse a folder without Raft state. Set it when this node was a
	// member before, so that lost files are not taken for a first start.
	RequireState bool
	// VoteFloor is for a member that returns with an empty folder, after it was removed and added
	// without a vote by the entry at this index. Until it has that entry, it neither votes nor leads:
	// earlier entries still name it as a voter, perhaps as the only one. The folder remembers the
	// value. Default (0): none.
	VoteFloor uint64

	// FSM is the state machine. Open calls its Restore if there is a snapshot. Required.
	FSM raft.BatchingFSM
	// Layer carries Raft's streams. Dial gets the text of a node id as address and must respect its
	// timeout. The store owns the layer: Close closes it, and so does an Open that fails. Required.
	Layer raft.StreamLayer
	// Await waits until Layer has a connection to a member. It returns an error if there can be
	// none, or when ctx ends. Without Await, Raft retries an unreachable member less and less
	// often, down to once in ten seconds. It then notices as late that the member is back. May be
	// nil.
	Await func(ctx context.Context, member wire.NodeID) error
	// Logger gets Raft's and the store's own messages. May be nil.
	Logger *slog.Logger
	// Fatal is called once, with the failure after which this member must stop. It should end
	// the process. It may be called from any goroutine, and must not call the Store. Required.
	Fatal func(error)

	// Heartbeat is how long a follower waits for its leader before it calls an election. A leader
	// that cannot reach a majority steps down after the same time. Default (0): 500 ms. At least 5
	// ms.
	Heartbeat time.Duration
	// Election is how long a candidate waits for votes. Default (0): the larger of 500 ms and
	// Heartbeat. At least Heartbeat.
	Election time.Duration
	// CommitInterval is half the longest time until an idle follower learns of a commit. Default
	// (0): 50 ms.
	CommitInterval time.Duration
	// RPCTimeout is how long a Raft request may make no progress. A transfer of a snapshot gets this
	// much for every 256 KiB. Default (0): 5 s.
	RPCTimeout time.Duration
	// MaxAppendEntries is how many entries go into one request, one disk write and one batch of the
	// FSM. 1 to 1024. Default (0): 256.
	MaxAppendEntries int

	// SegmentBytes makes the log consist of files of this size instead of one bbolt file. That pays
	// for a log of many bytes. Default (0): a bbolt file. A folder cannot change from one to the
	// other.
	SegmentBytes int
	// SegmentFS has these files. Default (nil): the operating system. Tests cut the power of
	// others.
	SegmentFS types.VFS
	// Overlap lets the leader send entries while it writes them to its own disk. See overlap.go.
	Overlap bool
	// SnapshotBytes is how much log is written between two snapshots. A larger snapshot raises it
	// to its own size, so that snapshots never cause more writes than the log. Each node adds up to
	// a half at random, so that the nodes take turns. Default (0): 64 MiB.
	SnapshotBytes int64
	// TrailingLogs is the least number of entries that stay in the log after a snapshot, for
	// members that lag. The store keeps twice the distance to the snapshot before if that is
	// more. With Spare, a large log soon drops that surplus unless a member needs it. Default (0): 1,024.
	TrailingLogs uint64

	// StoreDeadline is how long one write to the log may take. A longer one is fatal: otherwise a
	// leader whose disk hangs would stay leader. Time in which the process is suspended does not
	// count. Default (0): 10 s.
	StoreDeadline time.Duration

	// Spare returns the free bytes on the disk that the log may use. With it, a log in segments keeps
	// the entries that other members still need: see retention.go. It may be called from any
	// goroutine. Default (nil): only TrailingLogs counts.
	Spare func() uint64

	// BeforeWrite precedes each write to the log. Simulations let it block or fail, as a disk does. May be nil.
	BeforeWrite func() error

	// salvage accepts a log that has lost its end. Only Recover sets it.
	salvage bool
	// wrapDB lets tests simulate a disk that fails or hangs.
	wrapDB func(db) db
}

func (c Config) withDefaults() Config {
	c.Heartbeat = cmp.Or(c.Heartbeat, 500*time.Millisecond)
	c.Election = cmp.Or(c.Election, max(500*time.Millisecond, c.Heartbeat))
	c.CommitInterval = cmp.Or(c.CommitInterval, 50*time.Millisecond)
	c.RPCTimeout = cmp.Or(c.RPCTimeout, 5*time.Second)
	c.StoreDeadline = cmp.Or(c.StoreDeadline, 10*time.Second)
	c.MaxAppendEntries = cmp.Or(c.MaxAppendEntries, 256)
	c.SegmentFS = cmp.Or(c.SegmentFS, osSegments())
	c.SnapshotBytes = cmp.Or(c.SnapshotBytes, 64<<20)
	c.TrailingLogs = cmp.Or(c.TrailingLogs, 1<<10)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	return c
}

// validate names the field at fault. The defaults must be filled in.
func (c Config) validate() error {
	switch {
	case c.Dir == "":
		return errors.New("store: Dir is empty: name the folder for the Raft log")
	case c.Local == 0:
		return errors.New("store: Local is zero: give the node's id")
	case c.FSM == nil:
		return errors.New("store: FSM is missing")
	case c.Layer == nil:
		return errors.New("store: Layer is missing")
	case c.Fatal == nil:
		return errors.New("store: Fatal is missing: it must end the process")
	case c.Heartbeat < 5*time.Millisecond:
		return fmt.Errorf("store: Heartbeat is %v: at least 5ms", c.Heartbeat)
	case c.Election < c.Heartbeat:
		return fmt.Errorf("store: Election (%v) must not be shorter than Heartbeat (%v)", c.Election, c.Heartbeat)
	case c.CommitInterval < time.Millisecond:
		return fmt.Errorf("store: CommitInterval is %v: at least 1ms", c.CommitInterval)
	case c.RPCTimeout < 0:
		return fmt.Errorf("store: RPCTimeout is %v: must be positive", c.RPCTimeout)
	case c.StoreDeadline < 0:
		return fmt.Errorf("store: StoreDeadline is %v: must be positive", c.StoreDeadline)
	case c.MaxAppendEntries < 1 || c.MaxAppendEntries > 1024:
		return fmt.Errorf("store: MaxAppendEntries is %d: 1 to 1024", c.MaxAppendEntries)
	case c.SnapshotBytes < 0:
		return fmt.Errorf("store: SnapshotBytes is %d: must be positive", c.SnapshotBytes)
	}
	return nil
}
