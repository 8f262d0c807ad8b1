package movetest

import (
	"bytes"
	"context"
	"os"
	"testing"

	"imroute/node/admin"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/wait"
)

// TestCallerGoesAway interrupts a restore when the database has its messages, and lacks its members.
func TestCallerGoesAway(t *testing.T) {
	db := pgrig.Start(t)
	db.Exec("alter role imroute set client_connection_check_interval = 100")
	c := start(t, 1, t.TempDir(), db.URL("imroute"))
	changes := func() (n int) {
		wait.For(t, "the feed answers", func() error {
			page, err := c.Admin.Changes(t.Context(), admin.ChangeQuery{})
			n = len(page.Changes)
			return err
		})
		return n
	}
	changes() // now the tables exist
	db.Exec("create function stall() returns trigger language plpgsql as 'begin perform pg_sleep(600); return null; end'",
		"create trigger stall before insert on imroute.member execute function stall()")
	stalls := func() bool {
		return db.Value("select count(*) from pg_stat_activity where wait_event = 'PgSleep'") != "0"
	}
	backup, err := os.ReadFile(repository + "testdata/formats/4/conversations/backup")
	c.check(err)
	restore := func(ctx context.Context) error {
		return c.Admin.Restore(ctx, bytes.NewReader(backup), int64(len(backup)), false)
	}

	ctx, interrupt := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- restore(ctx) }()
	wait.Until(t, "the restore stalls", func() bool {
		select {
		case err := <-ended:
			t.Log(err)
			go func() { ended <- restore(ctx) }()
		default:
		}
		return stalls()
	})
	during := changes()
	interrupt()
	<-ended
	wait.Until(t, "its transaction ends", func() bool { return !stalls() })
	if after := changes(); during+after > 0 {
		t.Fatalf("the feed has %d changes during the restore, and %d after it", during, after)
	}

	db.Exec("drop function stall cascade")
	wait.Until(t, "the same call succeeds", func() bool {
		t.Log(restore(t.Context()))
		return changes() > 0
	})
}
