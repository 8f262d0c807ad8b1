package raftgroup

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"imroute/testdata/kit/wait"
)

// Member 3 was away when member 4 became a voter. The two are a majority, and elect a leader.
func TestVoteForUnknownVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHub()
		nodes := cluster(t, h)
		lead, away, fresh := nodes[0], nodes[2], open(t, h, 4, t.TempDir())
		wait.Until(t, "member 3 knows of its vote", func() bool { return away.LastIndex() == lead.LastIndex() })
		if err := errors.Join(away.Close(), lead.AddNonvoter(within(t), 4), lead.Promote(within(t), 4), lead.Remove(within(t), 2)); err != nil {
			t.Fatal(err)
		}
		mustPropose(t, lead, 1)
		if err := errors.Join(lead.Close(), nodes[1].Close()); err != nil {
			t.Fatal(err)
		}
		open(t, h, 3, away.cfg.Dir)
		waitLeads(t, fresh)
		if sum, _ := mustPropose(t, fresh, 2); sum != 3 {
			t.Errorf("sum %d, want 3", sum)
		}
	})
}

// Member 4 missed its own promotion, and that of member 5. It knows neither as a voter.
func TestVoteOfUnknowingVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHub()
		nodes := cluster(t, h)
		lead, away, fresh := nodes[0], open(t, h, 4, t.TempDir()), open(t, h, 5, t.TempDir())
		if err := lead.AddNonvoter(within(t), 4); err != nil {
			t.Fatal(err)
		}
		wait.Until(t, "member 4 has the log", func() bool { return away.LastIndex() == lead.LastIndex() })
		ctx := within(t)
		if err := errors.Join(away.Close(), lead.AddNonvoter(ctx, 5), lead.Promote(ctx, 4), lead.Promote(ctx, 5), lead.Remove(ctx, 2), lead.Remove(ctx, 3),
			lead.Close(), nodes[1].Close(), nodes[2].Close()); err != nil {
			t.Fatal(err)
		}
		open(t, h, 4, away.cfg.Dir)
		waitLeads(t, fresh)
	})
}

// After a recovery, a member that lags and an empty one must not outvote the one with all entries.
func TestRecoveredElectTheLongestLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHub()
		nodes := cluster(t, h)
		mustPropose(t, nodes[0], 1)
		if err := nodes[2].Close(); err != nil {
			t.Fatal(err)
		}
		mustPropose(t, nodes[0], 2)
		if err := errors.Join(nodes[0].Close(), nodes[1].Close()); err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes[1:] {
			if _, err := Recover(recoverConfig(n.id, n.cfg.Dir), []Member{{2, true}, {3, true}, {4, true}}, nil); err != nil {
				t.Fatal(err)
			}
		}
		lagging, empty := open(t, h, 3, nodes[2].cfg.Dir), open(t, h, 4, t.TempDir())
		<-time.After(time.Minute) // of virtual time
		complete := open(t, h, 2, nodes[1].cfg.Dir)
		if sum, _ := mustPropose(t, leaderOf(t, lagging, empty, complete), 4); sum != 7 {
			t.Errorf("sum %d, want 7", sum)
		}
	})
}
