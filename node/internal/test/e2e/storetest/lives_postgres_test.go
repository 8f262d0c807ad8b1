package storetest

import (
	"bytes"
	"context"
	"os/exec"
	"testing"

	"github.com/jackc/pgx/v5"

	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/pgrig"
)

// database is a PostgreSQL server whose tables a test saves and restores.
type database struct {
	t   *testing.T
	url string
}

func newDatabase(t *testing.T) *database {
	return &database{t, pgrig.Start(t).URL("imroute")}
}

func (d *database) store(cfg *node.Config) { cfg.Store = d.url }

func (d *database) exec(sql string) {
	d.t.Helper()
	conn, err := pgx.Connect(d.t.Context(), d.url)
	if err != nil {
		d.t.Fatal(err)
	}
	defer conn.Close(context.Background())
	if _, err := conn.Exec(d.t.Context(), sql); err != nil {
		d.t.Fatal(err)
	}
}

// run runs one of PostgreSQL's programs, and returns its output.
func (d *database) run(input []byte, program string, args ...string) []byte {
	d.t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		d.t.Skipf("%s is not installed", program)
	}
	var errs bytes.Buffer
	cmd := exec.CommandContext(d.t.Context(), program, args...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &errs
	out, err := cmd.Output()
	if err != nil {
		d.t.Fatalf("%s: %v: %s", program, err, &errs)
	}
	return out
}

// dump returns a function that restores the present state with pg_dump and psql.
func (d *database) dump() (restore func()) {
	d.t.Helper()
	script := d.run(nil, "pg_dump", "--clean", "--schema", "imroute", d.url)
	return func() {
		d.t.Helper()
		d.run(script, "psql", "--single-transaction", "--set", "ON_ERROR_STOP=1", d.url)
	}
}

// TestMessagesBeforeRestore: a new cluster takes messages for a restored database before the
// operator has run the restore of the cluster.
func TestMessagesBeforeRestore(t *testing.T) {
	db := newDatabase(t)
	c, given := testcluster.Parallel(t), &numbers{t: t}
	n := c.Found("first", db.store)
	writesToBob(c, n, given, "one")
	backup, restoreDatabase, inBackup := c.Backup(n), db.dump(), given.last.At
	writesToBob(c, n, given, "lost", "lost", "lost")
	for _, name := range []string{"second", "third"} {
		saved := given.last.At
		c.StopAll()
		restoreDatabase()
		n = c.Found(name, db.store)
		awaitDatabase(c, n) // the dump has the first cluster's heartbeat
		writesToBob(c, n, given, "a", "b")
		if err := n.Parts().Restore(c.Ctx, bytes.NewReader(backup), false); err != nil {
			t.Fatal(err)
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
}

// TestDatabaseOutlivesClusters: the same backup is restored again, and the database knows a later
// term of the same generation.
func TestDatabaseOutlivesClusters(t *testing.T) {
	db := newDatabase(t)
	c, given := testcluster.Parallel(t), &numbers{t: t}
	n := c.Found("first", db.store)
	writesToBob(c, n, given, "one")
	backup := c.Backup(n)
	for _, name := range []string{"second", "third"} {
		db.exec("update imroute.progress set term = term + 10")
		saved := given.last.At
		n = restored(c, name, backup, db.store)
		writesToBob(c, n, given, name)
		wantsResets(c, n, saved, 0, "alice:"+name)
	}
}

// TestDatabaseIsSetBack: the cluster stays, and runs or is stopped meanwhile.
func TestDatabaseIsSetBack(t *testing.T) {
	db := newDatabase(t)
	c, given := testcluster.Parallel(t), &numbers{t: t}
	n := c.Found("n1", db.store)
	restart := func(meanwhile func()) {
		cfg := c.Again("n1", n.Addrs())
		db.store(&cfg)
		c.Stop(n)
		meanwhile()
		n = c.StartNode(cfg)
	}
	writesToBob(c, n, given, "one")
	saved := given.last.At
	restart(func() {})
	writesToBob(c, n, given, "two")
	if given.last.Seq != 2 {
		t.Errorf("after a plain restart, the second message has number %d", given.last.Seq)
	}
	wantsResets(c, n, saved, 0, "alice:two")

	restore := db.dump()
	writesToBob(c, n, given, "lost")
	for _, setBack := range []func(){func() { restart(restore) }, restore} {
		saved = given.last.At
		setBack()
		writesToBob(c, n, given, "new")
		wantsResets(c, n, saved, 1, "alice:one", "alice:two", "alice:new")
	}

	before := given.last.Seq
	restart(func() { db.exec("update imroute.life set timeline = 'another', xid = default") })
	writesToBob(c, n, given, "after a recovery to a point in time")
	if given.last.Seq == before+1 {
		t.Error("the numbers of messages did not jump")
	}
}

// A server that hides its log may have been recovered whenever it has restarted.
func TestDatabaseHidesItsLog(t *testing.T) {
	server := pgrig.Start(t)
	server.AddPoorUser()
	server.Exec("revoke execute on function pg_current_wal_lsn from public")
	db := &database{t, server.URL("poor")}
	c, given := testcluster.Parallel(t), &numbers{t: t}
	n := c.Found("n1", db.store)
	writesToBob(c, n, given, "one")
	for _, step := range []struct {
		name      string
		meanwhile func()
		jumps     bool
	}{
		{"the server has kept running", func() {}, false},
		{"the server has restarted", func() { server.Stop(); server.Run() }, true},
		{"it hides its start too", func() { server.Exec("revoke execute on function pg_postmaster_start_time from public") }, true},
		{"it still hides both", func() {}, true},
	} {
		cfg, before := c.Again("n1", n.Addrs()), given.last.Seq
		db.store(&cfg)
		c.Stop(n)
		step.meanwhile()
		n = c.StartNode(cfg)
		writesToBob(c, n, given, step.name)
		if jumped := given.last.Seq != before+1; jumped != step.jumps {
			t.Errorf("%s: number %d follows %d", step.name, given.last.Seq, before)
		}
	}
}
