package raftgroup

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"github.com/hashicorp/go-hclog"
)

// raftLog lets Raft log through slog. Its lines are details, because other lines say who leads and
// who is down. Only trouble with snapshots has no other line.
type raftLog struct{ to *slog.Logger }

func newRaftLog(to *slog.Logger) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{Level: hclog.Off, Output: io.Discard})
	l.RegisterSink(raftLog{to})
	return l
}

// Accept implements hclog.SinkAdapter.
func (l raftLog) Accept(_ string, level hclog.Level, msg string, args ...any) {
	for i, v := range args {
		// Resolve hclog's lazy Sprintf here: slog would print the format and its arguments as a
		// list.
		if f, ok := v.(hclog.Format); ok && len(f) > 0 {
			args[i] = fmt.Sprintf(fmt.Sprint(f[0]), f[1:]...)
		}
	}
	to := slog.LevelDebug
	if level >= hclog.Error && strings.Contains(msg, "snapshot") {
		to = slog.LevelWarn
	}
	l.to.Log(context.Background(), to, msg, args...)
}
