package node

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
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/history/postgres/pgtest"
	"imroute/raftfsm"
)

// backup makes a backup at a node.
func (c *cluster) backup(at *Node) []byte {
	c.t.Helper()
	r, size, err := at.ops.Backup(c.ctx)
	if err != nil {
		c.t.Fatal(err)
	}
	b, err := io.ReadAll(r)
	if err := errors.Join(err, r.Close()); err != nil || int64(len(b)) != size {
		c.t.Fatalf("a backup of %d bytes, not %d: %v", len(b), size, err)
	}
	return b
}

// said returns what alice and bob said to each other, as a node reads it.
func (c *cluster) said(at *Node) string {
	c.t.Helper()
	p, err := at.ops.Messages(c.ctx, admin.ConversationRef{User: "bob", Kind: wire.ToUser, With: "alice"}, admin.MessageQuery{Limit: 100})
	if err != nil {
		c.t.Fatal(err)
	}
	var all []string
	for _, m := range p.Messages {
		all = append(all, *m.Payload)
	}
	return strings.Join(all, " ")
}

// TestBackups: any node makes and restores backups, also in a new cluster.
func TestBackups(t *testing.T) {
	c := newCluster(t)
	n1, n2, n3 := c.three()
	if st, err := n1.ops.StoreStatus(c.ctx); err != nil || len(st.Nodes) > 0 {
		t.Errorf("nothing was stored: %+v, %v", st, err)
	}
	alice := c.reads("alice", 0, n1)
	first := alice.kept(client.ToClient("bob"), "one")
	alice.kept(client.ToClient("bob"), "two")
	c.sameCopies(n2)
	old := c.backup(n3)
	lost := alice.kept(client.ToClient("bob"), "lost")

	// A damaged backup changes nothing, wherever it is given.
	for _, n := range []*Node{n1, n2, n3} {
		flipped := bytes.Clone(old)
		flipped[len(old)/2] ^= 1
		for name, bad := range map[string][]byte{"empty": nil, "half": old[:len(old)/2], "flipped": flipped, "large": bytes.Repeat([]byte("what"), 1<<20)} {
			if err := c.tryRestore(n, bad, true); isError(err, "damaged") != nil && isError(err, "no backup") != nil {
				t.Errorf("%s restored a backup that is %s: %v", n.Name(), name, err)
			}
		}
		var why *wire.Error
		if err := n.ops.Restore(c.ctx, io.MultiReader(bytes.NewReader(old[:len(old)/2]), brokenReader{}), true); !errors.As(err, &why) || why.Code != wire.BadRequest {
			t.Errorf("%s restored an upload that broke: %v", n.Name(), err)
		}
	}
	if got := c.said(n1); got != "one two lost" {
		t.Errorf("after damaged backups: %s", got)
	}

	// No number comes again, even if the same backup is restored twice. Clients stay connected.
	for i, n := range []*Node{n2, n3} {
		if err := c.tryRestore(n, old, true); err != nil {
			t.Fatal(err)
		}
		if got := c.said(n1); got != "one two" {
			t.Errorf("restored: %s", got)
		}
		r := alice.kept(client.ToClient("bob"), fmt.Sprint("new", i))
		if r.Seq <= lost.Seq || r.At <= lost.At {
			t.Errorf("the number %d or %d comes again", r.Seq, r.At)
		}
		lost = r
		c.sameCopies(n)
	}
	c.reads("bob", 0, n3).gets("alice:one", "alice:two", "alice:new1")

	// All is lost. A new cluster gets the backup before anybody stored a message there.
	alice.hangUp()
	c.closeAll()
	fresh := c.found("fresh")
	if err := fresh.ops.Restore(c.ctx, bytes.NewReader(old), false); err != nil {
		t.Fatal(err)
	}
	if err := fresh.ops.Restore(c.ctx, bytes.NewReader(old), false); isError(err, "is not empty", "stored conversations") != nil {
		t.Errorf("restored into a cluster that is not empty: %v", err)
	}
	// As after an interruption.
	if err := fresh.ops.Restore(c.ctx, bytes.NewReader(old), true); err != nil {
		t.Fatal(err)
	}
	c.reads("bob", 0, fresh).gets("alice:one", "alice:two")

	// Devices go on from their places in the lost cluster, whether the backup has these or not.
	early, late := c.reads("bob/phone", first.At, fresh), c.reads("bob/laptop", lost.At, fresh)
	early.gets("alice:two")
	c.reads("alice", lost.At, fresh).kept(client.ToClient("bob"), "hello again")
	early.gets("alice:hello again")
	late.gets("alice:hello again")
}

