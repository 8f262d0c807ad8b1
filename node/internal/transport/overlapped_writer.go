package transport

import (
	"fmt"
	"net"
	"os"
	"sync"
	"time"
)

// This file writes to a socket whose count of bytes is not reliable after a time-out.
//
// On Windows, a deadline cancels the write, which may have sent more than it reports (Go issue 24727). Continuing
// from that count would send bytes twice. So a Writer keeps deadlines from the socket, and cancels a write only
// to give up the connection. The file builds on every system, so that its tests run there too.

// errAbandoned is the error of a write that was cancelled, and of all later ones.
var errAbandoned = fmt.Errorf("a write was cancelled: %w", os.ErrDeadlineExceeded)

// Writer has the write deadline of one connection. The zero value is ready, and several goroutines may use it.
type overlappedWriter struct {
	writing   sync.Mutex // held during Write, and taken before mu
	abandoned bool       // guarded by writing

	mu       sync.Mutex
	deadline time.Time
	timer    *time.Timer // fires at the deadline; nil until it is needed
}

// SetDeadline replaces the connection's SetWriteDeadline. It also applies to a write that is waiting.
func (w *overlappedWriter) SetDeadline(t time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.deadline = t
	w.armLocked()
}

func (w *overlappedWriter) armLocked() {
	if w.timer == nil {
		w.timer = time.NewTimer(0)
	}
	if w.deadline.IsZero() {
		w.timer.Stop()
	} else {
		w.timer.Reset(time.Until(w.deadline))
	}
}

// expiry returns the channel that reports the deadline, and whether that has passed already.
func (w *overlappedWriter) expiry() (expired <-chan time.Time, passed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.armLocked()
	return w.timer.C, !w.deadline.IsZero() && !time.Now().Before(w.deadline)
}

// Write writes b to c. At each deadline it calls mayGoOn, which sets the next one or returns false.
// After an error, the first n bytes may have left, and no others have.
func (w *overlappedWriter) Write(c net.Conn, b []byte, mayGoOn func(waited time.Duration) bool) (n int, err error) {
	w.writing.Lock()
	defer w.writing.Unlock()
	if w.abandoned {
		return 0, errAbandoned
	}
	expired, passed := w.expiry()
	if passed {
		return 0, os.ErrDeadlineExceeded
	}
	began, done := time.Now(), make(chan error, 1)
	go func() {
		_, err := c.Write(b)
		done <- err
	}()
	for {
		select {
		case err := <-done:
			return len(b), err
		case <-expired:
		}
		if !mayGoOn(time.Since(began)) {
			return len(b), w.cancel(c, done)
		}
		expired, _ = w.expiry()
	}
}

// cancel ends the write that reports to done. It returns nil if that has succeeded meanwhile.
func (w *overlappedWriter) cancel(c net.Conn, done <-chan error) error {
	_ = c.SetWriteDeadline(time.Unix(1, 0)) // fails only if c is closed, which ends the write too
	if <-done == nil {
		return c.SetWriteDeadline(time.Time{})
	}
	w.abandoned = true
	return errAbandoned
}
