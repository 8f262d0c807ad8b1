package audit

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// entries reads a file of entries.
func entries(t *testing.T, path string) (out []map[string]any) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(b)) {
		var e map[string]any
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		out = append(out, e)
	}
	return out
}

// TestRotation: after a program has renamed the file, Open begins a new one. No entry is lost.
func TestRotation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit")
	l := New(path, "n1", slog.New(slog.DiscardHandler))
	if err := l.Open(); err != nil {
		t.Fatal(err)
	}
	l.Info("audit", "action", "one", slog.Group("about", "node", "n2"))
	if err := os.Rename(path, path+".1"); err != nil && runtime.GOOS != "windows" {
		t.Fatal(err)
	}
	l.Info("audit", "action", "two")
	if err := l.Open(); err != nil {
		t.Fatal(err)
	}
	l.Info("audit", "action", "three")
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if runtime.GOOS == "windows" {
		return // an open file cannot be renamed there
	}
	old, now := entries(t, path+".1"), entries(t, path)
	if len(old) != 2 || len(now) != 1 || old[0]["node"] != "n1" || old[1]["action"] != "two" || now[0]["action"] != "three" {
		t.Errorf("%v, then %v", old, now)
	}
	if st, err := os.Stat(path); err != nil || st.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", st.Mode(), err)
	}
}

// full is a file on a disk that is full after some bytes.
type full struct {
	strings.Builder
	room int
}

func (f *full) Write(b []byte) (int, error) {
	n := min(len(b), f.room)
	f.room -= n
	f.Builder.Write(b[:n])
	if n < len(b) {
		return n, os.ErrDeadlineExceeded
	}
	return n, nil
}

func (*full) Close() error { return nil }

// TestFullDisk: what the audit log does not take stands in the ordinary log. Later entries are
// whole lines again.
func TestFullDisk(t *testing.T) {
	var ordinary strings.Builder
	disk := &full{room: 20}
	l := New("file", "n1", slog.New(slog.NewTextHandler(&ordinary, nil)))
	l.out = disk
	l.Info("audit", "action", "lost")
	if !strings.Contains(ordinary.String(), "cannot be written") || !strings.Contains(ordinary.String(), "lost") {
		t.Error(&ordinary)
	}
	disk.room = 1000
	l.Info("audit", "action", "kept")
	lines := slices.Collect(strings.Lines(disk.String()))
	if len(lines) != 2 || !json.Valid([]byte(lines[1])) || !strings.Contains(lines[1], "kept") {
		t.Errorf("%q", lines)
	}
}

func TestSyslog(t *testing.T) {
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	out, err := openSyslog("udp", server.LocalAddr().String())
	if runtime.GOOS == "windows" {
		if err == nil || !strings.Contains(err.Error(), "name a file") {
			t.Error(err)
		}
		return
	}
	if err != nil {
		t.Fatal(err)
	}
	l := New("syslog", "n1", slog.New(slog.DiscardHandler))
	l.out = out
	l.Info("audit", "action", "one")
	b := make([]byte, 1000)
	n, _, err := server.ReadFrom(b)
	if err != nil || !strings.Contains(string(b[:n]), `"node":"n1","action":"one"}`) || !strings.Contains(string(b[:n]), "imroute") {
		t.Errorf("%s, %v", b[:n], err)
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
}

// TestStdout: entries go to the standard output, which stays open after Close.
func TestStdout(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer func(was *os.File) { os.Stdout = was }(os.Stdout)
	os.Stdout = f
	l := New("stdout", "n1", slog.New(slog.DiscardHandler))
	if err := l.Open(); err != nil {
		t.Fatal(err)
	}
	l.Info("audit", "action", "one")
	if err := errors.Join(l.Close(), f.Close()); err != nil {
		t.Fatal(err)
	}
	if got := entries(t, f.Name()); len(got) != 1 || got[0]["action"] != "one" {
		t.Errorf("got %v", got)
	}
}
