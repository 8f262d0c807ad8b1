//go:build ci || long

package postgres_test

import (
	"errors"
	"testing"
	"time"

	"imroute/node/internal/store"
	"imroute/node/internal/store/postgres"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/wait"
)

// beginUpgrade appends an Upgrade in the background, and returns a function that waits for its result.
func beginUpgrade(t *testing.T, s *postgres.Store) func() error {
	result := make(chan error, 1)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.Append([]store.Op{{Kind: store.Upgrade}}, func(_ []store.Answer, err error) { result <- err })
	}()
	t.Cleanup(func() { <-ended }) // the end of the test's context ends the Append
	return func() error {
		t.Helper()
		select {
		case err := <-result:
			return err
		case <-time.After(time.Minute):
			t.Fatal("the upgrade hangs")
			return nil
		}
	}
}

// TestSilenceBeforeUpgrade: each new writer and each change of a quota appends an Upgrade. With current
// tables it gets no more time than any other write.
func TestSilenceBeforeUpgrade(t *testing.T) {
	server := start(t)
	t.Parallel()
	way := server.Network()
	// A migration would ask the first host whether it is there, and wait an hour for the answer.
	s := open(t, "postgres://imroute@"+way.Addr+","+server.Network().Addr+"/postgres?connect_timeout=3600")
	do(t, s, store.Op{Kind: store.Upgrade})
	persist(t, s, 1) // after the probe that has waited for the migration
	way.Silence(true)
	// If a probe notices the silence first, the upgrade goes to the second host and succeeds.
	if err := beginUpgrade(t, s)(); err != nil {
		if f, ok := errors.AsType[*store.Failure](err); !ok || !f.Unreachable {
			t.Errorf("the upgrade ended with %v", err)
		}
	}
	persist(t, s, 2)
}

// holdMigrations makes each migration wait until the returned function is called.
func holdMigrations(server *pgrig.Server) (release func()) {
	server.Exec(`create table public.hold as select true as held;
		grant usage on schema public to public;
		grant select on public.hold to public;
		create function public.wait() returns event_trigger language plpgsql as $$
		begin
			while exists (select 1 from public.hold) loop perform pg_sleep(0.05); end loop;
		end $$;
		create event trigger hold on ddl_command_start execute function public.wait()`)
	return func() { server.Exec("delete from public.hold") }
}

// awaitMigration waits until a migration has been held for a time, such as "2 seconds".
func awaitMigration(t *testing.T, server *pgrig.Server, interval string) {
	t.Helper()
	query := "select count(*) from pg_stat_activity where wait_event = 'PgSleep' and xact_start <= now() - interval '" + interval + "'"
	wait.For(t, "a migration that waits", func() error {
		if server.Value(query) == "0" {
			return errors.New("there is none")
		}
		return nil
	})
}

// TestSilenceDuringMigration: a migration may take an hour, but not on a server that has fallen silent.
func TestSilenceDuringMigration(t *testing.T) {
	server := start(t)
	t.Parallel()
	way := server.Network()
	// The second host answers, which says nothing about the connection to the first.
	s := open(t, "postgres://imroute@"+way.Addr+","+server.Network().Addr+"/postgres")
	release := holdMigrations(server)
	result := beginUpgrade(t, s)
	awaitMigration(t, server, "0 seconds")
	way.Silence(true)
	if f, ok := errors.AsType[*store.Failure](result()); !ok || !f.Unreachable {
		t.Errorf("the upgrade ended with %v", f)
	}
	way.Silence(false)
	release()
	wait.For(t, "the next upgrade", func() error { return beginUpgrade(t, s)() })
	persist(t, s, 1)
}

// TestSlowMigration: a server that answers gets the time it needs, also if it refuses more connections.
func TestSlowMigration(t *testing.T) {
	server := start(t)
	t.Parallel()
	server.AddPoorUser()
	s := open(t, server.Network().URL("poor")+"?connect_timeout=60")
	release := holdMigrations(server)
	result := beginUpgrade(t, s)
	awaitMigration(t, server, "2 seconds")
	server.Exec("alter role poor connection limit 1")
	awaitMigration(t, server, "4 seconds")
	release()
	if err := result(); err != nil {
		t.Fatal(err)
	}
	if got := server.Value("select version from imroute.progress"); got != "2" {
		t.Errorf("the tables have version %s", got)
	}
}

// TestUpgradeWithSlowCommits: the quick look at the version must not undo the timeout that slow commits have earned.
func TestUpgradeWithSlowCommits(t *testing.T) {
	server := start(t)
	t.Parallel()
	s := open(t, server.URL("imroute"))
	do(t, s, store.Op{Kind: store.Upgrade})
	server.Exec(`create function public.slow() returns trigger language plpgsql as $$
		begin perform pg_sleep(3.2); return null; end $$;
		create constraint trigger slow after update on imroute.progress
		deferrable initially deferred for each row execute function public.slow()`)
	wait.For(t, "an upgrade", func() error { return beginUpgrade(t, s)() })
}
