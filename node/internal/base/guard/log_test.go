package guard

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestOneLineAMinute: the first event of a kind is written at once, and the others are summarised.
func TestOneLineAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		l := NewLog(slog.New(slog.NewTextHandler(&out, nil)))
		refused := func(n int) (lines string) {
			out.Reset()
			for range n {
				l.Write(slog.LevelWarn, "bad token", "refused", "remote", "a:1")
			}
			return out.String()
		}
		if got := refused(1000); strings.Count(got, "\n") != 1 || strings.Contains(got, "times") {
			t.Errorf("at first: %s", got)
		}
		time.Sleep(every - 1)
		if got := refused(1); got != "" {
			t.Errorf("within the minute: %s", got)
		}
		l.Write(slog.LevelWarn, "silence", "refused")
		if out.Len() == 0 {
			t.Error("one kind held up another")
		}
		time.Sleep(time.Nanosecond)
		if got := refused(5); strings.Count(got, "\n") != 1 || !strings.Contains(got, "remote=a:1 times=1001") {
			t.Errorf("after a minute: %s", got)
		}
	})
}
