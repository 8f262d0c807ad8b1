package storetest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/history"
	"imroute/raftfsm"
	"imroute/testdata/pgrig"
	"imroute/testdata/testcluster"
	"imroute/testdata/tier"
)

// levelOfRelease2 is the feature level of release 0.2.0, whose tables have version 1.
const levelOfRelease2 = raftfsm.BackupFeatureLevel

// upgrading is a node that awaits `cluster upgrade`, with one message in its database.
type upgrading struct {
	*testcluster.Cluster
	server *pgrig.Server
	n      *node.Node
	alice  *testcluster.User
}

func newUpgrading(t *testing.T) *upgrading {
	u := &upgrading{Cluster: testcluster.Parallel(t), server: pgrig.Start(t)}
	u.server.AddPoorUser()
	old := u.Found("n1", func(cfg *node.Config) { cfg.Store, cfg.FeatureLevel = u.server.URL("poor"), levelOfRelease2 })
	u.Dial("alice", old).Stores(client.ToClient("bob"), "before")
	u.Stop(old)
	cfg := u.Config("n1")
	cfg.Store = u.server.URL("poor")
	u.n = u.StartNode(cfg)
	u.alice = u.Dial("alice", u.n)
	u.works()
	return u
}

func (u *upgrading) reads() {
	u.T.Helper()
	if page, err := u.alice.History(u.Ctx, client.ToClient("bob"), client.Page{}); err != nil || len(page) == 0 {
		u.T.Fatalf("history has %d messages: %v", len(page), err)
	}
}

func (u *upgrading) works() {
	u.T.Helper()
	u.alice.Stores(client.ToClient("bob"), "again")
	u.reads()
}

// awaitsTables is hasTables for a version that the writer reaches by itself.
func (u *upgrading) awaitsTables(want string) {
	u.T.Helper()
	u.Until("tables of version "+want, func() error {
		if got := u.server.Value("select version from imroute.progress"); got != want {
			return fmt.Errorf("they have version %s", got)
		}
		return nil
	})
}

func (u *upgrading) isMigrated() {
	u.T.Helper()
	if u.server.Value("select version from imroute.progress") == "1" {
		u.T.Fatal("the tables are not migrated")
	}
	u.awaitsTables("6")
}

func (u *upgrading) hasTables(want string) {
	u.T.Helper()
	if got := u.server.Value("select version from imroute.progress"); got != want {
		u.T.Fatalf("the tables have version %s, want %s", got, want)
	}
}

// dump takes the locks that pg_dump takes, until the returned function is called.
func (u *upgrading) dump() (end func()) {
	u.T.Helper()
	conn, err := pgx.Connect(u.Ctx, u.server.URL("imroute")+"&application_name=pg_dump")
	if err != nil {
		u.T.Fatal(err)
	}
	end = func() { _ = conn.Close(context.Background()) }
	u.T.Cleanup(end)
	if _, err := conn.Exec(u.Ctx, "begin; lock imroute.progress, imroute.change, imroute.sender in access share mode"); err != nil {
		u.T.Fatal(err)
	}
	return end
}

// refusesUpgrade expects an upgrade that changes nothing and names its cause.
func refusesUpgrade(c *testcluster.Cluster, n *node.Node, says ...string) {
	c.T.Helper()
	c.Until("a refused upgrade", func() error {
		_, err := n.Parts().RaiseFeatureLevel(c.Ctx)
		if level := n.Parts().Table.FeatureLevel(); level != levelOfRelease2 || !admin.IsConflict(err) {
			c.T.Fatalf("the level is %d: %v", level, err)
		}
		return testcluster.IsError(err, says...)
	})
}

func (u *upgrading) succeeds() {
	u.T.Helper()
	u.Until("the upgrade", func() error {
		_, err := u.n.Parts().RaiseFeatureLevel(u.Ctx)
		return err
	})
	u.isMigrated()
	u.works()
}

func TestUpgradeChecksDatabase(t *testing.T) {
	u := newUpgrading(t)
	end := u.dump()
	refusesUpgrade(u.Cluster, u.n, "locked by pg_dump (pid", "pg_terminate_backend")
	u.works()
	end()
	u.server.Exec("create function public.refuse() returns event_trigger language plpgsql as $$begin raise 'no DDL today'; end$$")
	for _, fault := range []struct{ begin, end, says string }{
		{
			"alter table imroute.sender owner to imroute; grant all on imroute.sender to poor",
			"alter table imroute.sender owner to poor", "alter table imroute.sender owner to poor;",
		},
		{"revoke create on schema imroute from poor", "grant create on schema imroute to poor", "grant create on schema imroute to poor;"},
		{"create event trigger refuse on ddl_command_start execute function public.refuse()", "drop event trigger refuse", "no DDL today"},
		{"create table imroute.ledger (); grant all on imroute.ledger to poor", "drop table imroute.ledger", "version 3 would fail"},
	} {
		u.server.Exec(fault.begin)
		refusesUpgrade(u.Cluster, u.n, fault.says)
		u.works()
		u.server.Exec(fault.end)
	}
	u.server.Stop()
	refusesUpgrade(u.Cluster, u.n, "check the host and port")
	u.server.Run()
	u.hasTables("1")
	u.succeeds()
}

