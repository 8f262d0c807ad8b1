package raftgroup

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

const smallSegment = 16 << 10

var quiet = slog.New(slog.DiscardHandler)

func inSegments(c *Config) { c.SegmentBytes = smallSegment }

// A log in segments goes on after restarts, and behind snapshots.
func TestSegments(t *testing.T) {
	dir := t.TempDir()
	n := single(t, dir, inSegments)
	want, big := uint64(0), make([]byte, 2<<10)
	for range 4 {
		for range 30 { // several segments
			want++
			if got, _, err := n.Propose(within(t), append(num(1), big...)); err != nil || got.(uint64) != want {
				t.Fatalf("%v, %v; want %d", got, err, want)
			}
		}
		if err := n.Snapshot(within(t)); err != nil {
			t.Fatal(err)
		}
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		n = open(t, newHub(), 1, dir, inSegments)
		waitLeads(t, n)
	}
	if files, err := filepath.Glob(filepath.Join(dir, segmentsDir, "*")); err != nil || len(files) < 2 {
		t.Errorf("files %v, %v", files, err)
	}
}

// crashed is a list of segments whose process ends before a new one is noted.
type crashed struct {
	*segmentList
	commits int
}

func (c *crashed) CommitState(s types.PersistentState) error {
	if c.commits++; c.commits > 1 {
		return errors.New("the power is gone")
	}
	return c.segmentList.CommitState(s)
}

// A crash between the end of a segment and the next one leaves a log that goes on.
func TestInterruptedRotation(t *testing.T) {
	t.Run("whole", func(t *testing.T) { interruptedRotation(t, false) })
	t.Run("torn", func(t *testing.T) { interruptedRotation(t, true) })
}

// interruptedRotation may also tear the write that ended the segment. Its entry is lost then.
func interruptedRotation(t *testing.T, torn bool) {
	dir := t.TempDir()
	s, err := openSegments(dir, Config{SegmentBytes: smallSegment, SegmentFS: fs.New(), Logger: quiet})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	b, err := openBolt(dir)
	if err != nil {
		t.Fatal(err)
	}
	logs := filepath.Join(dir, segmentsDir)
	list := &segmentList{db: b, dir: dir, fs: fs.New(), files: segment.NewFiler(logs, fs.New())}
	w, err := wal.Open(logs, wal.WithMetaStore(&crashed{segmentList: list, commits: 1}),
		wal.WithSegmentSize(smallSegment), wal.WithLogger(newRaftLog(quiet)))
	if err != nil {
		t.Fatal(err)
	}
	last := uint64(0)
	for err == nil { // the first append behind the sealed segment fails
		last++
		err = w.StoreLog(&raft.Log{Index: last, Term: 1, Data: make([]byte, 1<<10)})
	}
	if last < 10 {
		t.Fatalf("entry %d: %v", last, err)
	}
	if err := errors.Join(w.Close(), b.Close()); err != nil {
		t.Fatal(err)
	}
	if torn {
		last--
		tear(t, logs)
	}
	if s, err = openSegments(dir, Config{SegmentBytes: smallSegment, SegmentFS: fs.New(), Logger: quiet}); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if got, err := s.LastIndex(); err != nil || got != last-1 {
		t.Fatalf("the log ends at %d, %v; want %d", got, err, last-1)
	}
	for i := range uint64(40) {
		if err := s.StoreLog(&raft.Log{Index: last + i, Term: 1, Data: make([]byte, 1<<10)}); err != nil {
			t.Fatalf("entry %d: %v", last+i, err)
		}
	}
	var l raft.Log
	for i := uint64(1); i < last+40; i++ {
		if err := s.GetLog(i, &l); err != nil || l.Index != i {
			t.Fatalf("entry %d: %+v, %v", i, l.Index, err)
		}
	}
}

// tear clears a part of the list at the end of the first segment, which says where its entries are.
func tear(t *testing.T, dir string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	b, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	end := len(bytes.TrimRight(b, "\x00"))
	clear(b[end-40 : end-16])
	if err := os.WriteFile(files[0], b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// A crash can come right after a snapshot of the leader is installed, while the log still ends far
// before it. The log goes on behind the snapshot then.
func TestCrashWithNewSnapshot(t *testing.T) {
	dir := t.TempDir()
	n := single(t, dir, inSegments)
	mustPropose(t, n, 1)
	last, term := n.LastIndex(), n.Term()
	config := raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: "0000000000000001", Address: "0000000000000001"}}}
	sink, err := n.snaps.Create(1, last+1000, term, config, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := (sumSnap{7: 5}).Persist(sink); err != nil {
		t.Fatal(err)
	}
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	n = open(t, newHub(), 1, dir, inSegments)
	waitLeads(t, n)
	if sum, index := mustPropose(t, n, 2); sum != 7 || index <= last+1000 {
		t.Fatalf("sum %d at %d", sum, index)
	}
}
