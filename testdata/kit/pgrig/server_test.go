package pgrig

import "testing"

func TestPromoteWithCleanupLeftToReplay(t *testing.T) {
	primary := Start(t)
	primary.Exec("create table counter as select 1 as n")
	standby := primary.Standby()
	standby.Exec("select pg_wal_replay_pause()") // a promotion ends the pause
	standby.await("the replay is paused", func() bool { return standby.Value("select pg_get_wal_replay_pause_state()") == "paused" })
	primary.Exec("update counter set n = 2", "vacuum counter", "update counter set n = 3")
	primary.Stop()

	standby.Promote()
	if got := standby.Value("update counter set n = n + 1 returning n"); got != "4" {
		t.Fatalf("the counter is %q, want 4", got)
	}
}