// A dump may begin after the check, or a node of release 0.3.0 has raised the level without one.
func TestUpgradeMeetsLateObstacle(t *testing.T) {
	u := newUpgrading(t)
	end := u.dump()
	if _, err := u.n.Parts().Quorum.Propose(u.Ctx, &raftfsm.Command{Kind: raftfsm.KindFeatureLevel, Level: raftfsm.MaxFeatureLevel}); err != nil {
		t.Fatal(err)
	}
	u.AwaitProblem(u.n, "not migrated yet")
	u.works()
	_, err := u.n.Parts().RaiseFeatureLevel(u.Ctx)
	if err := testcluster.IsError(err, "are not migrated", "pg_dump"); err != nil {
		t.Error(err)
	}
	t.Log("a new writer works with the old tables, too")
	u.Stop(u.n)
	cfg := u.Config("n1")
	cfg.Store = u.server.URL("poor")
	u.n = u.StartNode(cfg)
	u.alice = u.Dial("alice", u.n)
	u.works()
	u.hasTables("1")
	end()
	u.succeeds()
}

func TestUpgradeAwaitsMigration(t *testing.T) {
	u := newUpgrading(t)
	// The count of all messages is the slow part. This holds it.
	u.server.Exec(`create table public.hold as select true as held;
		grant usage on schema public to public;
		grant select on public.hold to public;
		create function public.held() returns boolean language plpgsql as $$
		begin
			while exists (select 1 from pg_tables where schemaname = 'imroute' and tablename = 'usage')
				and exists (select 1 from public.hold) loop perform pg_sleep(0.05); end loop;
			return true;
		end $$;
		alter table imroute.change enable row level security, force row level security;
		create policy hold on imroute.change using (public.held())`)
	done := make(chan error, 1)
	go func() {
		_, err := u.n.Parts().RaiseFeatureLevel(u.Ctx)
		done <- err
	}()
	u.Until("the count", func() error {
		if u.server.Value("select count(*) from pg_stat_activity where wait_event = 'PgSleep'") == "0" {
			return errors.New("it has not begun")
		}
		return nil
	})
	u.reads()
	impatient, cancel := context.WithTimeout(u.Ctx, time.Second)
	defer cancel()
	if _, err := u.n.Parts().RaiseFeatureLevel(impatient); err == nil || len(done) > 0 {
		t.Errorf("an upgrade has ended before the migration: %v", err)
	}
	u.server.Exec("delete from public.hold")
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	u.isMigrated()
	u.works()
}

// Below feature level 12, the table for MQTT is made when it is first needed. Without the right to, only MQTT fails.
func TestLedgerTableIsRefused(t *testing.T) {
	u := newUpgrading(t)
	raise := &raftfsm.Command{Kind: raftfsm.KindFeatureLevel, Level: raftfsm.ChatFeatureLevel}
	if _, err := u.n.Parts().Quorum.Propose(u.Ctx, raise); err != nil {
		t.Fatal(err)
	}
	u.awaitsTables("2")
	u.works()
	u.server.Exec("revoke create on schema imroute from poor")
	store := func(op history.Op, id uint64) <-chan *wire.Error {
		op.Kind, op.From, op.To, op.Sender, op.ID = history.Send, "alice", history.Address{Kind: wire.ToGroup, Name: "hall"}, 7, id
		result := make(chan *wire.Error, 1)
		u.n.Parts().Keeper.Do(op, time.Minute, func(_ history.Answer, why *wire.Error) { result <- why })
		return result
	}
	withProps := history.Op{HasProps: true, Payload: []byte{0, 'x'}}
	mqtt, plain := store(withProps, 1), store(history.Op{Payload: []byte("x")}, 2)
	if why := <-mqtt; testcluster.IsError(fmt.Errorf("%v", why), "permission to migrate") != nil {
		t.Errorf("the message with properties: %v", why)
	}
	if why := <-plain; why != nil {
		t.Errorf("the message beside it: %v", why)
	}
	u.reads()
	u.server.Exec("grant create on schema imroute to poor")
	if why := <-store(withProps, 3); why != nil {
		t.Errorf("with the right: %v", why)
	}
	u.hasTables("3")
}

// The embedded store is checked and awaited, too.
func TestUpgradeChecksCopies(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		old := c.Found("n1", func(cfg *node.Config) { cfg.FeatureLevel = levelOfRelease2 })
		c.Dial("alice", old).Stores(client.ToClient("bob"), "before")
		c.Stop(old)
		cfg := c.Config("n1")
		cfg.Store = "postgres://nobody@/postgres?host=" + t.TempDir()
		wrong := c.StartNode(cfg)
		refusesUpgrade(c, wrong, "restart this node without --store")
		c.Stop(wrong)
		n := c.StartNode(c.Config("n1"))
		c.Until("the upgrade", func() error {
			_, err := n.Parts().RaiseFeatureLevel(c.Ctx)
			return err
		})
		if quotas, err := n.Parts().StoreQuotas(c.Ctx); err != nil || len(quotas.Tenants) != 1 || quotas.Tenants[0].Messages != 1 {
			t.Errorf("the messages are not counted: %+v, %v", quotas, err)
		}
	})
}
