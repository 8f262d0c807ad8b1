package storetest

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/datadir"
	"imroute/node/internal/store"
	"imroute/node/internal/test/kit/testcluster"
)

// awaitDatabase waits until a node's cluster has taken its database over.
func awaitDatabase(c *testcluster.Cluster, n *node.Node) {
	c.Until("the cluster writes", func() error {
		_, err := n.Parts().Coordinator.DoAll(c.Ctx, time.Second, store.PushMark{}.Op())
		return err
	})
}

// group gives a founder the database, and a name and secret. It announces itself nowhere.
func (d *database) group(cfg *node.Config) {
	cfg.Store, cfg.Discover = d.url, node.Discover{Mode: "off", Cluster: "chat", Secret: "a secret of the whole group"}
}

func TestGroupReturnsFromZero(t *testing.T) {
	db := newDatabase(t)
	c, given := testcluster.Parallel(t), &numbers{t: t}
	n := c.Found("first", db.group)
	room := wire.Topic{Kind: wire.TopicGroup, Name: "board"}
	c.SetAccess(n, room, "members")
	writesToBob(c, n, given, "one")
	for _, name := range []string{"second", "third"} {
		c.Until("the owner is recorded", db.hasOwner)
		c.StopAll()
		db.exec("update imroute.progress set term = term + 50") // after many elections
		saved := given.last.At
		n = c.Found(name, db.group)
		writesToBob(c, n, given, name)
		wantsResets(c, n, saved, 0, "alice:"+name)
		if !n.Parts().Table.GroupRules().Private("", room.Name) {
			t.Errorf("the room is open in the %s cluster", name)
		}
	}
	cfg := c.Again("third", n.Addrs())
	db.group(&cfg)
	c.Stop(n)
	writesToBob(c, c.StartNode(cfg), given, "in the next term")
}

func TestRehearsalLeavesTheDatabaseToItsCluster(t *testing.T) {
	db := newDatabase(t)
	c, given := testcluster.Parallel(t), &numbers{t: t}
	real := c.Found("real", db.group)
	writesToBob(c, real, given, "one")
	c.Until("the owner is recorded", db.hasOwner)

	rehearsal := c.Found("rehearsal", db.group)
	c.AwaitProblem(rehearsal, "another cluster holds this database")
	expectNoAccess(c, rehearsal)
	ctx, cancel := context.WithCancel(c.Ctx)
	backup, restored := c.Backup(real), make(chan error, 1)
	go func() { restored <- rehearsal.Parts().Restore(ctx, bytes.NewReader(backup), false) }()
	c.Until("the restore has raised the rehearsal's terms", func() error {
		if rehearsal.Parts().Table.Generation() == 0 {
			return errors.New("its generation is 0")
		}
		return nil
	})
	if r, _ := c.Dial("eve", rehearsal).Send(c.Ctx, "bob", nil, client.Keep(), client.WithTimeout(3*time.Second)); r.Code == wire.Stored {
		t.Error("two clusters write")
	}
	writesToBob(c, real, given, "two")
	cancel()
	c.Stop(rehearsal)
	if err := <-restored; err == nil {
		t.Error("the restore has reported a success")
	}
}

func TestSupersededClusterGivesUpTheDatabase(t *testing.T) {
	db := newDatabase(t)
	c, given := testcluster.Parallel(t), &numbers{t: t}
	stopped := c.Found("stopped", db.group)
	writesToBob(c, stopped, given, "one")
	c.Until("the owner is recorded", db.hasOwner)
	cfg := c.Again("stopped", stopped.Addrs())
	db.group(&cfg)
	c.Stop(stopped)
	c.Must(os.WriteFile(filepath.Join(cfg.Data, string(datadir.Superseded)), nil, 0o600))
	stopped, err := c.Open(cfg)
	c.Must(err)
	c.AwaitProblem(stopped, "leaves the database")
	if _, err := stopped.Parts().Coordinator.DoAll(c.Ctx, time.Second, store.PushMark{}.Op()); err == nil {
		t.Error("the superseded cluster writes")
	}
	c.Backup(stopped)
	writesToBob(c, c.Found("survivor", db.group), given, "two")
}

