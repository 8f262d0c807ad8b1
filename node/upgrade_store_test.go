package node

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/history"
	"imroute/node/internal/testkit/pgrig"
	"imroute/raftfsm"
)

// levelOfRelease2 is the feature level of release 0.2.0, whose tables have version 1.
const levelOfRelease2 = raftfsm.BackupFeatureLevel

// upgrading is a node that awaits `cluster upgrade`, with one message in its database.
type upgrading struct {
	*cluster
	server *pgrig.Server
	n      *Node
	alice  *user
}

func newUpgrading(t *testing.T) *upgrading {
	u := &upgrading{cluster: newCluster(t), server: startDatabase(t)}
	u.server.AddPoorUser()
	old := u.found("n1", func(cfg *Config) { cfg.Store, cfg.FeatureLevel = u.server.URL("poor"), levelOfRelease2 })
	u.dial("alice", old).kept(client.ToClient("bob"), "before")
	u.stop(old)
	cfg := u.config("n1")
	cfg.Store = u.server.URL("poor")
	u.n = u.start(cfg)
	u.alice = u.dial("alice", u.n)
	u.works()
	return u
}

func (u *upgrading) reads() {
	u.t.Helper()
	if page, err := u.alice.History(u.ctx, client.ToClient("bob"), client.Page{}); err != nil || len(page) == 0 {
		u.t.Fatalf("history has %d messages: %v", len(page), err)
	}
}

func (u *upgrading) works() {
	u.t.Helper()
	u.alice.kept(client.ToClient("bob"), "again")
	u.reads()
}

// awaitsTables is hasTables for a version that the writer reaches by itself.
func (u *upgrading) awaitsTables(want string) {
	u.t.Helper()
	u.until("tables of version "+want, func() error {
		if got := u.server.Value("select version from imroute.progress"); got != want {
			return fmt.Errorf("they have version %s", got)
		}
		return nil
	})
}

func (u *upgrading) isMigrated() {
	u.t.Helper()
	if u.server.Value("select version from imroute.progress") == "1" {
		u.t.Fatal("the tables are not migrated")
	}
	u.awaitsTables("6")
}

func (u *upgrading) hasTables(want string) {
	u.t.Helper()
	if got := u.server.Value("select version from imroute.progress"); got != want {
		u.t.Fatalf("the tables have version %s, want %s", got, want)
	}
}

// dump takes the locks that pg_dump takes, until the returned function is called.
func (u *upgrading) dump() (end func()) {
	u.t.Helper()
	conn, err := pgx.Connect(u.ctx, u.server.URL("imroute")+"&application_name=pg_dump")
	if err != nil {
		u.t.Fatal(err)
	}
	end = func() { _ = conn.Close(context.Background()) }
	u.t.Cleanup(end)
	if _, err := conn.Exec(u.ctx, "begin; lock imroute.progress, imroute.change, imroute.sender in access share mode"); err != nil {
		u.t.Fatal(err)
	}
	return end
}

// refusesUpgrade expects an upgrade that changes nothing and names its cause.
func (c *cluster) refusesUpgrade(n *Node, says ...string) {
	c.t.Helper()
	c.until("a refused upgrade", func() error {
		_, err := n.ops.RaiseFeatureLevel(c.ctx)
		if level := n.fsm.FeatureLevel(); level != levelOfRelease2 || !admin.IsConflict(err) {
			c.t.Fatalf("the level is %d: %v", level, err)
		}
		return isError(err, says...)
	})
}

func (u *upgrading) succeeds() {
	u.t.Helper()
	u.until("the upgrade", func() error {
		_, err := u.n.ops.RaiseFeatureLevel(u.ctx)
		return err
	})
	u.isMigrated()
	u.works()
}

func TestUpgradeChecksDatabase(t *testing.T) {
	u := newUpgrading(t)
	end := u.dump()
	u.refusesUpgrade(u.n, "locked by pg_dump (pid", "pg_terminate_backend")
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
		u.refusesUpgrade(u.n, fault.says)
		u.works()
		u.server.Exec(fault.end)
	}
	u.server.Stop()
	u.refusesUpgrade(u.n, "check the host and port")
	u.server.Run()
	u.hasTables("1")
	u.succeeds()
}

// A dump may begin after the check, or a node of release 0.3.0 has raised the level without one.
func TestUpgradeMeetsLateObstacle(t *testing.T) {
	u := newUpgrading(t)
	end := u.dump()
	if _, err := u.n.quorum.Propose(u.ctx, &raftfsm.Command{Kind: raftfsm.KindFeatureLevel, Level: raftfsm.MaxFeatureLevel}); err != nil {
		t.Fatal(err)
	}
	u.complains(u.n, "not migrated yet")
	u.works()
	_, err := u.n.ops.RaiseFeatureLevel(u.ctx)
	if err := isError(err, "are not migrated", "pg_dump"); err != nil {
		t.Error(err)
	}
	t.Log("a new writer works with the old tables, too")
	u.stop(u.n)
	cfg := u.config("n1")
	cfg.Store = u.server.URL("poor")
	u.n = u.start(cfg)
	u.alice = u.dial("alice", u.n)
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
		_, err := u.n.ops.RaiseFeatureLevel(u.ctx)
		done <- err
	}()
	u.until("the count", func() error {
		if u.server.Value("select count(*) from pg_stat_activity where wait_event = 'PgSleep'") == "0" {
			return errors.New("it has not begun")
		}
		return nil
	})
	u.reads()
	impatient, cancel := context.WithTimeout(u.ctx, time.Second)
	defer cancel()
	if _, err := u.n.ops.RaiseFeatureLevel(impatient); err == nil || len(done) > 0 {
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
	if _, err := u.n.quorum.Propose(u.ctx, raise); err != nil {
		t.Fatal(err)
	}
	u.awaitsTables("2")
	u.works()
	u.server.Exec("revoke create on schema imroute from poor")
	store := func(op history.Op, id uint64) <-chan *wire.Error {
		op.Kind, op.From, op.To, op.Sender, op.ID = history.Send, "alice", history.Address{Kind: wire.ToGroup, Name: "hall"}, 7, id
		result := make(chan *wire.Error, 1)
		u.n.ops.Keeper.Do(op, time.Minute, func(_ history.Answer, why *wire.Error) { result <- why })
		return result
	}
	withProps := history.Op{HasProps: true, Payload: []byte{0, 'x'}}
	mqtt, plain := store(withProps, 1), store(history.Op{Payload: []byte("x")}, 2)
	if why := <-mqtt; isError(fmt.Errorf("%v", why), "permission to migrate") != nil {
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
	long(t)
	c := newCluster(t)
	old := c.found("n1", func(cfg *Config) { cfg.FeatureLevel = levelOfRelease2 })
	c.dial("alice", old).kept(client.ToClient("bob"), "before")
	c.stop(old)
	cfg := c.config("n1")
	cfg.Store = "postgres://nobody@/postgres?host=" + t.TempDir()
	wrong := c.start(cfg)
	c.refusesUpgrade(wrong, "restart this node without --store")
	c.stop(wrong)
	n := c.start(c.config("n1"))
	c.until("the upgrade", func() error {
		_, err := n.ops.RaiseFeatureLevel(c.ctx)
		return err
	})
	if quotas, err := n.ops.StoreQuotas(c.ctx); err != nil || len(quotas.Tenants) != 1 || quotas.Tenants[0].Messages != 1 {
		t.Errorf("the messages are not counted: %+v, %v", quotas, err)
	}
}
