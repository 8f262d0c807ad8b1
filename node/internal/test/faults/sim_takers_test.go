package faults

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node/client"
	"imroute/node/hold"
	"imroute/testdata/kit/tier"
)

// withTakers runs a test for each way in which a holder and its taker can be placed.
func withTakers(t *testing.T, test func(t *testing.T, r *programRig, holder, taker hold.IDs, id string)) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		guest := r.guest(1)
		test(t, r, r.node(1), r.node(2), "between-nodes")
		test(t, r, guest, r.node(2), "from-a-guest")
		test(t, r, r.node(1), guest, "within-a-node")
	})
}

// holdBusy holds an id whose handler has begun, and runs until it is released or its context ends.
func (r *programRig) holdBusy(at hold.IDs, id string, h hold.Handler) (_ *hold.Held, release func()) {
	began, released, next := make(chan struct{}), make(chan struct{}), h.Message
	h.Message = func(m client.Message) {
		if string(m.Payload) != "job" {
			next(m)
			return
		}
		close(began)
		select {
		case <-released:
		case <-m.Context().Done():
		}
	}
	held := r.hold(at, id, h)
	_, err := r.node(0).Send(r.ctx, id, []byte("job"))
	r.ok(err)
	<-began
	return held, func() { close(released) }
}

func (r *programRig) holdWithin(limit time.Duration, at hold.IDs, id string) error {
	ctx, cancel := context.WithTimeout(r.ctx, limit)
	defer cancel()
	_, err := at.Hold(ctx, id, hold.Handler{})
	return err
}

func TestMoveEndsInTheTakersTime(t *testing.T) {
	withTakers(t, func(t *testing.T, r *programRig, holder, taker hold.IDs, id string) {
		for _, limit := range []time.Duration{time.Second, 3 * time.Second, 8 * time.Second} {
			id, began := fmt.Sprint(id, limit), time.Now()
			former, _ := r.holdBusy(holder, id, hold.Handler{FinishTimeout: time.Minute})
			err := r.holdWithin(limit, taker, id)
			if took := time.Since(began); err != nil || former.Context().Err() == nil || took < limit*3/4 {
				t.Errorf("%s: after %v: %v", id, took, err)
			}
		}
	})
}

func TestShortTakerCostsNoBacklog(t *testing.T) {
	withTakers(t, func(t *testing.T, r *programRig, holder, taker hold.IDs, id string) {
		for name, backlog := range map[string][]byte{"even": {5, 5, 5, 5, 5, 5}, "slow-first": {30, 0, 0, 0}} {
			id := id + name
			var handled atomic.Int32
			r.hold(holder, id, hold.Handler{Message: func(m client.Message) {
				if time.Sleep(time.Duration(m.Payload[0]) * time.Second / 10); m.Context().Err() == nil {
					handled.Add(1)
				}
			}})
			for _, tenths := range backlog {
				_, err := r.node(0).Send(r.ctx, id, []byte{tenths})
				r.ok(err)
			}
			_ = r.holdWithin(2*time.Second, taker, id) // too short
			if time.Sleep(5 * time.Second); int(handled.Load()) != len(backlog) {
				t.Errorf("%s: %d of %d delivered messages were handled", id, handled.Load(), len(backlog))
			}
		}
	})
}

func TestManyBusyIDsMoveInTime(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		const ids = 300
		for i := range ids {
			r.holdBusy(r.node(1), strconv.Itoa(i), hold.Handler{})
		}
		var takers sync.WaitGroup
		for i := range ids {
			takers.Go(func() {
				if err := r.holdWithin(3*time.Second, r.node(2), strconv.Itoa(i)); err != nil {
					t.Error(err)
				}
			})
		}
		takers.Wait()
	})
}