func TestCopiedFolderLeavesTheDatabaseAlone(t *testing.T) {
	db := newDatabase(t)
	c, given := testcluster.Parallel(t), &numbers{t: t}
	real := c.Found("real", db.group)
	writesToBob(c, real, given, "one")
	cfg := c.Again("real", real.Addrs())
	db.group(&cfg)
	c.Stop(real)
	rehearsal := c.Config("real")
	db.group(&rehearsal)
	rehearsal.Data = c.TempDir()
	c.Must(os.CopyFS(rehearsal.Data, os.DirFS(cfg.Data)))

	real = c.StartNode(cfg)
	writesToBob(c, real, given, "two")
	copied := c.StartNode(rehearsal)
	c.AwaitProblem(copied, "a copy of a data folder")
	expectNoAccess(c, copied)
	writesToBob(c, real, given, "three")
}

func TestKilledClusterIsAwaitedOnce(t *testing.T) {
	db := newDatabase(t)
	c, given := testcluster.Parallel(t), &numbers{t: t}
	writesToBob(c, c.Found("killed", db.group), given, "one")
	c.Until("the owner is recorded", db.hasOwner)
	db.exec("create table beats as select * from imroute.note where conversation = 'owner' and key > ''")
	c.StopAll()
	db.exec("insert into imroute.note select * from beats") // a killed node does not delete its heartbeat

	next := c.Found("next", db.group)
	awaitDatabase(c, next)
	db.exec("do $$ begin assert not exists (select from imroute.note join beats using (conversation, key)), 'a heartbeat is left'; end $$")
	writesToBob(c, next, given, "two")
}

func TestRemovedNodesFolderStartsFirst(t *testing.T) {
	db := newDatabase(t)
	c := testcluster.Parallel(t)
	first := c.Found("first", db.store)
	awaitDatabase(c, first)
	cfg, stale := c.Again("first", first.Addrs()), c.Config("first")
	cfg.Store, stale.Store, stale.Data = db.url, db.url, c.TempDir()
	c.Stop(first)
	c.Must(os.CopyFS(stale.Data, os.DirFS(cfg.Data)))

	first = c.StartNode(cfg)
	real := c.Join("real", first, db.store)
	c.Must(first.Leave(c.Ctx))
	awaitDatabase(c, real)
	term := real.Parts().Store.Term()
	cfg = c.Again("real", real.Addrs())
	cfg.Store = db.url
	c.StopAll()

	old := c.StartNode(stale)
	for old.Parts().Store.Term() < term+3 { // above the term of production's next start
		c.Stop(old)
		old = c.StartNode(stale)
	}
	awaitDatabase(c, old)
	real = c.StartNode(cfg)
	c.AwaitProblem(old, "a copy of a data folder")
	expectNoAccess(c, old)
	writesToBob(c, real, &numbers{t: t}, "one")
}

// Releases before 0.9.0 left neither a record nor heartbeats.
func TestUsedDatabaseWithoutARecord(t *testing.T) {
	db := newDatabase(t)
	c, given := testcluster.Parallel(t), &numbers{t: t}
	real := c.Found("real", db.group)
	writesToBob(c, real, given, "one")
	cfg := c.Again("real", real.Addrs())
	db.group(&cfg)
	c.Stop(real)
	db.exec("delete from imroute.note where conversation = 'owner'")

	foreign := c.Found("foreign", func(cfg *node.Config) { cfg.Store = db.url })
	c.AwaitProblem(foreign, "another cluster has written to this database")
	expectNoAccess(c, foreign)
	writesToBob(c, c.StartNode(cfg), given, "two")
}

func expectNoAccess(c *testcluster.Cluster, n *node.Node) {
	c.T.Helper()
	if _, err := n.Parts().Coordinator.DoAll(c.Ctx, time.Second, store.PushMark{}.Op()); err == nil {
		c.T.Error("the second cluster writes")
	}
	ctx, cancel := context.WithTimeout(c.Ctx, 2*time.Second)
	defer cancel()
	if page, err := c.API(n).Changes(ctx, admin.ChangeQuery{}); err == nil {
		c.T.Errorf("the second cluster reads %d changes", len(page.Changes))
	}
}

func (d *database) hasOwner() error {
	conn, err := pgx.Connect(d.t.Context(), d.url)
	if err != nil {
		return err
	}
	defer conn.Close(context.Background())
	return conn.QueryRow(d.t.Context(), "select from imroute.note where conversation = 'owner' and key = ''").Scan()
}
