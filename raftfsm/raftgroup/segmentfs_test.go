package raftgroup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

// onWindows is raft-wal's file system as it behaves on Windows. The first Sync of a new file and
// each Delete also sync the folder, which is denied.
type onWindows struct{ types.VFS }

var errAccessDenied = errors.New("sync of a folder: access is denied")

type deniedFile struct{ types.WritableFile }

func (deniedFile) Sync() error { return errAccessDenied }

func (w onWindows) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := w.VFS.Create(dir, name, size)
	return deniedFile{f}, err
}

func (onWindows) Delete(string, string) error { return errAccessDenied }

func TestSegmentsOnWindows(t *testing.T) {
	denying := onWindows{fs.New()}
	// Without the replacement, the injected fault strikes at the first entry.
	log, err := openSegments(t.TempDir(), Config{SegmentBytes: smallSegment, SegmentFS: segmentFS("linux", denying), Logger: quiet})
	if err == nil {
		err = errors.Join(log.StoreLog(&raft.Log{Index: 1, Term: 1}), log.Close())
	}
	if !errors.Is(err, errAccessDenied) {
		t.Fatalf("the injected fault had no effect: %v", err)
	}

	dir := t.TempDir()
	windows := func(c *Config) { c.SegmentBytes, c.SegmentFS = smallSegment, segmentFS("windows", denying) }
	n := single(t, dir, windows)
	const entries = 40 // several segments
	for range entries {
		if _, _, err := n.Propose(within(t), append(num(1), make([]byte, 2<<10)...)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(n.Shrink(within(t)), n.Close()); err != nil {
		t.Fatal(err)
	}
	if files, _ := os.ReadDir(filepath.Join(dir, segmentsDir)); len(files) > 2 {
		t.Errorf("%d segments were not deleted", len(files))
	}
	n = open(t, newHub(), 1, dir, windows)
	waitLeads(t, n)
	if sum, _ := mustPropose(t, n, 0); sum != entries {
		t.Errorf("sum %d after a restart, want %d", sum, entries)
	}
}