func TestTakerThatGivesUpLeavesTheID(t *testing.T) {
	withTakers(t, func(t *testing.T, r *programRig, holder, taker hold.IDs, id string) {
		var got []string
		var saves atomic.Int32
		held, release := r.holdBusy(holder, id, hold.Handler{
			Message: func(m client.Message) { got = append(got, string(m.Payload)) },
			Finish:  func(context.Context) { saves.Add(1) },
		})
		ctx, giveUp := context.WithCancel(r.ctx)
		time.AfterFunc(1200*time.Millisecond, giveUp)
		var sender sync.WaitGroup
		sender.Go(func() {
			for _, text := range []string{"before", "during", "after"} {
				if _, err := r.node(0).Send(r.ctx, id, []byte(text)); err != nil {
					t.Errorf("%s: %s: %v", id, text, err)
				}
				time.Sleep(time.Second)
			}
		})
		if _, err := taker.Hold(ctx, id, hold.Handler{}); err == nil {
			t.Fatalf("%s: the id has moved beside its handler", id)
		}
		sender.Wait()
		time.Sleep(10 * time.Second)
		if held.Context().Err() != nil || saves.Load() != 0 {
			t.Fatalf("%s: the holder has lost its id, or has saved %d times", id, saves.Load())
		}
		release()
		r.ok(r.holdWithin(time.Second, taker, id))
		if !slices.Equal(got, []string{"before", "during", "after"}) || saves.Load() != 1 {
			t.Errorf("%s: handled %q, and saved %d times", id, got, saves.Load())
		}
	})
}

// A taker's time never costs the holder its state, and a taker that keeps trying gets the id.
func TestShortTakersLeaveTimeToSave(t *testing.T) {
	withTakers(t, func(t *testing.T, r *programRig, holder, taker hold.IDs, id string) {
		var saved atomic.Bool
		r.holdBusy(holder, id, hold.Handler{Finish: func(ctx context.Context) {
			time.Sleep(900 * time.Millisecond)
			saved.Store(ctx.Err() == nil)
		}})
		tries := 1
		for ; r.holdWithin(700*time.Millisecond, taker, id) != nil && tries < 10; tries++ {
			time.Sleep(3 * time.Second)
		}
		if !saved.Load() || tries < 6 || tries == 10 {
			t.Errorf("%s: saved %v after %d tries", id, saved.Load(), tries)
		}
	})
}

func TestHolderLearnsOfAMissedGroupMessage(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		held, _ := r.holdBusy(r.node(1), "room", hold.Handler{Groups: []string{"news"}, Finish: func(context.Context) {}})
		sender := r.hold(r.node(0), "sender", hold.Handler{})
		var takers sync.WaitGroup
		takers.Go(func() { _ = r.holdWithin(2*time.Second, r.node(2), "room") })
		time.Sleep(time.Second)
		_, _ = sender.SendTo(r.ctx, client.ToGroup("news"), nil) // it reaches nobody
		takers.Wait()
		if time.Sleep(10 * time.Second); held.Context().Err() == nil {
			t.Error("the holder goes on as if it had missed nothing")
		}
	})
}

func TestManyTakersGiveUp(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		var all []*hold.Held
		for i := range 300 { // more than may ask one node at a time
			held, _ := r.holdBusy(r.node(1), strconv.Itoa(i), hold.Handler{Finish: func(context.Context) {}})
			all = append(all, held)
		}
		var takers sync.WaitGroup
		for i := range all {
			takers.Go(func() { _ = r.holdWithin(2200*time.Millisecond, r.node(2), strconv.Itoa(i)) })
		}
		takers.Wait()
		time.Sleep(8 * time.Second)
		if lost := slices.DeleteFunc(all, func(h *hold.Held) bool { return h.Context().Err() == nil }); len(lost) > 0 {
			t.Errorf("%d ids have no holder", len(lost))
		}
	})
}

func TestReleaseOutlastsATakerThatGivesUp(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	withTakers(t, func(t *testing.T, r *programRig, holder, taker hold.IDs, id string) {
		var saved atomic.Bool
		held, release := r.holdBusy(holder, id, hold.Handler{Finish: func(context.Context) { saved.Store(true) }})
		time.AfterFunc(2*time.Second, release)
		var takers sync.WaitGroup
		takers.Go(func() { _ = r.holdWithin(time.Second, taker, id) })
		time.Sleep(500 * time.Millisecond)
		if err := held.Release(); err != nil || !saved.Load() {
			t.Errorf("%s: saved %v: %v", id, saved.Load(), err)
		}
		takers.Wait()
	})
}
