package refusal

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
)

// Each kind of event gets so many lines in a period, each about another subject. So nobody can fill the
// disk, and one device in a loop hides no other.
const (
	linesPerPeriod = 10
	periodLength   = time.Minute
)

type limitedLog struct {
	to *slog.Logger

	mu    sync.Mutex
	kinds map[kind]*period
}

type kind struct {
	what What
	code wire.Code
}

// subject tells events of one kind apart.
type subject struct {
	client wire.ClientID
	detail string
}

type period struct {
	ends    time.Time
	written []subject
	events  int // since the last line, also of earlier periods
}

// admit returns for how many events a line about e stands, or 0 if e gets none.
func (l *limitedLog) admit(e *Event, now time.Time) (times int) {
	about := subject{e.Client, e.Target}
	if e.Client.ID == "" {
		about.detail = e.Text
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.kinds[kind{e.What, e.Code}]
	if p == nil {
		p = &period{}
		l.kinds[kind{e.What, e.Code}] = p
	}
	if !now.Before(p.ends) {
		p.ends, p.written = now.Add(periodLength), nil
	}
	p.events++
	if len(p.written) == linesPerPeriod || slices.Contains(p.written, about) {
		return 0
	}
	p.written = append(p.written, about)
	times, p.events = p.events, 0
	return times
}

// write logs an event. The level debug has the end of every session, also if the client has left by
// itself.
func (l *limitedLog) write(e *Event, now time.Time) {
	level, times := slog.LevelDebug, 0
	if !e.Routine && (e.Code != wire.Bye && e.Code != wire.ConnectionLost || e.What == Message) {
		times = l.admit(e, now)
		if times == 0 && e.What != Session {
			return
		}
	}
	if times > 0 {
		level = slog.LevelInfo
	}
	ctx := context.Background()
	if !l.to.Enabled(ctx, level) {
		return
	}
	msg, line := e.line()
	if times > 1 {
		line = append(line, "times", times)
	}
	l.to.Log(ctx, level, msg, line...)
}

func (e *Event) line() (msg string, line []any) {
	if e.What != Connection {
		line = append(line, "client", e.Client.String())
	}
	if c := e.Conn; c != nil {
		line = append(line, "session", c.ID().String(), "epoch", uint64(c.Epoch()), "remote", c.RemoteAddr(), "transport", c.Transport())
	} else if e.Remote != "" {
		line = append(line, "remote", e.Remote)
	}
	if e.Holder.ID != "" {
		line = append(line, "via", e.Holder.String())
	}
	if e.Target != "" {
		line = append(line, "to", e.Target)
	}
	why := []any{"reason", e.Code.String(), "text", e.Text}
	lasted := []any{"lasted", e.Lasted.Round(time.Millisecond)}
	switch e.What {
	case Login:
		return "session login", slices.Concat(line, []any{"ok", false}, why, lasted)
	case Session:
		return "session close", slices.Concat(line, []any{"ok", true}, why, lasted)
	}
	return e.What.String() + " refused", append(line, why...)
}