// Followers answer no heartbeat while they install a large backup, so the writer loses its
// leadership. The restore must go on to keys and bans all the same.
func TestSlowRestore(t *testing.T) {
	long(t)
	c := newCluster(t)
	c.onLog = func(line string) {
		if strings.Contains(line, "got the stored conversations") {
			time.Sleep(3 * fast.Heartbeat) // stands for the size of the backup
		}
	}
	old := c.found("old")
	alice := c.reads("alice", 0, old)
	alice.kept(client.ToClient("bob"), "one")
	backup := c.backup(old)
	alice.hangUp()
	c.closeAll()

	n1, n2, _ := c.three()
	if err := c.tryRestore(n2, backup, false); err != nil {
		t.Fatal(err)
	}
	if got, generation := c.said(n1), n2.fsm.Generation(); got != "one" || generation == 0 {
		t.Errorf("restored %q in generation %d", got, generation)
	}
}

// brokenReader is an upload that breaks.
type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, errors.New("broken") }

// sameCopies waits until all voters have a copy, and compares these.
func (c *cluster) sameCopies(at *Node) {
	c.t.Helper()
	c.healthy(at)
	v, err := at.ops.VerifyStore(c.ctx)
	if err != nil || !v.Agree || len(v.Nodes) != len(c.nodes()) {
		c.t.Fatalf("%+v, %v", v, err)
	}
}

// TestRetention: rules of the API reach the writer, which deletes.
func TestRetention(t *testing.T) {
	c := newCluster(t)
	n1 := c.found("n1")
	ctx, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()
	all, lobby := admin.StoreRule{AgeSeconds: uint32((24 * time.Hour).Seconds())}, admin.StoreRule{Group: "lobby:1", Count: 7, Bytes: 8}
	for _, r := range []admin.StoreRule{all, {Tenant: "acme"}, lobby} {
		if err := n1.ops.SetStoreRule(ctx, r); err != nil {
			t.Fatal(err)
		}
	}
	if err := n1.ops.RemoveStoreRule(ctx, "acme", ""); err != nil {
		t.Fatal(err)
	}
	if got, err := n1.ops.StoreRules(ctx); err != nil || fmt.Sprint(got) != fmt.Sprint([]admin.StoreRule{all, lobby}) {
		t.Errorf("%+v, %v", got, err)
	}

	// A new rule takes effect at once: a full store may need the room.
	alice := c.dial("alice", n1)
	alice.kept(client.ToClient("bob"), "one")
	alice.kept(client.ToClient("bob"), "two")
	if err := n1.ops.SetStoreRule(ctx, admin.StoreRule{Count: 1}); err != nil {
		t.Fatal(err)
	}
	c.until("the older message is deleted", func() error {
		if got := c.said(n1); got != "two" {
			return errors.New(got)
		}
		return nil
	})
}

// spoil flips a bit wherever a folder of a node's stored conversations has this text.
func (c *cluster) spoil(name, folder, text string) {
	c.t.Helper()
	places := 0
	err := filepath.WalkDir(filepath.Join(c.dir[name], "history", folder), func(path string, d fs.DirEntry, err error) error {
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
			c.t.Logf("flipped a bit of %s", path)
			places++
		}
		return errors.Join(err, f.Close())
	})
	if err != nil || places == 0 {
		c.t.Fatalf("%d places, %v", places, err)
	}
}

