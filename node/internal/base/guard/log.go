package guard

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// every is the shortest time between two lines of one kind.
const every = time.Minute

// Log writes lines about events that strangers can cause as often as they like, such as refused
// logins. Each kind of event gets one line a minute at most, so nobody can fill the disk. Metrics
// count every event. Several goroutines may call Write.
type Log struct {
	to *slog.Logger

	mu    sync.Mutex
	kinds map[string]*kind
}

type kind struct {
	next   time.Time // when the next line may be written
	events int       // since the last line
}

// NewLog returns a Log that writes to a logger.
func NewLog(to *slog.Logger) *Log { return &Log{to: to, kinds: map[string]*kind{}} }

// Write writes or counts an event. The first event of a kind is written at once. A later line is
// an example, and says under "times" how many events it stands for. Kinds are kept for ever, so a
// stranger must not be able to choose one.
func (l *Log) Write(level slog.Level, of, msg string, args ...any) {
	now := time.Now()
	l.mu.Lock()
	k := l.kinds[of]
	if k == nil {
		k = &kind{}
		l.kinds[of] = k
	}
	k.events++
	if now.Before(k.next) {
		l.mu.Unlock()
		return
	}
	times := k.events
	*k = kind{next: now.Add(every)}
	l.mu.Unlock()
	if times > 1 {
		args = append(args, slog.Int("times", times))
	}
	l.to.Log(context.Background(), level, msg, args...)
}
