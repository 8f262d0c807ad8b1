package faults

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"imroute/testdata/kit/ports"
)

// copyFaults start nodes with copies of data folders. No such node may take part in the cluster.
func copyFaults() []Fault {
	return []Fault{
		orderly(one("a copy of a follower's folder started beside it", (*Cluster).Follower, nil, fromEnd(copied(false)), nil)),
		orderly(one("a copy of the leader's folder started beside it", (*Cluster).Leader, nil, fromEnd(copied(false)), nil)),
		orderly(one("a clone of a follower's disk started beside it", (*Cluster).Follower, nil, fromEnd(copied(true)), nil)),
		orderly(one("a clone of the leader's disk started beside it", (*Cluster).Leader, nil, fromEnd(copied(true)), nil)),
		one("a follower killed, a copy made while it ran restored", (*Cluster).Follower, served, fromStart(restoredRunning), rejoinWiped),
		one("the leader killed, a copy made while it ran restored", (*Cluster).Leader, servedLeader, fromStart(restoredRunning), rejoinWiped),
		one("a follower killed, a copy made while it ran written over its folder", (*Cluster).Follower, served, fromStart(overwritten), rejoinWiped),
		one("a follower killed, a copy from before its last start restored", (*Cluster).Follower, served, restoredStopped, rejoinWiped),
		one("the leader killed, a copy from before its last start restored", (*Cluster).Leader, servedLeader, restoredStopped, rejoinWiped),
	}
}

// copied starts a second process with a copy of a running node's folder. The copy must end. A clone
// is the copy that a snapshot of the whole disk makes: nothing in it tells that it is one.
func copied(clone bool) func(*Node, testing.TB) {
	return func(n *Node, t testing.TB) {
		twin := &Node{
			Name: n.Name + "-copy", Index: n.Index, c: n.c, binary: n.binary, data: filepath.Join(t.TempDir(), "copy"),
			mesh: ports.Free(t), ClientTCP: ports.Free(t), ClientWS: ports.Free(t), AdminAddr: ports.Free(t),
		}
		n.Pause(t) // for a moment, so that the copy is whole
		err := os.CopyFS(twin.data, os.DirFS(n.data))
		n.Resume(t)
		says := "is a copy, or older files"
		if clone {
			says = "both processes use copies of one data folder"
			err = errors.Join(err, os.Truncate(filepath.Join(twin.data, "lock"), 0))
		}
		if err != nil {
			t.Fatal(err)
		}
		defer twin.finish()
		twin.begin(t, "--name", n.Name, "--advertise-mesh", twin.mesh)
		twin.AwaitStop(t, time.Minute, says, "delete the copy")
		twin.begin(t, "--name", n.Name, "--advertise-mesh", twin.mesh) // as its supervisor would
		twin.AwaitStop(t, time.Minute, "is a copy, or older files")
	}
}

// restoredRunning kills a node and starts it with a copy of its folder that was made before.
func restoredRunning(n *Node, t testing.TB) {
	backup := n.backup(t)
	n.c.Wait(n.c.Timings.Lease / 2) // clients log in, which the copy does not know
	n.Kill(t)
	n.restore(t, backup)
	n.AwaitStop(t, time.Minute, "is a copy, or older files")
}

// overwritten does the same, but leaves the folder in place.
func overwritten(n *Node, t testing.TB) {
	backup := n.backup(t)
	n.c.Wait(max(n.c.Timings.Lease/2, 2*time.Second)) // the folder shows its age in seconds
	n.Kill(t)
	err := filepath.WalkDir(backup, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		name, _ := filepath.Rel(backup, path) // path is below backup
		b, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(n.data, name), b, 0o600)
	})
	if err != nil {
		t.Fatal(err)
	}
	n.Start(t)
	n.AwaitStop(t, time.Minute, "is a copy, or older files")
}

// restoredStopped restores a copy that was made while the node was stopped.
func restoredStopped(n *Node, t testing.TB) time.Duration {
	n.Stop(t)
	backup := n.backup(t)
	n.comeBack(t)
	since := Now()
	n.Kill(t)
	n.restore(t, backup)
	n.AwaitStop(t, time.Minute, "the data folder is an older copy")
	return since
}

func (n *Node) backup(t testing.TB) string {
	for {
		path := filepath.Join(t.TempDir(), "backup")
		err := os.CopyFS(path, os.DirFS(n.data))
		if err == nil {
			return path
		} else if !errors.Is(err, fs.ErrNotExist) { // a running node replaces files
			t.Fatal(err)
		}
	}
}

// restore starts a stopped node with a backup of its data folder.
func (n *Node) restore(t testing.TB, backup string) {
	err := os.Rename(n.data, filepath.Join(t.TempDir(), "original"))
	if err == nil {
		err = os.CopyFS(n.data, os.DirFS(backup))
	}
	if err != nil {
		t.Fatal(err)
	}
	n.Start(t)
}
