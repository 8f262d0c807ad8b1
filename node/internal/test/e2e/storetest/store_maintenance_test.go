package storetest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
	"imroute/testdata/kit/tier"
)

// said returns what alice and bob said to each other, as a node reads it.
func said(c *testcluster.Cluster, at *node.Node) string {
	c.T.Helper()
	p, err := at.Parts().Messages(c.Ctx, admin.ConversationRef{User: "bob", Kind: wire.ToUser, With: "alice"}, admin.MessageQuery{Limit: 100})
	if err != nil {
		c.T.Fatal(err)
	}
	var all []string
	for _, m := range p.Messages {
		all = append(all, *m.Payload)
	}
	return strings.Join(all, " ")
}

// TestBackups: any node makes and restores backups, also in a new cluster.
func TestBackups(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		if st, err := n1.Parts().StoreStatus(c.Ctx); err != nil || len(st.Nodes) > 0 {
			t.Errorf("nothing was stored: %+v, %v", st, err)
		}
		alice := c.Reads("alice", 0, n1)
		first := alice.Stores(client.ToClient("bob"), "one")
		alice.Stores(client.ToClient("bob"), "two")
		sameCopies(c, n2)
		old := c.Backup(n3)
		lost := alice.Stores(client.ToClient("bob"), "lost")

		// A damaged backup changes nothing, wherever it is given.
		for _, n := range []*node.Node{n1, n2, n3} {
			flipped := bytes.Clone(old)
			flipped[len(old)/2] ^= 1
			for name, bad := range map[string][]byte{"empty": nil, "half": old[:len(old)/2], "flipped": flipped, "large": bytes.Repeat([]byte("what"), 1<<20)} {
				if err := tryRestore(c, n, bad, true); testcluster.IsError(err, "damaged") != nil && testcluster.IsError(err, "no backup") != nil {
					t.Errorf("%s restored a backup that is %s: %v", n.Name(), name, err)
				}
			}
			var why *wire.Error
			if err := n.Parts().Restore(c.Ctx, io.MultiReader(bytes.NewReader(old[:len(old)/2]), brokenReader{}), true); !errors.As(err, &why) ||
				why.Code != wire.BadRequest {
				t.Errorf("%s restored an upload that broke: %v", n.Name(), err)
			}
		}
		if got := said(c, n1); got != "one two lost" {
			t.Errorf("after damaged backups: %s", got)
		}

		// No number comes again, even if the same backup is restored twice. Clients stay connected.
		for i, n := range []*node.Node{n2, n3} {
			if err := tryRestore(c, n, old, true); err != nil {
				t.Fatal(err)
			}
			if got := said(c, n1); got != "one two" {
				t.Errorf("restored: %s", got)
			}
			r := alice.Stores(client.ToClient("bob"), fmt.Sprint("new", i))
			if r.Seq <= lost.Seq || r.At <= lost.At {
				t.Errorf("the number %d or %d comes again", r.Seq, r.At)
			}
			lost = r
			sameCopies(c, n)
		}
		c.Reads("bob", 0, n3).Gets("alice:one", "alice:two", "alice:new1")

		// All is lost. A new cluster gets the backup before anybody stored a message there.
		alice.HangUp()
		c.StopAll()
		fresh := c.Found("fresh")
		if err := fresh.Parts().Restore(c.Ctx, bytes.NewReader(old), false); err != nil {
			t.Fatal(err)
		}
		if err := fresh.Parts().Restore(c.Ctx, bytes.NewReader(old), false); testcluster.IsError(err, "is not empty", "stored conversations") != nil {
			t.Errorf("restored into a cluster that is not empty: %v", err)
		}
		// As after an interruption.
		if err := fresh.Parts().Restore(c.Ctx, bytes.NewReader(old), true); err != nil {
			t.Fatal(err)
		}
		c.Reads("bob", 0, fresh).Gets("alice:one", "alice:two")

		// Devices go on from their places in the lost cluster, whether the backup has these or not.
		early, late := c.Reads("bob/phone", first.At, fresh), c.Reads("bob/laptop", lost.At, fresh)
		early.Gets("alice:two")
		c.Reads("alice", lost.At, fresh).Stores(client.ToClient("bob"), "hello again")
		early.Gets("alice:hello again")
		late.Gets("alice:hello again")
	})
}

