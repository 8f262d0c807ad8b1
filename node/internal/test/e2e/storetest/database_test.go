package storetest

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/store"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/pgrig"
)

// logs returns a function that waits until a node has logged a text.
func logs(c *testcluster.Cluster) func(want string) {
	var mu sync.Mutex
	var all strings.Builder
	c.OnLog = func(line string) {
		mu.Lock()
		defer mu.Unlock()
		all.WriteString(line)
	}
	return func(want string) {
		c.T.Helper()
		c.Until("the log has "+want, func() error {
			mu.Lock()
			defer mu.Unlock()
			if !strings.Contains(all.String(), want) {
				return errors.New(all.String())
			}
			return nil
		})
	}
}

// notStored sends messages until one is refused with a cause.
func notStored(c *testcluster.Cluster, u *testcluster.User, cause string) {
	c.T.Helper()
	c.Until("the sender learns "+cause, func() error {
		r, _ := u.Send(c.Ctx, "bob", []byte("lost"), client.Keep(), client.WithTimeout(time.Second))
		if r.Code == wire.Stored {
			c.T.Fatalf("a message was stored although %s", cause)
		}
		if r.Code != wire.Unavailable || !strings.Contains(r.Text, cause) {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
}

// TestDatabaseRefuses: senders, log and health name what the database has against a write.
func TestDatabaseRefuses(t *testing.T) {
	c, server := testcluster.Parallel(t), pgrig.Start(t)
	logged := logs(c)
	server.AddPoorUser()
	n1, n2, n3 := c.Three(func(cfg *node.Config) { cfg.Store = server.URL("poor") })
	alice, bob := c.Dial("alice", n2), c.Reads("bob", 0, n3)
	alice.Stores(client.ToClient("bob"), "one")
	bob.Gets("alice:one")
	server.Exec("create function public.refuse() returns trigger language plpgsql as $$begin raise 'closed for the night'; end$$")
	for _, fault := range []struct{ begin, end, cause string }{
		{"revoke insert on imroute.change from poor", "grant insert on imroute.change to poor", "permission denied"},
		{
			"create trigger refuse before insert on imroute.change execute function public.refuse()",
			"drop trigger refuse on imroute.change", "closed for the night",
		},
	} {
		server.Exec(fault.begin)
		notStored(c, alice, fault.cause)
		c.AwaitProblem(n1, fault.cause)
		logged(fault.cause)
		if page, err := bob.History(c.Ctx, client.ToClient("alice"), client.Page{}); err != nil || len(page) == 0 {
			t.Errorf("reading fails, too: %v", err)
		}
		server.Exec(fault.end)
		alice.Stores(client.ToClient("bob"), "again")
		bob.Gets("alice:again")
		c.AwaitHealthy(n1)
	}
	server.Stop()
	notStored(c, alice, "the database cannot be reached")
	c.AwaitProblem(n1, "check the host and port")
	server.Run()
	c.AwaitHealthy(n1)
}

// TestDatabaseIsStandby: a node that knows only a standby says so, and works once that is promoted.
func TestDatabaseIsStandby(t *testing.T) {
	c := testcluster.Parallel(t)
	standby := pgrig.Start(t).Standby()
	logged := logs(c)
	n := c.Found("n1", func(cfg *node.Config) { cfg.Store = standby.URL("imroute") })
	alice := c.Dial("alice", n)
	notStored(c, alice, "standby")
	c.AwaitProblem(n, "name the primary server")
	logged("name the primary server")
	standby.Promote()
	alice.Stores(client.ToClient("bob"), "one")
}

// TestWriterLosesDatabase: another node takes over, and the clients of the former writer go on.
func TestWriterLosesDatabase(t *testing.T) {
	c, server := testcluster.Parallel(t), pgrig.Start(t)
	ways := map[string]*pgrig.Network{"n1": server.Network(), "n2": server.Network(), "n3": server.Network()}
	n1, n2, n3 := c.Three(func(cfg *node.Config) { cfg.Store = ways[cfg.Name].URL("imroute") })
	writer := c.Leader(n1, n2, n3)
	alice := c.Dial("alice", writer)
	alice.Stores(client.ToClient("bob"), "one")
	ways[writer.Name()].Silence(true)
	began := time.Now()
	alice.Stores(client.ToClient("bob"), "two")
	t.Log("stored after", time.Since(began))
	c.Reads("bob", 0, writer).Gets("alice:one", "alice:two")
	c.AwaitProblem(n1, "node "+writer.Name()+" cannot store messages")
	ways[writer.Name()].Silence(false)
	c.AwaitHealthy(n1)
}

// TestDatabaseFailsOver: the primary falls silent, and its standby is promoted. Each node has a
// PgBouncer before each server, and the fewest rights.
func TestDatabaseFailsOver(t *testing.T) {
	c, primary := testcluster.Parallel(t), pgrig.Start(t)
	primary.AddPoorUser()
	standby := primary.Standby()
	first, second := primary.Bouncer("poor").Network(), standby.Bouncer("poor").Network()
	n1, n2, n3 := c.Three(func(cfg *node.Config) { cfg.Store = "postgres://poor@" + second.Addr + "," + first.Addr + "/postgres" })
	alice, bob := c.Dial("alice", n2), c.Reads("bob", 0, n3)
	alice.Stores(client.ToClient("bob"), "one")
	bob.Gets("alice:one")
	standby.Promote()
	first.Silence(true)
	began := time.Now()
	alice.Stores(client.ToClient("bob"), "two")
	t.Log("stored after", time.Since(began))
	if m := bob.Gets("alice:two"); m.Seq != 2 {
		t.Errorf("the second message has number %d", m.Seq)
	}
	c.Reads("bob/tablet", 0, n1).Gets("alice:one", "alice:two")
	c.AwaitHealthy(n1)
}

// TestLargeDeletionLetsMessagesPass: a message that follows a large deletion does not wait for its end.
func TestLargeDeletionLetsMessagesPass(t *testing.T) {
	c, server := testcluster.Parallel(t), pgrig.Start(t)
	n := c.Found("n1", func(cfg *node.Config) { cfg.Store = server.URL("imroute") })
	const messages = 12_000
	ops := make([]store.Op, messages)
	for i := range ops {
		ops[i] = store.Op{Kind: store.Send, From: "alice", To: store.Address{Name: "bob"}, Sender: 1, ID: uint64(i + 1)}
	}
	stored, err := n.Parts().Coordinator.DoAll(c.Ctx, patience, ops...)
	if err != nil {
		t.Fatal(err)
	}
	order := make(chan store.Kind, 2)
	for _, op := range []store.Op{
		{Kind: store.Forget, From: "alice", To: store.Address{Name: "bob"}, Seq: stored[messages-1].Seq},
		{Kind: store.Send, From: "carol", To: store.Address{Name: "bob"}, Sender: 2, ID: 1},
	} {
		n.Parts().Coordinator.Do(op, patience, func(_ store.Answer, why *wire.Error) {
			if why != nil {
				t.Error(why)
			}
			order <- op.Kind
		})
	}
	if first, _ := <-order, <-order; first != store.Send {
		t.Error("the message waited for the deletion")
	}
	if left := server.Value("select count(*) from imroute.change where kind = 1"); left != "1" {
		t.Errorf("%s messages are left", left)
	}
}
