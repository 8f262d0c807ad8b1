// Package audit writes who changed what, apart from the ordinary log.
//
// Each entry is a line of JSON. It always has time, node, action, result and remote. It may have
// key, key_name, err, times and took_ms. Everything else stands under "about".
package audit

import (
	"io"
	"log/slog"
	"os"
	"sync"
)

// Log is an audit log. Several goroutines may use it.
type Log struct {
	*slog.Logger // its lines are the entries

	to  string
	log *slog.Logger // the ordinary one

	mu   sync.Mutex
	out  io.WriteCloser // guarded by mu; nil before Open
	torn bool           // guarded by mu: the last line was not written completely
}

// New returns a log of that node which writes to a file, to "stdout" or to "syslog". If to is
// empty, its entries are lines of the ordinary log.
func New(to, node string, log *slog.Logger) *Log {
	l := &Log{Logger: log, to: to, log: log}
	if to != "" {
		l.Logger = slog.New(slog.NewJSONHandler(l, &slog.HandlerOptions{ReplaceAttr: leaveOut})).With("node", node)
	}
	return l
}

// leaveOut removes the level and the message, because action and result say the same.
func leaveOut(groups []string, a slog.Attr) slog.Attr {
	if len(groups) == 0 && (a.Key == slog.LevelKey || a.Key == slog.MessageKey) {
		return slog.Attr{}
	}
	return a
}

// Open opens the file. Call it again after a program has renamed the file.
func (l *Log) Open() error {
	if l.to == "" {
		return nil
	}
	out, err := open(l.to)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.out != nil {
		_ = l.out.Close() // every entry was written before
	}
	l.out = out
	return nil
}

func open(to string) (io.WriteCloser, error) {
	switch to {
	case "stdout":
		return stdout{os.Stdout}, nil
	case "syslog":
		return openSyslog("", "")
	}
	return os.OpenFile(to, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
}

type stdout struct{ io.Writer }

func (stdout) Close() error { return nil }

// Write writes one entry. It never fails: the change has happened, and its caller needs an answer.
func (l *Log) Write(entry []byte) (int, error) {
	l.mu.Lock()
	var err error
	if l.torn {
		_, err = l.out.Write([]byte("\n"))
	}
	if err == nil {
		var n int
		n, err = l.out.Write(entry)
		l.torn = err != nil && n > 0
	}
	l.mu.Unlock()
	if err != nil {
		l.log.Error("the audit log cannot be written, so the entry stands here", "to", l.to, "err", err, "entry", string(entry))
	}
	return len(entry), nil
}

// Close closes the file. Nobody may use the log any more.
func (l *Log) Close() error {
	if l == nil || l.out == nil {
		return nil
	}
	return l.out.Close()
}
