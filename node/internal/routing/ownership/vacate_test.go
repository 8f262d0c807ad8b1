package ownership

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// A row that no login elsewhere replaces is removed once, when its time is over.
func TestVacate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := raftfsm.NewFSM(raftfsm.FSMConfig{Logger: slog.New(slog.DiscardHandler), Fatal: func(err error) { t.Error(err) }})
		o := &Owner{cfg: Config{Node: 3, Table: table, Log: slog.New(slog.DiscardHandler), Lease: NewLease(4*time.Second, time.Second)}}
		l := o.newIncarnation(t.Context(), 8)
		l.Go(func(context.Context) { l.vacate() })
		q := &wire.RevokeRequest{Client: wire.ClientID{ID: "bob"}, Epoch: 5}
		started := clock.Now()
		l.revoke(q, false)
		queued := func() (ops []operation) {
			l.proposer.locked(func() { ops = l.proposer.queue })
			return ops
		}
		for len(queued()) == 0 {
			time.Sleep(vacateTick)
		}
		if waited := clock.Now() - started; waited < 4*time.Second || waited > 5*time.Second {
			t.Errorf("the row was removed after %v, want the length of a lease", waited)
		}
		time.Sleep(time.Minute)
		if ops := queued(); len(ops) != 1 || ops[0].Kind != raftfsm.Unregister || ops[0].Epoch != 5 || len(l.vacancies) != 0 {
			t.Errorf("%+v is proposed, and %d vacancies are left", ops, len(l.vacancies))
		}
		l.end(errEnded)
		l.wg.Wait()
	})
}
