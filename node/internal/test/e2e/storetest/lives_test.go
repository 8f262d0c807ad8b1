package storetest

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/cluster"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// numbers notes what a store has given out in all its lives.
type numbers struct {
	t      *testing.T
	last   client.Result
	epochs []wire.Epoch
}

// rise wants the numbers of a message to be higher than all before, and exact as a JavaScript
// number.
func (n *numbers) rise(r client.Result) {
	n.t.Helper()
	if r.Seq <= n.last.Seq || r.At <= n.last.At || max(r.Seq, r.At) >= 1<<53 {
		n.t.Errorf("message %d at %d follows message %d at %d", r.Seq, r.At, n.last.Seq, n.last.At)
	}
	n.last = r
}

// writesToBob stores messages of alice, and logs out.
func writesToBob(c *testcluster.Cluster, at *node.Node, given *numbers, texts ...string) {
	c.T.Helper()
	alice := c.Dial("alice", at)
	epoch := alice.State().Epoch
	if slices.Contains(given.epochs, epoch) && epoch.Generation() > 0 { // new clusters all begin at 1
		c.T.Errorf("epoch %d comes twice", epoch)
	}
	given.epochs = append(given.epochs, epoch)
	for _, text := range texts {
		given.rise(alice.Stores(client.ToClient("bob"), text))
	}
	alice.HangUp()
}

// restored loses all nodes, and restores a backup into a new cluster.
func restored(c *testcluster.Cluster, name string, backup []byte, change ...func(*node.Config)) *node.Node {
	c.T.Helper()
	c.StopAll()
	n := c.Found(name, change...)
	if err := n.Parts().Restore(c.Ctx, bytes.NewReader(backup), false); err != nil {
		c.T.Fatal(err)
	}
	return n
}

// startsAfresh logs in a device that counts its resets.
func startsAfresh(c *testcluster.Cluster, id string, since uint64, at *node.Node) (*testcluster.Reader, *atomic.Int32) {
	c.T.Helper()
	resets := &atomic.Int32{}
	cfg, u := testcluster.DialConfig(id, at)
	cfg.Sync = &client.Sync{Since: since, OnReset: func() { resets.Add(1) }}
	if err := c.TryDial(cfg, u); err != nil {
		c.T.Fatal(err)
	}
	return &testcluster.Reader{User: u}, resets
}

// wantsResets logs in a device, and wants these resets and messages.
func wantsResets(c *testcluster.Cluster, at *node.Node, since uint64, want int32, messages ...string) {
	c.T.Helper()
	device, resets := startsAfresh(c, "bob/device", since, at)
	device.Gets(messages...)
	if got := resets.Load(); got != want {
		c.T.Errorf("position %d was reset %d times, want %d", since, got, want)
	}
	device.HangUp()
}

// TestNoNumberComesTwice: clusters that restore the same backup know nothing of each other.
func TestNoNumberComesTwice(t *testing.T) {
	tier.CI(t, "founds four clusters")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		given := &numbers{t: t}
		n := c.Found("first")
		writesToBob(c, n, given, "one")
		backup, inBackup := c.Backup(n), given.last.At
		writesToBob(c, n, given, "lost")
		for i := range 3 {
			saved := given.last.At
			name := fmt.Sprint("n", i)
			n = restored(c, name, backup)
			writesToBob(c, n, given, "a", "b")
			if i == 1 {
				addrs := n.Addrs()
				c.Stop(n)
				if _, err := cluster.Recover(cluster.RecoverConfig{Data: c.Dir(name), Peers: testcluster.OnlyVoter(name)}); err != nil {
					t.Fatal(err)
				}
				n = c.StartNode(c.Again(name, addrs))
			}
			writesToBob(c, n, given, "c")
			device := c.Reads("bob", saved, n)
			device.Gets("alice:a", "alice:b", "alice:c")
			device.HangUp()
			wantsResets(c, n, inBackup, 0, "alice:a", "alice:b", "alice:c")
			wantsResets(c, n, saved, 1, "alice:one", "alice:a", "alice:b", "alice:c")
			if got := n.Parts().Coordinator.Status().Changes; got != 4 {
				t.Errorf("the store counts %d changes, want 4", got)
			}
		}
	})
}

