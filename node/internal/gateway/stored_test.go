package gateway

import (
	"math"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
)

// stored is a stored message with a payload of n bytes.
func stored(at uint64, n int) *wire.Frame {
	return &wire.Frame{Type: wire.TypeDeliver, From: "alice", To: "bob", Instance: 7, ID: at, Seq: at, At: at, Payload: []byte(strings.Repeat("x", n))}
}

func queues(t *testing.T, s *Session, f *wire.Frame, want wire.Code) {
	t.Helper()
	if code := s.Queue(f); code != want {
		t.Fatalf("%s %d: %s, want %s", f.Type, f.At, code, want)
	}
}

// parked makes a gateway without a lease: what is queued stays there until it gets one.
func parked(c *Config, n *fakeNode) {
	c.queueBytes, c.queueMost = 64<<10, 64<<10
	n.mayNot.Store(true)
}

func (r *rig) unpark() {
	r.node.mayNot.Store(false)
	r.Wake()
}

func waits(c <-chan struct{}) bool {
	select {
	case <-c:
		return false
	default:
		return true
	}
}

// TestQueueOrder: stored and other messages reach the client in the order of their queueing.
func TestQueueOrder(t *testing.T) {
	both(t, parked, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		s := r.login(c, "bob")
		var rc receipts
		for n := uint64(1); n < 40; n += 4 {
			if code := s.deliverCode(message(n, wire.AckOwner, "x"), &rc, nil); code != wire.None {
				t.Fatal(code)
			}
			queues(t, s, stored(n+1, 10), wire.None)
			if code := s.QueueShared(wire.NewShared(stored(n+2, 10))); code != wire.None {
				t.Fatal(code)
			}
			queues(t, s, &wire.Frame{Type: wire.TypeResult, ID: n + 3, Code: wire.OK}, wire.None)
		}
		r.unpark()
		for n := uint64(1); n <= 40; n++ {
			want := wire.TypeDeliver
			if n%4 == 0 {
				want = wire.TypeResult
			}
			if f := expect(t, c, want); f.ID != n || want == wire.TypeDeliver && f.Epoch != s.Epoch() {
				t.Fatalf("got %+v, want %d", f, n)
			}
		}
	})
}

// TestDrained: Drained waits until the refused frame fits, whatever its size.
func TestDrained(t *testing.T) {
	both(t, parked, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		s := r.login(c, "bob")
		queues(t, s, stored(1, 10<<10), wire.None)
		if waits(s.Drained()) {
			t.Error("most of the queue is free, but Drained waits")
		}
		for _, size := range []int{60 << 10, 100 << 10} {
			queues(t, s, stored(2, size), wire.Overloaded)
			if code := s.QueueShared(wire.NewShared(stored(2, size))); code != wire.Overloaded {
				t.Errorf("a shared frame: %s", code)
			}
			if !waits(s.Drained()) {
				t.Errorf("a frame of %d bytes has no room, but Drained does not wait", size)
			}
		}
		drained := s.Drained()
		r.unpark()
		expect(t, c, wire.TypeDeliver)
		<-drained
		queues(t, s, stored(2, 100<<10), wire.None)
	})
}

// TestDrainedAtTheEnd: nobody waits for a session that has ended.
func TestDrainedAtTheEnd(t *testing.T) {
	r := newRig(t, parked)
	s := r.login(r.dial(), "bob")
	queues(t, s, stored(1, 60<<10), wire.None)
	queues(t, s, stored(2, 60<<10), wire.Overloaded)
	drained := s.Drained()
	if !waits(drained) {
		t.Fatal("the queue is full, but Drained does not wait")
	}
	s.Close(wire.Kicked, "")
	<-drained
	queues(t, s, stored(2, 10), wire.NotOwner)
	<-s.Done()
	<-s.Drained()
}