// Followers answer no heartbeat while they install a large backup, so the writer loses its
// leadership. The restore must go on to keys and bans all the same.
func TestSlowRestore(t *testing.T) {
	tier.Long(t, "waits in real time")
	c := testcluster.Parallel(t)
	c.OnLog = func(line string) {
		if strings.Contains(line, "got the stored conversations") {
			time.Sleep(3 * testcluster.Fast.Heartbeat) // stands for the size of the backup
		}
	}
	old := c.Found("old")
	alice := c.Reads("alice", 0, old)
	alice.Stores(client.ToClient("bob"), "one")
	backup := c.Backup(old)
	alice.HangUp()
	c.StopAll()

	n1, n2, _ := c.Three()
	if err := tryRestore(c, n2, backup, false); err != nil {
		t.Fatal(err)
	}
	if got, generation := said(c, n1), n2.Parts().Table.Generation(); got != "one" || generation == 0 {
		t.Errorf("restored %q in generation %d", got, generation)
	}
}

// brokenReader is an upload that breaks.
type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, errors.New("broken") }

// sameCopies waits until all voters have a copy, and compares these.
func sameCopies(c *testcluster.Cluster, at *node.Node) {
	c.T.Helper()
	c.AwaitHealthy(at)
	v, err := at.Parts().VerifyStore(c.Ctx)
	if err != nil || !v.Agree || len(v.Nodes) != len(c.Running()) {
		c.T.Fatalf("%+v, %v", v, err)
	}
}

// TestRetention: rules of the API reach the writer, which deletes.
func TestRetention(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1")
		ctx, cancel := context.WithTimeout(c.Ctx, patience)
		defer cancel()
		all, lobby := admin.StoreRule{AgeSeconds: uint32((24 * time.Hour).Seconds())}, admin.StoreRule{Group: "lobby:1", Count: 7, Bytes: 8}
		for _, r := range []admin.StoreRule{all, {Tenant: "acme"}, lobby} {
			if err := n1.Parts().SetStoreRule(ctx, r); err != nil {
				t.Fatal(err)
			}
		}
		if err := n1.Parts().RemoveStoreRule(ctx, "acme", ""); err != nil {
			t.Fatal(err)
		}
		if got, err := n1.Parts().StoreRules(ctx); err != nil || fmt.Sprint(got) != fmt.Sprint([]admin.StoreRule{all, lobby}) {
			t.Errorf("%+v, %v", got, err)
		}

		// A new rule takes effect at once: a full store may need the room.
		alice := c.Dial("alice", n1)
		alice.Stores(client.ToClient("bob"), "one")
		alice.Stores(client.ToClient("bob"), "two")
		if err := n1.Parts().SetStoreRule(ctx, admin.StoreRule{Count: 1}); err != nil {
			t.Fatal(err)
		}
		c.Until("the older message is deleted", func() error {
			if got := said(c, n1); got != "two" {
				return errors.New(got)
			}
			return nil
		})
	})
}

// spoil flips a bit wherever a folder of a node's stored conversations has this text.
func spoil(c *testcluster.Cluster, name, folder, text string) {
	c.T.Helper()
	places := 0
	err := filepath.WalkDir(filepath.Join(c.Dir(name), "history", folder), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			return err
		}
		b, err := io.ReadAll(f)
		for i := bytes.Index(b, []byte(text)); err == nil && i >= 0; i = bytes.Index(b, []byte(text)) {
			b[i] ^= 1
			_, err = f.WriteAt(b[i:i+1], int64(i))
			c.T.Logf("flipped a bit of %s", path)
			places++
		}
		return errors.Join(err, f.Close())
	})
	if err != nil || places == 0 {
		c.T.Fatalf("%d places, %v", places, err)
	}
}

