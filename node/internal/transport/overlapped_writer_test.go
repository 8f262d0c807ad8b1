package transport

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// miscounting reports no bytes for a write that fails, as Windows may.
type miscounting struct{ net.Conn }

func (c miscounting) Write(b []byte) (int, error) {
	if _, err := c.Conn.Write(b); err != nil {
		return 0, err
	}
	return len(b), nil
}

// slowPeer reads one byte every three seconds. received closes the connection.
func slowPeer() (c net.Conn, received func() string) {
	ours, theirs := net.Pipe()
	all := make(chan string)
	go func() {
		var got []byte
		for b := make([]byte, 1); ; time.Sleep(3 * time.Second) {
			if _, err := io.ReadFull(theirs, b); err != nil {
				all <- string(got)
				return
			}
			got = append(got, b...)
		}
	}()
	return miscounting{ours}, func() string {
		_ = ours.Close()
		return <-all
	}
}

func never(time.Duration) bool { return false }

func TestWriteOutlastsDeadlines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w overlappedWriter
		c, received := slowPeer()
		w.SetDeadline(time.Now())
		if n, err := w.Write(c, []byte("late"), never); n != 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("after the deadline: %d bytes, %v", n, err)
		}
		asked := 0
		w.SetDeadline(time.Now().Add(time.Second))
		n, err := w.Write(c, []byte("hello"), func(time.Duration) bool {
			asked++
			w.SetDeadline(time.Now().Add(time.Second))
			return true
		})
		if got := received(); got != "hello" || n != 5 || err != nil || asked < 11 {
			t.Errorf("%q arrived of %d bytes, after %d deadlines: %v", got, n, asked, err)
		}
	})
}

func TestNothingFollowsACancelledWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w overlappedWriter
		c, received := slowPeer()
		time.AfterFunc(4*time.Second, func() { w.SetDeadline(time.Now()) })
		if n, err := w.Write(c, []byte("hello"), never); n != 5 || !errors.Is(err, errAbandoned) {
			t.Errorf("the interrupted write: %d bytes, %v", n, err)
		}
		w.SetDeadline(time.Time{})
		if n, err := w.Write(c, []byte("bye"), never); n != 0 || !errors.Is(err, errAbandoned) {
			t.Errorf("the next write: %d bytes, %v", n, err)
		}
		if got := received(); got != "he" {
			t.Errorf("%q arrived", got)
		}
	})
}