// TestDamagedCopy: verify finds a flipped bit in a copy. That node fetches a new one.
func TestDamagedCopy(t *testing.T) {
	long(t)
	c := newCluster(t)
	n1, n2, n3 := c.three()
	c.reads("alice", 0, n1, n2, n3).kept(client.ToClient("bob"), "precious")
	c.sameCopies(n1)
	c.backup(n1) // so the writer has the message in its files, not only in memory
	st, err := n1.ops.StoreStatus(c.ctx)
	if err != nil {
		t.Fatal(err)
	}
	others := slices.DeleteFunc(c.nodes(), func(n *Node) bool { return n.Name() == st.Writer })
	c.mu.Lock()
	writer := c.up[st.Writer]
	c.mu.Unlock()
	c.spoil(st.Writer, "state", "precious")
	c.until("a new copy", func() error {
		v, err := others[0].ops.VerifyStore(c.ctx)
		if err == nil && !(v.Agree && writer.keep.Status().Replaced) {
			err = fmt.Errorf("%+v", v)
		}
		return err
	})
	c.stop(writer)
	c.until("another writer", func() error {
		_, err := others[1].ops.VerifyStore(c.ctx)
		return err
	})
	if got := c.said(others[1]); got != "precious" {
		t.Errorf("the others have %q", got)
	}

	// One node of three is left. It can neither check nor back up, and says why.
	c.stop(others[0])
	_, err = others[1].ops.VerifyStore(c.ctx)
	_, _, err2 := others[1].ops.Backup(c.ctx)
	if err := errors.Join(isError(err, "majority"), isError(err2, "without a quorum")); err != nil {
		t.Error(err)
	}
}

// TestDamagedLog: a node does not start with damage in the log of stored conversations.
func TestDamagedLog(t *testing.T) {
	c := newCluster(t)
	n1 := c.found("n1")
	c.reads("alice", 0, n1).kept(client.ToClient("bob"), "precious")
	c.stop(n1)
	c.spoil("n1", "raft", "precious")
	n1, err := c.open(c.config("n1"))
	if err == nil {
		err = c.ends(n1)
	}
	if err == nil || !strings.Contains(err.Error(), "empty its data folder") {
		t.Errorf("the node ends with %v", err)
	}
}

// TestFullStore: deleting is enough to make room. Until then, nothing is stored.
func TestFullStore(t *testing.T) {
	long(t)
	c := newCluster(t)
	n1 := c.found("n1", func(cfg *Config) { cfg.StoreMax = minStoreMax })
	alice, text := c.dial("alice", n1), make([]byte, 1<<20)
	send := func() wire.Code {
		_, _ = rand.Read(text) // never fails
		r, err := alice.SendTo(c.ctx, client.ToClient("bob"), text, client.Keep(), client.WithTimeout(patience))
		if r.Code != wire.Stored && r.Code != wire.Full {
			t.Fatalf("%+v, %v", r, err)
		}
		return r.Code
	}
	teams := 0
	c.until("a full store refuses a new member", func() error { // compacting may make a little room again
		for send() == wire.Stored {
		}
		teams++
		return isError(alice.JoinForGood(c.ctx, fmt.Sprint("team", teams)), "full")
	})
	if _, err := n1.ops.ForgetUser(c.ctx, wire.ClientID{ID: "bob"}); err != nil {
		t.Fatal(err)
	}
	c.until("room for a message", func() error {
		if send() == wire.Full {
			return errors.New("full")
		}
		return nil
	})
}