// TestDamagedCopy: verify finds a flipped bit in a copy. That node fetches a new one.
func TestDamagedCopy(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		c.Reads("alice", 0, n1, n2, n3).Stores(client.ToClient("bob"), "precious")
		sameCopies(c, n1)
		c.Backup(n1) // so the writer has the message in its files, not only in memory
		st, err := n1.Parts().StoreStatus(c.Ctx)
		if err != nil {
			t.Fatal(err)
		}
		others := slices.DeleteFunc(c.Running(), func(n *node.Node) bool { return n.Name() == st.Writer })
		writer := c.Named(st.Writer)
		spoil(c, st.Writer, "state", "precious")
		c.Until("a new copy", func() error {
			v, err := others[0].Parts().VerifyStore(c.Ctx)
			if err == nil && !(v.Agree && writer.Parts().Coordinator.Status().Replaced) {
				err = fmt.Errorf("%+v", v)
			}
			return err
		})
		c.Stop(writer)
		c.Until("another writer", func() error {
			_, err := others[1].Parts().VerifyStore(c.Ctx)
			return err
		})
		if got := said(c, others[1]); got != "precious" {
			t.Errorf("the others have %q", got)
		}

		// One node of three is left. It can neither check nor back up, and says why.
		c.Stop(others[0])
		_, err = others[1].Parts().VerifyStore(c.Ctx)
		_, _, err2 := others[1].Parts().Backup(c.Ctx)
		if err := errors.Join(testcluster.IsError(err, "majority"), testcluster.IsError(err2, "without a quorum")); err != nil {
			t.Error(err)
		}
	})
}

// TestDamagedLog: a node does not start with damage in the log of stored conversations.
func TestDamagedLog(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1")
		c.Reads("alice", 0, n1).Stores(client.ToClient("bob"), "precious")
		c.Stop(n1)
		spoil(c, "n1", "raft", "precious")
		n1, err := c.Open(c.Config("n1"))
		if err == nil {
			err = c.AwaitEnd(n1)
		}
		if err == nil || !strings.Contains(err.Error(), "empty its data folder") {
			t.Errorf("the node ends with %v", err)
		}
	})
}

// TestFullStore: deleting is enough to make room. Until then, nothing is stored.
func TestFullStore(t *testing.T) {
	tier.Long(t, "waits in real time")
	c := testcluster.Parallel(t)
	n1 := c.Found("n1", func(cfg *node.Config) { cfg.StoreMax = minStoreMax })
	alice, text := c.Dial("alice", n1), make([]byte, 1<<20)
	send := func() wire.Code {
		_, _ = rand.Read(text) // never fails
		r, err := alice.SendTo(c.Ctx, client.ToClient("bob"), text, client.Keep(), client.WithTimeout(wire.MaxTimeout))
		if r.Code != wire.Stored && r.Code != wire.Full {
			t.Fatalf("%+v, %v", r, err)
		}
		return r.Code
	}
	teams := 0
	c.Until("a full store refuses a new member", func() error { // compacting may make a little room again
		for send() == wire.Stored {
		}
		teams++
		return testcluster.IsError(alice.JoinForGood(c.Ctx, fmt.Sprint("team", teams)), "full")
	})
	if _, err := n1.Parts().ForgetUser(c.Ctx, wire.ClientID{ID: "bob"}); err != nil {
		t.Fatal(err)
	}
	c.Until("room for a message", func() error {
		if send() == wire.Full {
			return errors.New("full")
		}
		return nil
	})
}

