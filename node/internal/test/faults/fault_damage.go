package faults

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
)

// harm is damage to the files of a data folder that match a pattern.
type harm struct {
	files string
	how   func([]byte) []byte // nil: they are deleted
}

// damageFaults damage each kind of file on one of the two nodes that have the latest messages.
func damageFaults() []Fault {
	const segments, state = "history/raft/log/*.wal", "history/state/"
	smallLog := Options{Args: []string{"--store-log", "32768"}} // so that there are snapshots and tables
	return []Fault{
		besideStale("the store's log", Options{}, harm{segments, flipFrame}, harm{segments, cutUsed}, harm{segments, nil}),
		besideStale("the store's votes and snapshot", smallLog, harm{"history/raft/snapshots/*.snap", flipMiddle}, harm{"history/raft/raft.db", nil}),
		besideStale("the store's manifest and tables", smallLog, harm{state + "MANIFEST-*", flipFrame}, harm{state + "0*", flipMiddle}),
		besideStale("the routing log and node.json", Options{}, harm{"raft/raft.db", cutUsed}, harm{"node.json", flipMiddle}),
		{Name: "damage that only the background check reads", Load: storedLoad(), once: true, Do: unreadDamage},
	}
}

func cutUsed(b []byte) []byte { return cut(bytes.TrimRight(b, "\x00")) }

func flipMiddle(b []byte) []byte { return flipAt(b, len(b)/2) }

// flipFrame changes the type of a segment's first frame.
func flipFrame(b []byte) []byte { return flipAt(b, 32) }

func flipAt(b []byte, at int) []byte {
	if at < len(b) { // a kill leaves unfinished files
		b[at] ^= 1
	}
	return b
}

func (h harm) find(n *Node) []string {
	files, _ := filepath.Glob(filepath.Join(n.data, h.files)) // the patterns are valid
	return files
}

func (h harm) do(t testing.TB, n *Node) {
	for _, file := range h.find(n) {
		if h.how != nil {
			spoil(t, file, h.how)
		} else if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
}

func besideStale(what string, o Options, harms ...harm) Fault {
	f := Fault{Name: "damage beside a stale node: " + what, Options: o, Load: storedLoad(), once: true}
	f.Do = func(t testing.TB, c *Cluster) time.Duration {
		for _, h := range harms {
			if len(o.Args) > 0 {
				c.awaitSnapshots(t)
			}
			c.damageBesideStale(t, h)
		}
		return Now()
	}
	return f
}

func (c *Cluster) awaitSnapshots(t testing.TB) {
	for _, n := range c.Nodes {
		c.Await(t, "a snapshot of the store", startWait, func(context.Context) error {
			if len(harm{files: "history/raft/snapshots/*.snap"}.find(n)) == 0 {
				return errors.New("there is none")
			}
			return nil
		})
	}
}

// damageBesideStale starts the damaged node and a stale one before the sound one.
func (c *Cluster) damageBesideStale(t testing.TB, h harm) {
	c.Await(t, "a node to spare", startWait, func(ctx context.Context) error { // a repaired node gets its vote back later
		s, err := c.running(t).admin.ClusterStatus(ctx)
		if err == nil && s.MayFail == 0 {
			err = errors.New(strings.Join(append(s.Problems, "no node may fail"), "; "))
		}
		return err
	})
	sound := c.Writer(t)
	others := c.Others(sound)
	damaged, stale := others[0], others[1]
	stale.Kill(t)
	c.awaitStored(t, wire.Stored, Now())
	sound.Kill(t)
	damaged.Kill(t)
	h.do(t, damaged)
	damaged.Start(t)
	stale.Start(t)
	switch folder, _, _ := strings.Cut(h.files, "/"); folder {
	case "history":
		damaged.awaitLogged(t, "nothing is changed")
		sound.comeBack(t)
		damaged.awaitLogged(t, copyReplaced)
	case "raft":
		damaged.awaitLogged(t, "the routing log is damaged")
		sound.comeBack(t)
		damaged.awaitLogged(t, logReplaced)
	default:
		damaged.awaitLogged(t, fileRestored)
		sound.comeBack(t)
	}
}

const (
	copyReplaced = "the damaged replica of the stored conversations is replaced"
	fileRestored = "a damaged file was restored from its copy"
)

// unreadDamage overwrites an old entry in the log of the running writer, and deletes another node's
// counter of starts.
func unreadDamage(t testing.TB, c *Cluster) time.Duration {
	c.awaitStored(t, wire.Stored, Now())
	writer := c.Writer(t)
	other := c.Others(writer)[0]
	f, err := os.OpenFile(harm{files: "history/raft/log/*.wal"}.find(writer)[0], os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt([]byte("rot"), 64)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	harm{files: "boot.json"}.do(t, other)
	writer.awaitLogged(t, copyReplaced)
	other.awaitLogged(t, fileRestored)
	other.Restart(t)
	return Now()
}

func (n *Node) awaitLogged(t testing.TB, text string) {
	t.Helper()
	n.c.Await(t, n.Name+" to log: "+text, startWait, func(context.Context) error {
		if !n.Running() {
			t.Fatalf("%s has ended", n.Name)
		}
		if !strings.Contains(n.run.Output(), text) {
			return errors.New("nothing in its log")
		}
		return nil
	})
}
