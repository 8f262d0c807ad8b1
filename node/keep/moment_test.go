package keep

import (
	"testing"
	"time"

	"imroute/node/clock"
)

// TestPositionAtLogin: a sync from now begins between the messages before and after the login,
// although the node has received neither of them.
func TestPositionAtLogin(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *listStore, f *fanout) {
		k, writer := follower(t, s, s)
		k.ctx = t.Context()
		writer.writer.fanout.Store(f)
		other := newLineRig(t, f)
		other.check(k.line.wants.confirm(progress{now: clock.Now()}))
		pass(100 * time.Millisecond)
		before := s.add(toUser("bob"))
		other.settle()
		pass(time.Millisecond)
		login := k.now()
		s.add(toUser("bob"))
		other.settle()
		if got := k.positionAt(login); got != before {
			t.Errorf("the login was at %d, want %d", got, before)
		}
		k.line.wants.restart(0)
		if got := k.positionAt(login); got != 0 {
			t.Errorf("the clock of the next writer was trusted: position %d", got)
		}
	})
}
