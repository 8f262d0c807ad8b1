package faults

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	// diskBytes is the size of a data folder for the full-disk faults. A node needs 64 MiB of
	// free space to be ready.
	diskBytes = 80 << 20
	// diskTimeout is the longest write that a node accepts, in clusters with a hanging disk.
	diskTimeout = 2 * time.Second
	// stopWait limits the wait for a node that must close by itself.
	stopWait = 2 * time.Minute
)

// diskFaults returns the faults of one node's disk. A node that cannot write its routing log must close
// and give the reason, and the other nodes continue. Afterwards the node returns by itself: with its
// state if that is intact, else with a new log from the others.
func diskFaults() []Fault {
	return []Fault{
		diskFull("a follower's disk is full", (*Cluster).Follower, served),
		diskFull("the leader's disk is full", (*Cluster).Leader, servedLeader),
		badSync("a follower's fsync fails", (*Cluster).Follower, "error=EIO", served, "input/output error", "check the disk"),
		badSync("the leader's fsync fails", (*Cluster).Leader, "error=EIO", servedLeader, "input/output error", "check the disk"),
		badSync("a follower's fsync hangs", (*Cluster).Follower, "delay_enter=60000000", served, "the disk did not answer within", "check the disk"),
		badSync("the leader's fsync hangs", (*Cluster).Leader, "delay_enter=60000000", servedLeader, "the disk did not answer within", "check the disk"),
		damage("a bit flipped in a follower's Raft log", (*Cluster).Follower, served, flipLog),
		damage("the former leader's Raft log cut short", (*Cluster).Leader, servedLeader, cutLog),
		damage("a follower's snapshot cut short", (*Cluster).Follower, served, cutSnapshot),
		damage("a bit flipped in the former leader's snapshot", (*Cluster).Leader, servedLeader, flipSnapshot),
		withOptions(pairOf("a follower's disk is full, the leader is killed and restarted", func(t testing.TB, c *Cluster) func() {
			n := c.Follower(t)
			n.disk.fill(t, 0)
			c.Leader(t).Restart(t)
			n.awaitClosed(t, "no space left on device", "free space")
			return func() {
				n.disk.free(t)
				n.awaitReopened(t)
			}
		}), Options{DiskBytes: diskBytes}, needsDisks),
		withOptions(pairOf("the leader's fsync hangs, a follower is killed and restarted", func(t testing.TB, c *Cluster) func() {
			l := c.Leader(t)
			tracer := l.inject(t, "delay_enter=60000000")
			c.Others(l)[0].Restart(t)
			l.awaitClosed(t, "the disk did not answer within")
			return func() {
				tracer.kill()
				l.awaitReopened(t)
			}
		}), Options{Args: []string{"--disk-timeout", diskTimeout.String()}}, needsTracer),
	}
}

func withOptions(f Fault, o Options, skip func() string) Fault {
	f.Options, f.Skip = o, skip
	return f
}

// diskFull fills a node's disk until the node closes. Then the space is free again, and the node
// continues with its old data.
func diskFull(name string, who func(*Cluster, testing.TB) *Node, bound func(Timings) time.Duration) Fault {
	return withOptions(one(name, who, bound, func(n *Node, t testing.TB) time.Duration {
		n.disk.fill(t, 0)
		return n.awaitClosed(t, "no space left on device", "free space")
	}, func(n *Node, t testing.TB) {
		n.disk.free(t)
		n.awaitReopened(t)
	}), Options{DiskBytes: diskBytes}, needsDisks)
}

// badSync makes every fsync of a running node fail or hang, starting at a random time.
func badSync(name string, who func(*Cluster, testing.TB) *Node, how string, bound func(Timings) time.Duration, says ...string) Fault {
	var tr *tracer
	return withOptions(one(name, who, bound, func(n *Node, t testing.TB) time.Duration {
		tr = n.inject(t, how)
		return n.awaitClosed(t, says...)
	}, func(n *Node, t testing.TB) {
		tr.kill()
		n.awaitReopened(t)
	}), Options{Args: []string{"--disk-timeout", diskTimeout.String()}}, needsTracer)
}

// awaitClosed waits until a node gives up its disk, and returns that time. A hanging disk delays it by
// diskTimeout. The log must contain each string in says.
func (n *Node) awaitClosed(t testing.TB, says ...string) time.Duration {
	t.Helper()
	n.c.Await(t, n.Name+" to close", stopWait, func(context.Context) error {
		if strings.Count(n.wholeLog(t), distrust) <= n.stops {
			return errors.New("nothing in its log")
		}
		return nil
	})
	gaveUp := Now()
	for _, text := range says {
		n.awaitLogged(t, text)
	}
	return gaveUp
}

// awaitReopened waits until the same process is ready again.
func (n *Node) awaitReopened(t testing.TB) {
	t.Helper()
	n.c.Await(t, n.Name+" to open again", startWait, func(context.Context) error {
		log := n.run.Output()
		if !n.Running() || strings.LastIndex(log, `"event":"ready"`) < strings.LastIndex(log, distrust) {
			return errors.New("it has not been ready since it closed")
		}
		return nil
	})
	n.AwaitReady(t)
	n.stops = strings.Count(n.wholeLog(t), distrust)
}

const logReplaced = "the damaged routing log is set aside"

// damage stops a node and damages its routing log. The node must return with a new one by itself.
func damage(name string, who func(*Cluster, testing.TB) *Node, bound func(Timings) time.Duration, spoil func(t testing.TB, n *Node)) Fault {
	return one(name, who, bound, func(n *Node, t testing.TB) time.Duration {
		// The log faults need a snapshot too: at its start, a node reads only the log after the
		// snapshot.
		operate(t, "a snapshot at "+n.Name, func(ctx context.Context) error {
			_, err := n.admin.TakeSnapshot(ctx)
			return err
		})
		since := Now()
		n.Kill(t)
		spoil(t, n)
		n.Start(t)
		n.awaitLogged(t, logReplaced)
		return since
	}, nil)
}

func (n *Node) raftFile(t testing.TB, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(n.data, "raft", pattern))
	if err != nil || len(files) == 0 {
		t.Fatalf("%s: no %s: %v", n.Name, pattern, err)
	}
	slices.Sort(files)
	return files[len(files)-1] // the newest snapshot
}

func spoil(t testing.TB, file string, how func(b []byte) []byte) {
	t.Helper()
	b, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, how(b), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func cut(b []byte) []byte { return b[:len(b)/2] }

func cutLog(t testing.TB, n *Node)      { spoil(t, n.raftFile(t, "raft.db"), cut) }
func cutSnapshot(t testing.TB, n *Node) { spoil(t, n.raftFile(t, "snapshots/*.snap"), cut) }

func flipSnapshot(t testing.TB, n *Node) {
	spoil(t, n.raftFile(t, "snapshots/*.snap"), func(b []byte) []byte {
		at := n.c.flip(len(b))
		b[at] ^= 1 << (at % 8)
		t.Logf("bit %d of byte %d of %d is flipped", at%8, at, len(b))
		return b
	})
}

// flip chooses the position of a bit flip from the seed and the history so far.
func (c *Cluster) flip(size int) int {
	return int((c.Seed*2654435761 + uint64(c.Nodes[0].starts+c.Nodes[1].starts+c.Nodes[2].starts)*40503) % uint64(size))
}
