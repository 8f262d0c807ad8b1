package node

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/history"
	"imroute/node/internal/testkit/pgrig"
)

func startDatabase(t *testing.T) *pgrig.Server {
	t.Helper()
	if testing.Short() {
		t.Skip("long: needs PostgreSQL")
	}
	return pgrig.Start(t)
}

// logs returns a function that waits until a node has logged a text.
func (c *cluster) logs() func(want string) {
	var mu sync.Mutex
	var all strings.Builder
	c.onLog = func(line string) {
		mu.Lock()
		defer mu.Unlock()
		all.WriteString(line)
	}
	return func(want string) {
		c.t.Helper()
		c.until("the log has "+want, func() error {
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
func (c *cluster) notStored(u *user, cause string) {
	c.t.Helper()
	c.until("the sender learns "+cause, func() error {
		r, _ := u.Send(c.ctx, "bob", []byte("lost"), client.Keep(), client.WithTimeout(time.Second))
		if r.Code == wire.Stored {
			c.t.Fatalf("a message was stored although %s", cause)
		}
		if r.Code != wire.Unavailable || !strings.Contains(r.Text, cause) {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})
}

// TestDatabaseRefuses: senders, log and health name what the database has against a write.
func TestDatabaseRefuses(t *testing.T) {
	c, server := newCluster(t), startDatabase(t)
	logged := c.logs()
	server.AddPoorUser()
	n1, n2, n3 := c.three(func(cfg *Config) { cfg.Store = server.URL("poor") })
	alice, bob := c.dial("alice", n2), c.reads("bob", 0, n3)
	alice.kept(client.ToClient("bob"), "one")
	bob.gets("alice:one")
	server.Exec("create function public.refuse() returns trigger language plpgsql as $$begin raise 'closed for the night'; end$$")
	for _, fault := range []struct{ begin, end, cause string }{
		{"revoke insert on imroute.change from poor", "grant insert on imroute.change to poor", "permission denied"},
		{
			"create trigger refuse before insert on imroute.change execute function public.refuse()",
			"drop trigger refuse on imroute.change", "closed for the night",
		},
	} {
		server.Exec(fault.begin)
		c.notStored(alice, fault.cause)
		c.complains(n1, fault.cause)
		logged(fault.cause)
		if page, err := bob.History(c.ctx, client.ToClient("alice"), client.Page{}); err != nil || len(page) == 0 {
			t.Errorf("reading fails, too: %v", err)
		}
		server.Exec(fault.end)
		alice.kept(client.ToClient("bob"), "again")
		bob.gets("alice:again")
		c.healthy(n1)
	}
	server.Stop()
	c.notStored(alice, "the database cannot be reached")
	c.complains(n1, "check the host and port")
	server.Run()
	c.healthy(n1)
}

// TestDatabaseIsStandby: a node that knows only a standby says so, and works once that is promoted.
func TestDatabaseIsStandby(t *testing.T) {
	c := newCluster(t)
	standby := startDatabase(t).Standby()
	logged := c.logs()
	n := c.found("n1", func(cfg *Config) { cfg.Store = standby.URL("imroute") })
	alice := c.dial("alice", n)
	c.notStored(alice, "standby")
	c.complains(n, "name the primary server")
	logged("name the primary server")
	standby.Promote()
	alice.kept(client.ToClient("bob"), "one")
}

// TestWriterLosesDatabase: another node takes over, and the clients of the former writer go on.
func TestWriterLosesDatabase(t *testing.T) {
	c, server := newCluster(t), startDatabase(t)
	ways := map[string]*pgrig.Network{"n1": server.Network(), "n2": server.Network(), "n3": server.Network()}
	n1, n2, n3 := c.three(func(cfg *Config) { cfg.Store = ways[cfg.Name].URL("imroute") })
	writer := c.leader(n1, n2, n3)
	alice := c.dial("alice", writer)
	alice.kept(client.ToClient("bob"), "one")
	ways[writer.Name()].Silence(true)
	began := time.Now()
	alice.kept(client.ToClient("bob"), "two")
	t.Log("stored after", time.Since(began))
	c.reads("bob", 0, writer).gets("alice:one", "alice:two")
	c.complains(n1, "node "+writer.Name()+" cannot store messages")
	ways[writer.Name()].Silence(false)
	c.healthy(n1)
}

// TestDatabaseFailsOver: the primary falls silent, and its standby is promoted. Each node has a
// PgBouncer before each server, and the fewest rights.
func TestDatabaseFailsOver(t *testing.T) {
	c, primary := newCluster(t), startDatabase(t)
	primary.AddPoorUser()
	standby := primary.Standby()
	first, second := primary.Bouncer("poor").Network(), standby.Bouncer("poor").Network()
	n1, n2, n3 := c.three(func(cfg *Config) { cfg.Store = "postgres://poor@" + second.Addr + "," + first.Addr + "/postgres" })
	alice, bob := c.dial("alice", n2), c.reads("bob", 0, n3)
	alice.kept(client.ToClient("bob"), "one")
	bob.gets("alice:one")
	standby.Promote()
	first.Silence(true)
	began := time.Now()
	alice.kept(client.ToClient("bob"), "two")
	t.Log("stored after", time.Since(began))
	if m := bob.gets("alice:two"); m.Seq != 2 {
		t.Errorf("the second message has number %d", m.Seq)
	}
	c.reads("bob/tablet", 0, n1).gets("alice:one", "alice:two")
	c.healthy(n1)
}

// TestLargeDeletionLetsMessagesPass: a message that follows a large deletion does not wait for its end.
func TestLargeDeletionLetsMessagesPass(t *testing.T) {
	c, server := newCluster(t), startDatabase(t)
	n := c.found("n1", func(cfg *Config) { cfg.Store = server.URL("imroute") })
	const messages = 12_000
	ops := make([]history.Op, messages)
	for i := range ops {
		ops[i] = history.Op{Kind: history.Send, From: "alice", To: history.Address{Name: "bob"}, Sender: 1, ID: uint64(i + 1)}
	}
	stored, err := n.keep.DoAll(c.ctx, patience, ops...)
	if err != nil {
		t.Fatal(err)
	}
	order := make(chan history.Kind, 2)
	for _, op := range []history.Op{
		{Kind: history.Forget, From: "alice", To: history.Address{Name: "bob"}, Seq: stored[messages-1].Seq},
		{Kind: history.Send, From: "carol", To: history.Address{Name: "bob"}, Sender: 2, ID: 1},
	} {
		n.keep.Do(op, patience, func(_ history.Answer, why *wire.Error) {
			if why != nil {
				t.Error(why)
			}
			order <- op.Kind
		})
	}
	if first, _ := <-order, <-order; first != history.Send {
		t.Error("the message waited for the deletion")
	}
	if left := server.Value("select count(*) from imroute.change where kind = 1"); left != "1" {
		t.Errorf("%s messages are left", left)
	}
}