// TestLaterBackupAfterEarlierOne: the device's position is above messages that it has never seen.
func TestLaterBackupAfterEarlierOne(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		given := &numbers{t: t}
		n := c.Found("n1")
		writesToBob(c, n, given, "one")
		earlier := c.Backup(n)
		writesToBob(c, n, given, "two")
		later := c.Backup(n)
		if err := n.Parts().Restore(c.Ctx, bytes.NewReader(earlier), true); err != nil {
			t.Fatal(err)
		}
		writesToBob(c, n, given, "lost")
		connected, resets := startsAfresh(c, "bob/connected", 0, n)
		connected.Gets("alice:one", "alice:lost")
		if err := n.Parts().Restore(c.Ctx, bytes.NewReader(later), true); err != nil {
			t.Fatal(err)
		}
		connected.Gets("alice:one", "alice:two")
		if resets.Load() != 1 {
			t.Errorf("the connected device was reset %d times", resets.Load())
		}
		wantsResets(c, n, given.last.At, 1, "alice:one", "alice:two")
	})
}

// TestVoidPosition: positions from a store that was wiped lie below or ahead of the new one.
func TestVoidPosition(t *testing.T) {
	testcluster.EachStore(t, testVoidPosition)
}

func testVoidPosition(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
	const below, ahead = 2, 100<<wire.EpochCounterBits + 5
	given := &numbers{t: t}
	n := c.Found("n1", store)
	early, resets := startsAfresh(c, "bob/early", ahead, n)
	c.Until("the reset, although nothing is stored yet", func() error {
		if resets.Load() == 0 {
			return errors.New("there is none")
		}
		return nil
	})
	writesToBob(c, n, given, "one", "two", "three")
	all := []string{"alice:one", "alice:two", "alice:three"}
	early.Gets(all...)
	for _, since := range []uint64{below, ahead} {
		wantsResets(c, n, since, 1, all...)

		list, err := n.Parts().Conversations(c.Ctx, wire.ClientID{ID: "bob"}, since)
		if err != nil || !list.Reset || len(list.Conversations) != 1 {
			t.Errorf("the HTTP API answers position %d with %+v, %v", since, list, err)
		}

		refused := make(chan client.Result, 1)
		cfg, u := testcluster.DialConfig("bob/plain", n)
		cfg.Sync, cfg.OnRefused = &client.Sync{Since: since}, func(r client.Result) { refused <- r }
		if err := c.TryDial(cfg, u); err != nil {
			t.Fatal(err)
		}
		(&testcluster.Reader{User: u}).Gets(all...)
		if len(refused) != 1 || (<-refused).Code != wire.Gone {
			t.Errorf("a client without OnReset is not told that %d is void", since)
		}
		u.HangUp()
	}
	wantsResets(c, n, given.last.At-1, 0, "alice:three")

	// Earlier SDKs drop what is not above their position, and know no reset.
	old := c.RawLoginFrame(n, &wire.Frame{Type: wire.TypeLogin, Client: "bob/old", Instance: 1, Attempt: 1, Version: 1, Keep: 1})
	old.Want(wire.TypeWelcome)
	old.Write(&wire.Frame{Type: wire.TypeSync, ID: 1, At: below})
	old.Want(wire.TypeHead)
	for _, text := range []string{"one", "two", "three"} {
		if f := old.Want(wire.TypeDeliver); string(f.Payload) != text || f.At <= below {
			t.Errorf("got %q at %d, want %q", f.Payload, f.At, text)
		}
	}
	old.Want(wire.TypeResult)
	old.Write(&wire.Frame{Type: wire.TypeSync, ID: 2, At: ahead})
	if f := old.Want(wire.TypeKick); f.Code.Class() != wire.Final || f.Code != wire.Gone {
		t.Errorf("a position that is ahead: %+v", f)
	}
}
