package wait

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// failure records the end of a test.
type failure struct {
	testing.TB
	text string
}

func (f *failure) Fatalf(format string, args ...any) { f.text = fmt.Sprintf(format, args...) }

func TestUntilEndsSoonAfterTheCondition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		due := time.Now().Add(time.Second)
		Until(t, "a second", func() bool { return !time.Now().Before(due) })
		if late := time.Since(due); late < 0 || late > 20*time.Millisecond {
			t.Errorf("ended %v after the condition, want 0 to 20ms", late)
		}
	})
}

func TestForFailsWithTheLastError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, began, tries := &failure{TB: t}, time.Now(), 0
		For(f, "a leader", func() error {
			tries++
			return fmt.Errorf("try %d", tries)
		})
		if want := fmt.Sprint("a leader: not within 3m0s: try ", tries); f.text != want || time.Since(began) < Patience {
			t.Errorf("failed after %v with %q, want %v and %q", time.Since(began), f.text, Patience, want)
		}
	})
}
