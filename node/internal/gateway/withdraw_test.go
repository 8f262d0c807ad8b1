package gateway

import (
	"context"
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/purge"
	"imroute/testdata/kit/wait"
)

func TestWithdrawnTextsLeaveTheQueue(t *testing.T) {
	both(t, parked, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		s := r.login(c, "bob")
		for seq := uint64(1); seq <= 4; seq++ {
			s.QueueShared(wire.NewShared(stored(seq, 100)))
		}
		for i, from := range []string{"eve/phone", "ann"} {
			m := &wire.Forward{From: from, To: "lobby", Kind: wire.ToGroup, Instance: uint64(20 + i), Counter: 1, Payload: []byte("live")}
			s.DeliverMulticast(ownership.NewMulticast(m, 0, nil))
		}
		r.Withdraw(purge.SetOf(
			purge.Notice{User: "bob", With: "alice", Seq: 1, Earlier: true},
			purge.Notice{User: "alice", With: "bob", Seq: 3},
			purge.Notice{User: "alice", With: "bob", Group: true, Seq: 2},
			purge.Notice{Tenant: "other", User: "alice"},
			purge.Notice{User: "eve"},
		))
		r.unpark()
		for i, gone := range []bool{true, false, true, false} {
			if f := expect(t, c, wire.TypeDeliver); f.Seq != uint64(i+1) || (f.Code == wire.Gone) != gone || (len(f.Payload) == 0) != gone {
				t.Errorf("message %d: %+v", i+1, f)
			}
		}
		if f := expect(t, c, wire.TypeDeliver); f.From != "ann" {
			t.Errorf("got %+v", f)
		}
		wait.Until(t, "the queue counts nothing", func() bool {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.writer.dlv.cost == 0
		})
	})
}

// The race detector judges this test: a login writes its session's name without the lock.
func TestSweepDuringALogin(t *testing.T) {
	var swept atomic.Int64
	r := newRig(t, func(c *Config, _ *fakeNode) {
		c.DevMode, c.Auth = false, auth.NewFinder(auth.Issued{}, func(string) (auth.Key, bool) {
			// Wait for a whole sweep. A channel would order it after the login's write, and so hide the race.
			for before := swept.Load(); swept.Load() < before+2 && t.Context().Err() == nil; {
				runtime.Gosched()
			}
			return testKey, true
		})
	})
	ctx, stop := context.WithCancel(t.Context())
	var sweeps sync.WaitGroup
	defer sweeps.Wait()
	defer stop()
	sweeps.Go(func() {
		for ctx.Err() == nil {
			r.Withdraw(purge.SetOf(purge.Notice{User: "eve"}))
			swept.Add(1)
		}
	})
	c, login := r.dial(), loginFrame("bob")
	login.Token = token(t, wire.ClientID{ID: "bob"}, time.Now(), time.Hour)
	c.send(login)
	expect(t, c, wire.TypeWelcome)
}

func groupMulticast(seq uint64) *ownership.Multicast {
	f := stored(seq, 100)
	f.Kind, f.To, f.ID = wire.ToGroup, "room", seq+1
	return &ownership.Multicast{Frame: wire.NewShared(f)}
}

// takeOverWriter lets the test do the steps of a session's writer.
func (r *rig) takeOverWriter(s *Session) (giveBack func()) {
	wait.Until(r.t, "an idle writer", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		idle := !s.writer.writing
		s.writer.writing = true
		return idle
	})
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.writer.writing = false
		s.out.wakeLocked()
	}
}

// A slot has several turns in one batch, and the last one may have only an answer.
func TestSweepReachesMessagesInAWrite(t *testing.T) {
	r := newRig(t, nil)
	c := r.dial()
	r.loginHolder(c, 0)
	s := r.hold(c, slotLogin(1, "bob"))
	defer r.takeOverWriter(s)()
	multicasts := []*ownership.Multicast{groupMulticast(1), groupMulticast(2), groupMulticast(3)}
	var first *chunk
	for _, multicast := range multicasts {
		s.QueueStored(multicast, nil)
		c, _ := s.writer.takeMessages(math.MaxInt)
		s.mu.Lock()
		if first == nil {
			first, s.slot().inFlight.messages = c, c
		} else {
			s.slot().addInFlightLocked(c, nil)
		}
		s.mu.Unlock()
	}
	s.Result(1, wire.OK, "", "")
	s.writer.answered(s.writer.takeAnswers(math.MaxInt), 1, nil)
	r.Withdraw(purge.SetOf(purge.Notice{With: "room", Group: true, Seq: 1}))
	r.Withdraw(purge.SetOf(purge.Notice{With: "room", Group: true, Seq: 2, Edit: new([]byte("new"))}))
	s.mu.Lock()
	w := &s.replayer.inWrite
	if w.current(multicasts[0]) != nil || string(w.current(multicasts[1]).Frame.Frame().Payload) != "new" || w.current(multicasts[2]) != multicasts[2] {
		t.Error("a list would not get the present texts")
	}
	if len(s.replayer.removals.sets) > 0 {
		t.Error("a write keeps the sets of sweeps")
	}
	s.mu.Unlock()
	s.slot().report(math.MaxInt, nil)
}

func TestManySweepsDuringAHold(t *testing.T) {
	for name, tc := range map[string]struct {
		notice purge.Notice
		want   int
	}{
		"another tenant": {purge.Notice{Tenant: "other", User: "eve"}, 2},
		"recalls":        {purge.Notice{With: "lobby", Group: true, Seq: 1}, 1},
		"deleted users":  {purge.Notice{User: "eve"}, 0},
	} {
		r := newRig(t, parked)
		s := r.login(r.dial(), "bob")
		s.mu.Lock()
		s.replayer.holding = true
		s.mu.Unlock()
		for range mostRemovals + 1 {
			r.Withdraw(purge.SetOf(tc.notice))
		}
		s.mu.Lock()
		if items, complete := s.replayer.admitMissedLocked([]*ownership.Multicast{groupMulticast(0), groupMulticast(1)}); len(items) != tc.want || complete != (tc.want == 2) {
			t.Errorf("%s: %d messages, complete: %t", name, len(items), complete)
		}
		s.mu.Unlock()
	}
}