// TestNoLostWakeUp fills the queue again and again while the client reads.
func TestNoLostWakeUp(t *testing.T) {
	both(t, func(c *Config, _ *fakeNode) { c.queueBytes, c.queueMost = 4<<10, 4<<10 }, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		s := r.login(c, "bob")
		const all = 2000
		refused := make(chan int, 1)
		go func() {
			n := 0
			for at := uint64(1); at <= all; {
				switch s.Queue(stored(at, int(at%1500))) {
				case wire.None:
					at++
				case wire.Overloaded:
					n++
					<-s.Drained()
				default: // the test has failed
					at = all + 1
				}
			}
			refused <- n
		}()
		for at := uint64(1); at <= all; at++ {
			if f := expect(t, c, wire.TypeDeliver); f.At != at {
				t.Fatalf("got %d, want %d", f.At, at)
			}
		}
		if n := <-refused; n == 0 {
			t.Error("the queue was never full")
		}
	})
}

// TestQueueCorked: the release of a cork writes all frames that were queued with it.
func TestQueueCorked(t *testing.T) {
	r := newRig(t, func(*Config, *fakeNode) {})
	c := r.dial()
	s := r.login(c, "bob")
	var cork ownership.Cork
	for round := range uint64(3) {
		for n := range uint64(4) {
			if code := s.QueueCorked(wire.NewShared(stored(4*round+n+1, 10)), &cork); code != wire.None {
				t.Fatalf("frame %d: %s", n, code)
			}
		}
		cork.Release()
		for n := range uint64(4) {
			if f := expect(t, c, wire.TypeDeliver); f.At != 4*round+n+1 {
				t.Fatalf("got %d in round %d, want frame %d", f.At, round, n)
			}
		}
	}
}

func TestStoredMessagesOfAReplayComeOnceAndInOrder(t *testing.T) {
	r := newRig(t, nil)
	c := r.dial()
	s := r.login(c, "bob")
	stored := func(kind wire.Kind, at uint64) *ownership.Multicast {
		return &ownership.Multicast{Frame: wire.NewShared(&wire.Frame{Kind: kind, To: "room", From: "ann", Instance: at, ID: 1, Seq: at, At: at})}
	}
	s.mu.Lock()
	s.replayer.holding = true
	s.mu.Unlock()
	s.QueueStored(stored(wire.ToClient, 2), nil)
	s.QueueStored(stored(wire.ToGroup, 3), nil)
	s.replayer.Release([]*ownership.Multicast{stored(wire.ToGroup, 1), stored(wire.ToGroup, 3), stored(wire.ToGroup, 4)}, false)
	s.QueueStored(stored(wire.ToGroup, 4), nil) // this node's line lags
	s.QueueStored(stored(wire.ToGroup, 5), nil)
	for want := uint64(1); want <= 5; want++ {
		if got := expect(t, c, wire.TypeDeliver).At; got != want {
			t.Fatalf("message %d is in the place of %d", got, want)
		}
	}
}

func TestOtherMessagesDoNotCountAsTheReplay(t *testing.T) {
	r := newRig(t, nil)
	s := r.login(r.dial(), "bob")
	defer r.takeOverWriter(s)()
	s.mu.Lock()
	s.replayer.holding = true
	s.mu.Unlock()
	queues(t, s, stored(1, 1000), wire.None)
	s.replayer.release([]*ownership.Multicast{groupMulticast(2)}, false)
	written := s.ReplayWritten()
	for _, want := range []bool{false, true} {
		c, _ := s.writer.takeMessages(math.MaxInt)
		s.writer.written(c, len(c.items), nil)
		select {
		case <-written:
			if !want {
				t.Fatal("the replay counts as written while it is queued")
			}
		default:
			if want {
				t.Fatal("the replay does not count as written")
			}
		}
	}
}

func TestSessionWithoutResumeKeepsItsUnreadReplay(t *testing.T) {
	r := newRig(t, parked)
	s := r.login(r.dial(), "bob")
	s.mu.Lock()
	s.replayer.holding = true
	s.mu.Unlock()
	s.replayer.release([]*ownership.Multicast{groupMulticast(1)}, false)
	s.DropReplay()
	select {
	case <-s.ReplayWritten():
		t.Errorf("the replay has ended, and the session has the code %v", s.CloseCode())
	default:
	}
}