// TestForgetUser: a user's messages go from all groups, whether or not the user is a member.
func TestForgetUser(t *testing.T) {
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		n := c.Found("n1", store)
		set := func(group, user string, member bool) {
			if err := n.Parts().SetMember(c.Ctx, wire.Topic{Name: group}, user, member); err != nil {
				t.Fatal(err)
			}
		}
		alice, bob := c.Dial("alice", n), c.Dial("bob/phone", n)
		groups := []string{"left", "later", "never:a/member"}
		set("left", "bob", true)
		for _, group := range groups {
			set(group, "alice", true)
			bob.Stores(client.ToGroup(group), "secret")
			alice.Stores(client.ToGroup(group), "stays")
		}
		set("left", "bob", false)
		list, err := n.Parts().Conversations(c.Ctx, wire.ClientID{ID: "bob"}, 1)
		if err != nil || len(list.Conversations) != 1 || !list.Conversations[0].Left {
			t.Errorf("the list does not say that bob has left: %+v, %v", list, err)
		}
		set("later", "bob", true)
		for _, want := range []admin.UserForgotten{{User: "bob", Groups: 1, Recalled: 3}, {User: "bob"}} {
			if got, err := n.Parts().ForgetUser(c.Ctx, wire.ClientID{ID: "bob"}); err != nil || got != want {
				t.Errorf("%+v, %v; want %+v", got, err, want)
			}
		}
		for _, group := range groups {
			all, err := alice.History(c.Ctx, client.ToGroup(group), client.Page{})
			if err != nil || len(all) != 2 || len(all[0].Payload) > 0 || all[1].Recalled {
				t.Errorf("%s has %+v, %v", group, all, err)
			}
		}
	})
}

// TestOnlyCopyLeaves: a cluster of one node moves to another machine. The old node stays until the
// new one has the conversations.
func TestOnlyCopyLeaves(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1")
		alice := c.Dial("alice", n1)
		alice.Stores(client.ToClient("bob"), "one")
		alice.HangUp()
		n2 := c.Join("n2", n1)
		obstacle := n2.Parts().Dir.HistoryDir() // the copy of n2 takes its time
		if err := os.WriteFile(obstacle, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := n2.Parts().LeaveNode(c.Ctx, "n1", false); err != nil {
			t.Fatal(err)
		}
		c.Until("n1 has no vote on routes", func() error {
			if ids, err := n2.Parts().Store.Voters(); err != nil || !slices.Equal(ids, []wire.NodeID{n2.ID()}) {
				return fmt.Errorf("the voters are %v, %v", ids, err)
			}
			return nil
		})
		if !n1.Parts().Member.MustStay() {
			t.Error("n1 may leave with the only copy")
		}
		if _, err := n2.Parts().DrainNode(c.Ctx, "n1", admin.DrainRequest{Cancel: true}); err != nil {
			t.Fatal(err)
		}
		c.Until("n1 stays, and may vote again", func() error {
			if node, _ := n2.Parts().Table.Node(n1.ID()); node.Role != raftfsm.RoleAuto {
				return fmt.Errorf("its role is %v", node.Role)
			}
			return nil
		})
		if err := os.Remove(obstacle); err != nil {
			t.Fatal(err)
		}
		// n1 ignores the request until its first leave has ended.
		c.Until("n1 is asked again", func() error {
			if node, in := n2.Parts().Table.Node(n1.ID()); !in || node.State != raftfsm.Up {
				return nil
			}
			_, err := n2.Parts().LeaveNode(c.Ctx, "n1", false)
			return cmp.Or(err, errors.New("it does not drain yet"))
		})
		c.AwaitLeft(n1)
		c.Dial("alice", n2).Stores(client.ToClient("bob"), "two")
		if got := said(c, n2); got != "one two" {
			t.Errorf("the new node has %q", got)
		}
	})
}

// tryRestore repeats a restore that a change of writer has refused, as a stall of the machine may cause.
func tryRestore(c *testcluster.Cluster, n *node.Node, backup []byte, replace bool) (err error) {
	c.Until("a steady writer", func() error {
		err = n.Parts().Restore(c.Ctx, bytes.NewReader(backup), replace)
		if testcluster.IsError(err, "has just become the writer") == nil {
			return err
		}
		return nil
	})
	return err
}
