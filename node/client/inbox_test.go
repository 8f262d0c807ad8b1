package client

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
)

// TestInboxTakers: several takers receive every message once and in order, while some of them
// give up. All takers end with the inbox. The writer waits for room, as a session does.
func TestInboxTakers(t *testing.T) {
	const messages, takers = 20_000, 6
	q := newInbox(4 * messageCost)
	var wg sync.WaitGroup
	got := make([][]uint64, takers)
	for i := range takers {
		wg.Go(func() {
			for {
				ctx, cancel := context.WithCancel(context.Background())
				if i%2 == 1 { // may give up while it waits
					go cancel()
				}
				if m, ok := q.take(ctx.Done()); ok {
					got[i] = append(got[i], m.ID.Counter)
					cancel()
					continue
				}
				gaveUp := ctx.Err() != nil
				cancel()
				q.mu.Lock()
				over := q.ended && q.first == nil
				q.mu.Unlock()
				if over || !gaveUp {
					return
				}
			}
		})
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for n := uint64(1); n <= messages; n++ {
			f := wire.Frame{Instance: 7, ID: n, Ack: wire.AckMode(n % 3)}
			if fresh, _ := q.admit(&f); !fresh {
				t.Errorf("message %d was refused", n)
			}
			if again, acked := q.admit(&f); again || acked {
				t.Errorf("message %d again: new %v, acknowledged %v", n, again, acked)
			}
			if !q.put(&Message{ID: wire.MessageID{Instance: 7, Counter: n}}) {
				q.wait(nil)
			}
		}
		q.end()
		wg.Wait()
	}()
	select {
	case <-done:
	case <-time.After(patience):
		t.Fatal("somebody sleeps although there is something to take, or room, or nothing more to come")
	}
	seen := make(map[uint64]bool)
	for i, ids := range got {
		for k, id := range ids {
			if k > 0 && id <= ids[k-1] {
				t.Fatalf("taker %d got %d behind %d", i, id, ids[k-1])
			}
			if seen[id] {
				t.Fatalf("message %d came twice", id)
			}
			seen[id] = true
		}
	}
	if len(seen) != messages || q.bytes.Load() != 0 || q.first != nil || q.last != nil {
		t.Errorf("%d messages came, %d bytes are left", len(seen), q.bytes.Load())
	}
}

// TestInboxOneEach: takers that take only one message wake the next taker. A taker that gives up
// does not use up the turn of another one.
func TestInboxOneEach(t *testing.T) {
	const messages, quitters = 2000, 500
	q := newInbox(1 << 30)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var wg, gaveUp sync.WaitGroup
	got := make(chan uint64, messages+quitters)
	for range messages {
		wg.Go(func() {
			if m, ok := q.take(nil); ok {
				got <- m.ID.Counter
			}
		})
	}
	for range quitters {
		gaveUp.Go(func() {
			if m, ok := q.take(ctx.Done()); ok {
				got <- m.ID.Counter
			}
		})
	}
	for n := uint64(1); n <= messages; n++ {
		if n == messages/2 {
			go cancel()
		}
		q.put(&Message{ID: wire.MessageID{Instance: 7, Counter: n}})
	}
	gaveUp.Wait()
	seen := make(map[uint64]bool)
	for late := time.After(patience); len(seen) < messages; {
		select {
		case n := <-got:
			if seen[n] {
				t.Fatalf("message %d came twice", n)
			}
			seen[n] = true
		case <-late:
			t.Fatalf("%d of %d messages were taken, though enough wait for them", len(seen), messages)
		}
	}
	q.end() // ends the takers that are left without a message
	wg.Wait()
}

// OnMessage may send and wait for the result. The session reads that only if there is room.
func TestHandledMessageTakesNoRoom(t *testing.T) {
	const limit = 1000
	q := newInbox(limit)
	q.put(&Message{})
	if q.put(&Message{Payload: make([]byte, limit)}) {
		t.Fatal("the inbox is not full")
	}
	q.end()
	var held []int64
	q.each(nil, func(*Message) { held = append(held, q.bytes.Load()) })
	if want := []int64{limit + messageCost, 0}; !slices.Equal(held, want) {
		t.Errorf("bytes in the inbox during each call: %v, want %v", held, want)
	}
	if len(q.room) == 0 {
		t.Error("the session was not told of the room")
	}
}