// TestForgetUser: a user's messages go from all groups, whether or not the user is a member.
func TestForgetUser(t *testing.T) {
	for _, name := range []string{"embedded", "postgres"} {
		t.Run(name, func(t *testing.T) {
			url := ""
			if name == "postgres" {
				url = pgtest.Start(t).URL()
			}
			c := newCluster(t)
			n := c.found("n1", func(cfg *Config) { cfg.Store = url })
			set := func(group, user string, member bool) {
				if err := n.ops.SetMember(c.ctx, wire.Topic{Name: group}, user, member); err != nil {
					t.Fatal(err)
				}
			}
			alice, bob := c.dial("alice", n), c.dial("bob/phone", n)
			groups := []string{"left", "later", "never:a/member"}
			set("left", "bob", true)
			for _, group := range groups {
				set(group, "alice", true)
				bob.kept(client.ToGroup(group), "secret")
				alice.kept(client.ToGroup(group), "stays")
			}
			set("left", "bob", false)
			list, err := n.ops.Conversations(c.ctx, wire.ClientID{ID: "bob"}, 1)
			if err != nil || len(list.Conversations) != 1 || !list.Conversations[0].Left {
				t.Errorf("the list does not say that bob has left: %+v, %v", list, err)
			}
			set("later", "bob", true)
			for _, want := range []admin.UserForgotten{{User: "bob", Groups: 1, Recalled: 3}, {User: "bob"}} {
				if got, err := n.ops.ForgetUser(c.ctx, wire.ClientID{ID: "bob"}); err != nil || got != want {
					t.Errorf("%+v, %v; want %+v", got, err, want)
				}
			}
			for _, group := range groups {
				all, err := alice.History(c.ctx, client.ToGroup(group), client.Page{})
				if err != nil || len(all) != 2 || len(all[0].Payload) > 0 || all[1].Recalled {
					t.Errorf("%s has %+v, %v", group, all, err)
				}
			}
		})
	}
}

// TestOnlyCopyLeaves: a cluster of one node moves to another machine. The old node stays until the
// new one has the conversations.
func TestOnlyCopyLeaves(t *testing.T) {
	c := newCluster(t)
	n1 := c.found("n1")
	alice := c.dial("alice", n1)
	alice.kept(client.ToClient("bob"), "one")
	alice.hangUp()
	n2 := c.join("n2", n1)
	obstacle := n2.dir.HistoryDir() // the copy of n2 takes its time
	if err := os.WriteFile(obstacle, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := n2.ops.LeaveNode(c.ctx, "n1"); err != nil {
		t.Fatal(err)
	}
	c.until("n1 has no vote on routes", func() error {
		if ids, err := n2.store.Voters(); err != nil || !slices.Equal(ids, []wire.NodeID{n2.ID()}) {
			return fmt.Errorf("the voters are %v, %v", ids, err)
		}
		return nil
	})
	if !n1.keep.Needed() {
		t.Error("n1 may leave with the only copy")
	}
	if _, err := n2.ops.DrainNode(c.ctx, "n1", true); err != nil {
		t.Fatal(err)
	}
	c.until("n1 stays, and may vote again", func() error {
		if node, _ := n2.fsm.Node(n1.ID()); node.Role != raftfsm.RoleAuto {
			return fmt.Errorf("its role is %v", node.Role)
		}
		return nil
	})
	if err := os.Remove(obstacle); err != nil {
		t.Fatal(err)
	}
	// n1 ignores the request until its first leave has ended.
	c.until("n1 is asked again", func() error {
		if node, in := n2.fsm.Node(n1.ID()); !in || node.State != raftfsm.Up {
			return nil
		}
		_, err := n2.ops.LeaveNode(c.ctx, "n1")
		return cmp.Or(err, errors.New("it does not drain yet"))
	})
	c.left(n1)
	c.dial("alice", n2).kept(client.ToClient("bob"), "two")
	if got := c.said(n2); got != "one two" {
		t.Errorf("the new node has %q", got)
	}
}

// tryRestore repeats a restore that a change of writer has refused, as a stall of the machine may cause.
func (c *cluster) tryRestore(n *Node, backup []byte, replace bool) (err error) {
	c.until("a steady writer", func() error {
		err = n.ops.Restore(c.ctx, bytes.NewReader(backup), replace)
		if isError(err, "has just begun to write") == nil {
			return err
		}
		return nil
	})
	return err
}
