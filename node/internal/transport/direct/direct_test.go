package direct

import (
	"bytes"
	"errors"
	"io"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// line is a Socket with as much room as the test gives it.
type line struct {
	got     []byte
	room    int
	waiting func() error
}

func (l *line) WriteNow(b []byte) int {
	n := min(len(b), l.room)
	l.got = append(l.got, b[:n]...)
	return n
}

func (l *line) WriteAll(b []byte, _ bool) (int, error) {
	if err := l.waiting(); err != nil {
		return 0, err
	}
	l.got = append(l.got, b...)
	return len(b), nil
}

func TestGateKeepsOrderAndNeverWaitsInAHurry(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var g Gate
		var want []byte
		hurried := false
		l := &line{waiting: func() error {
			if hurried {
				t.Fatal("a write waits between Begin and End")
			}
			if g.Begin() {
				t.Fatal("Begin succeeds while another write waits")
			}
			return nil
		}}
		t.Repeat(map[string]func(*rapid.T){
			"write": func(t *rapid.T) {
				l.room = rapid.IntRange(0, 8).Draw(t, "room")
				b := rapid.SliceOfN(rapid.Byte(), 1, 8).Draw(t, "bytes")
				want = append(want, b...)
				if n, err := g.Write(l, b); n != len(b) || err != nil {
					t.Fatalf("wrote %d of %d: %v", n, len(b), err)
				}
				clear(b)
			},
			"begin or end": func(t *rapid.T) {
				if !hurried {
					hurried = g.Begin()
					return
				}
				hurried = false
				if complete := g.End(); complete != bytes.Equal(l.got, want) {
					t.Fatalf("complete is %v after %d of %d bytes", complete, len(l.got), len(want))
				}
			},
		})
		g.End()
		hurried = false
		if _, err := g.Flush(l); err != nil || !bytes.Equal(l.got, want) {
			t.Fatalf("got %v, want %v: %v", l.got, want, err)
		}
	})
}

func TestRestNeverLeavesAfterAFailure(t *testing.T) {
	for room := range 2 {
		var g Gate
		l := &line{room: room, waiting: func() error { return io.ErrClosedPipe }}
		g.Begin()
		_, _ = g.Write(l, []byte("message"))
		g.End()
		if touched, err := g.Flush(l); touched != (room > 0) || err == nil {
			t.Fatalf("room %d: touched %v, %v", room, touched, err)
		}
		l.waiting = func() error { return nil }
		if _, err := g.Write(l, []byte("pong")); err == nil || g.Begin() {
			t.Fatal("the gate is still open")
		}
		g.Discard()
		_, _ = g.Write(l, []byte("kick"))
		if want := "message"[:room] + "kick"; string(l.got) != want {
			t.Errorf("got %q, want %q", l.got, want)
		}
	}
}

func TestRestIsBounded(t *testing.T) {
	var g Gate
	g.Begin()
	_, _ = g.Write(&line{}, make([]byte, maxRest+1))
	if _, err := g.Write(&line{}, []byte("pong")); !errors.Is(err, errRestFull) {
		t.Errorf("got %v", err)
	}
}

func TestRhythm(t *testing.T) {
	var r Rhythm
	now := time.Duration(0)
	for i, step := range []struct {
		pause  time.Duration
		alone  bool
		frames int // in the write that follows
	}{
		{time.Second, true, 1},
		{time.Millisecond, true, 1},
		{time.Microsecond, false, 1}, // the second of a burst
		{time.Second, false, 2},      // so the next burst shares a write
		{time.Second, false, 1},
		{2 * time.Hour, true, 1},
	} {
		now += step.pause
		if r.Alone(now) != step.alone {
			t.Fatalf("step %d: want alone to be %v", i, step.alone)
		}
		if step.alone {
			r.Wrote(now)
		}
		r.Gathered(step.frames)
	}
}

func TestBudgetAllowsItsShare(t *testing.T) {
	var b Budget
	const write = 10 * time.Microsecond
	spent := time.Duration(0)
	for now := time.Duration(0); now < time.Second; now += write {
		if b.Allows(now) {
			b.Spend(now, now+write)
			spent += write
		}
	}
	if (spent - time.Second/budgetShare).Abs() > budgetAhead {
		t.Errorf("direct writes took %v of a second", spent)
	}
	b.Spend(time.Second, time.Minute)
	if !b.Allows(time.Minute) {
		t.Error("a pause of the process has used up the budget")
	}
}
