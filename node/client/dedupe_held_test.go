package client

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/front/slotmux"
	"imroute/testdata/seed"
)

func TestMemoryOfAHeldIDDoesNotGrowWithAChat(t *testing.T) {
	for _, messages := range []uint64{200, 2000} {
		synctest.Test(t, func(t *testing.T) {
			q := newInbox(1 << 20)
			q.slot.Store(new(slotmux.Conn))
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
			time.Sleep(2 * senderAge)
			synctest.Wait()
			q.mu.Lock()
			defer q.mu.Unlock()
			if n := q.toMany.senders.Len(); n > 0 || q.toMany.aging != nil {
				t.Errorf("%d senders are left; a timer runs: %v", n, q.toMany.aging != nil)
			}
		})
	}
}

func TestHeldIDFindsTheSameRepeatsAsAClient(t *testing.T) {
	random := rand.New(rand.NewPCG(seed.Of(t), 0))
	held, plain := newInbox(1<<20), newInbox(1<<20)
	held.slot.Store(new(slotmux.Conn))
	for n := range uint64(5000) {
		f := &wire.Frame{Kind: wire.ToGroup, Ack: wire.AckClient, Instance: 7, ID: 1 + n + random.Uint64N(64)}
		if random.IntN(20) == 0 {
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
