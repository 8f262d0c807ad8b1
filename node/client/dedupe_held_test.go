package client

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
	"imroute/node/internal/transport/slotmux"
	"imroute/testdata/kit/seed"
)

func heldInbox(forgetAfter time.Duration) *inbox {
	c := &Client{in: newInbox(1 << 20), cfg: Config{Holder: new(handover.Link)}}
	c.attachHolder()
	c.cfg.Holder.ForgetAfter.Store(int64(forgetAfter))
	c.in.slot.Store(new(slotmux.Conn))
	return c.in
}

func TestMemoryOfAHeldIDDoesNotGrowWithAChat(t *testing.T) {
	for _, messages := range []uint64{200, 2000} {
		synctest.Test(t, func(t *testing.T) {
			q := heldInbox(time.Minute)
			for n := range messages {
				f := &wire.Frame{Kind: wire.ToGroup, Ack: wire.AckClient, Instance: n%20 + 1, ID: n + 1}
				first, _ := q.admit(f)
				q.seen.markAcked(f.Instance, f.ID)
				q.toMany.markAcked(wire.MessageID{Instance: f.Instance, Counter: f.ID})
				if again, acked := q.admit(f); !first || again || !acked {
					t.Fatalf("message %d: new %v, then %v; acknowledged: %v", n, first, again, acked)
				}
			}
			q.mu.Lock()
			if n := q.toMany.senders.Len() + q.seen.senders.Len(); n != 20 {
				t.Errorf("%d entries after %d messages", n, messages)
			}
			q.mu.Unlock()
			time.Sleep(2 * time.Minute)
			synctest.Wait()
			q.mu.Lock()
			defer q.mu.Unlock()
			if n := q.toMany.senders.Len(); n > 0 || q.toMany.aging != nil {
				t.Errorf("%d senders are left; a timer runs: %v", n, q.toMany.aging != nil)
			}
		})
	}
}

func TestHeldIDDropsALateRetry(t *testing.T) {
	for _, step := range []uint64{1, 100} {
		synctest.Test(t, func(t *testing.T) {
			q := heldInbox(0)
			isNew := func(sender, n uint64) bool {
				fresh, _ := q.admit(&wire.Frame{Kind: wire.ToGroup, Ack: wire.AckOwner, Instance: sender, ID: 1 + n*step})
				return fresh
			}
			for n := range uint64(3 * dedupeIDs) {
				isNew(1, n)
				isNew(2+n%100, n)
			}
			time.Sleep(24 * time.Hour)
			if isNew(1, 2*dedupeIDs) || !isNew(1, dedupeIDs) {
				t.Errorf("with counters %d apart, not just the last messages are remembered", step)
			}
		})
	}
}

func TestHeldIDFindsTheSameRepeatsAsAClient(t *testing.T) {
	random := rand.New(rand.NewPCG(seed.Of(t), 0))
	held, plain := heldInbox(0), newInbox(1<<20)
	for n := range uint64(5000) {
		f := &wire.Frame{Kind: wire.ToGroup, Ack: wire.AckClient, Instance: 7, ID: 1 + n + random.Uint64N(500)}
		if random.IntN(1000) == 0 {
			f.Ack = wire.AckNone
		}
		fresh, acked := held.admit(f)
		if wantFresh, wantAcked := plain.admit(f); fresh != wantFresh || acked != wantAcked {
			t.Fatalf("message %d: new %v, acknowledged %v; want %v, %v", f.ID, fresh, acked, wantFresh, wantAcked)
		}
		if fresh && f.Ack == wire.AckClient && random.IntN(2) == 0 {
			plain.seen.markAcked(f.Instance, f.ID)
			held.toMany.markAcked(wire.MessageID{Instance: f.Instance, Counter: f.ID})
		}
	}
}
