package lane

import (
	"bytes"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
)

// ackedBytes is more than a delayed ack has, and less than a message.
const ackedBytes = 60

// slowReader can hold back what it has read, as a process does that stands still.
type slowReader struct {
	net.Conn
	hold      atomic.Bool
	has, goOn chan struct{}
}

func (r *slowReader) Read(b []byte) (int, error) {
	n, err := r.Conn.Read(b)
	if n > ackedBytes && r.hold.CompareAndSwap(true, false) {
		r.has <- struct{}{}
		<-r.goOn
	}
	return n, err
}

// Messages wait for a stream, and then in a peer that stands still. They arrive with the time that
// is left, and not at all after their time-out. The two clocks differ by years.
func TestDeadlines(t *testing.T) {
	var mine, theirs atomic.Int64
	theirs.Store(int64(3 * 365 * 24 * time.Hour))
	pass := func(d time.Duration) { mine.Add(int64(d)); theirs.Add(int64(d)) }
	left := map[uint64]uint32{} // by message; of b's reader until the ack
	from, to := newRecorder(), newRecorder()
	from.clock, to.clock = &mine, &theirs
	to.reply = func(_ *Session, seq uint64, m *wire.Forward) (wire.Code, uint64) {
		left[seq], m.LeftMS = m.LeftMS, 0
		return 0, 0
	}
	a, b := newSession(t, from, nil), newSession(t, to, nil)
	send := func(left uint32) (seq uint64) {
		t.Helper()
		m := forward(a.Stats().LastSeq+1, 8)
		m.LeftMS = left
		seq, err := a.Send(m, nil)
		if err != nil {
			t.Fatal(err)
		}
		return seq
	}
	send(5000)
	send(1000)
	send(0)
	pass(2 * time.Second)
	slow := joinSlowly(t, a, b)
	from.awaitAcked(t, 3)
	for _, ms := range []uint32{4000, 1000} {
		slow.hold.Store(true)
		seq := send(ms)
		<-slow.has
		pass(3 * time.Second)
		slow.goOn <- struct{}{}
		from.awaitAcked(t, seq)
	}
	for i, want := range []int{3000, -1, 0, 1000, -1} {
		seq := uint64(i) + 1
		if got, arrived := left[seq]; arrived != (want >= 0) || arrived && got != uint32(want) {
			t.Errorf("message %d: arrived %v with %d ms left, want %d", seq, arrived, got, want)
		}
	}
	nacks := from.only("nack")
	if len(nacks) != 2 || nacks[0].st.Code != wire.Timeout {
		t.Errorf("refusals %+v, want two time-outs", nacks)
	}
}

// The hello of a peer may arrive together with its first messages. The clock that it brings must
// not spoil the deadlines of later ones.
func TestDeadlinesAfterTheHello(t *testing.T) {
	const now, theirs = 7_000_000, 3_000_000 // milliseconds
	r := newRecorder()
	r.clock = new(atomic.Int64)
	r.clock.Store(now * int64(time.Millisecond))
	var left []uint32
	r.reply = func(_ *Session, _ uint64, m *wire.Forward) (wire.Code, uint64) {
		left = append(left, m.LeftMS)
		return 0, 0
	}
	batch := func(ms uint32) []byte {
		m := forward(1, 8)
		m.LeftMS = wire.Deadline(ms, theirs)
		body := wire.AppendForward(nil, m)
		b := append(appendNumbers(nil, kindClock, theirs), make([]byte, headBytes)...)
		putHead(b[len(b)-headBytes:], kindMessage, len(body))
		return append(b, body...)
	}
	first := append(resumed(hello{session: 9}.append(nil), 1, 1), batch(900)...)
	in := io.MultiReader(bytes.NewReader(first), bytes.NewReader(batch(800)))
	if err := newSession(t, r, nil).Attach(t.Context(), &script{Reader: in}, true); !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	if !slices.Equal(left, []uint32{900, 800}) {
		t.Errorf("time left %v", left)
	}
}

// joinSlowly connects two sessions until the test ends. b reads through the result.
func joinSlowly(t *testing.T, a, b *Session) *slowReader {
	ca, cb := net.Pipe()
	slow := &slowReader{Conn: cb, has: make(chan struct{}), goOn: make(chan struct{})}
	var joined sync.WaitGroup
	joined.Go(func() { _, _ = join(t.Context(), a, b, ca, slow) })
	t.Cleanup(joined.Wait)
	return slow
}

// TestFirstMessageIsLate: the first message of a lane waits in the network beyond its time-out.
func TestFirstMessageIsLate(t *testing.T) {
	var now atomic.Int64
	from, to := newRecorder(), newRecorder()
	from.clock, to.clock = &now, &now
	to.reply = func(*Session, uint64, *wire.Forward) (wire.Code, uint64) {
		t.Error("the message has arrived")
		return 0, 0
	}
	a, b := newSession(t, from, nil), newSession(t, to, nil)
	slow := joinSlowly(t, a, b)

	// A message in the other direction shows that b has read all that a wrote at the start.
	if _, err := b.Send(forward(1, 8), nil); err != nil {
		t.Fatal(err)
	}
	to.awaitAcked(t, 1)
	slow.hold.Store(true)
	m := forward(1, 8)
	m.LeftMS = 1000
	if _, err := a.Send(m, nil); err != nil {
		t.Fatal(err)
	}
	<-slow.has
	now.Add(int64(3 * time.Second))
	slow.goOn <- struct{}{}
	from.awaitAcked(t, 1)
}
