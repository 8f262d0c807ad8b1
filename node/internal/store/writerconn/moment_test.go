package writerconn

import (
	"testing"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// TestPositionAtLogin: a sync from now begins between the messages before and after the login,
// although the node has received neither of them.
func TestPositionAtLogin(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *listStore, f *fanout) {
		l, writer := NewClient(t.Context(), ClientConfig{Receiver: &idle{}}), &Server{}
		writer.fanout.Store(f)
		ask := func(when time.Duration) (store.At, error) { return writer.StoredAt(when), nil }
		other := newConnRig(t, f)
		other.check(l.wants.confirm(progress{now: clock.Now()}))
		pass(100 * time.Millisecond)
		before := s.add(toUser("bob"))
		other.settle()
		pass(time.Millisecond)
		login := l.Now()
		s.add(toUser("bob"))
		other.settle()
		if got := l.PositionAt(login, ask); got != before {
			t.Errorf("the login was at %d, want %d", got, before)
		}
		l.wants.restart(0)
		if got := l.PositionAt(login, ask); got != 0 {
			t.Errorf("the clock of the next writer was trusted: position %d", got)
		}
	})
}
