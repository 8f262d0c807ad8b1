package raftgroup

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestRaftLog(t *testing.T) {
	var out bytes.Buffer
	l := newRaftLog(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug}))).Named("raft").With("peer", 7)
	l.Warn("seen", "got", hclog.Fmt("%d / %d", 1, 2))
	l.StandardLogger(nil).Print("line")
	l.Error("failed to take snapshot")
	for _, want := range []string{"level=DEBUG", "msg=seen", "peer=7", `got="1 / 2"`, "msg=line", "level=WARN msg=\"failed to take snapshot\""} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in %q", want, out.String())
		}
	}
	if strings.Contains(out.String(), "level=INFO") {
		t.Error("a detail of Raft is shown to operators")
	}
}

func TestHistogram(t *testing.T) {
	var h Durations
	if q := h.Read().Quantile(0.99); q != 0 {
		t.Fatalf("quantile of nothing: %v", q)
	}
	for range 98 {
		h.Add(60 * time.Microsecond)
	}
	h.Add(3 * time.Millisecond)
	h.Add(time.Hour)
	r := h.Read()
	if r.Count != 100 || r.Max != time.Hour || len(r.Counts) != len(r.Bounds)+1 {
		t.Fatalf("%+v", r)
	}
	for q, want := range map[float64]time.Duration{0.5: 64 * time.Microsecond, 0.98: 64 * time.Microsecond, 0.99: 4096 * time.Microsecond, 1: time.Hour} {
		if got := r.Quantile(q); got != want {
			t.Errorf("quantile %v: %v, want %v", q, got, want)
		}
	}
}
