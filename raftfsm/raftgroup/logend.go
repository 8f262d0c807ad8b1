package raftgroup

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"
)

// A log that has lost its last entries looks like one whose last write was torn. So a small file
// beside it names the last entry that was synced. That file is rarely synced itself: after a power
// cut it may name an earlier entry, but never a later one.

const endFile = "end"

// logEnd says that the log had an entry. It is valid only while its scope is the current one,
// because Raft cuts no entries off within a scope. So it stays true if a release that does not know
// the file runs in between.
type logEnd struct {
	scope uint64 // the id of the last segment; for a log in bbolt, the term of the entry
	index uint64
}

// readEnd returns the zero value if the file is missing or torn.
func readEnd(dir string) logEnd {
	b, err := os.ReadFile(filepath.Join(dir, endFile))
	if err == nil {
		b, err = openValue(endFile, b)
	}
	if err != nil || len(b) != 16 {
		return logEnd{}
	}
	return logEnd{scope: binary.BigEndian.Uint64(b), index: binary.BigEndian.Uint64(b[8:])}
}

// endWriter writes the file. Only one goroutine at a time may use it.
type endWriter struct {
	file *os.File
	last logEnd
}

func openEnd(dir string) (*endWriter, error) {
	f, err := os.OpenFile(filepath.Join(dir, endFile), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open the Raft log: %w", err)
	}
	return &endWriter{file: f}, nil
}

// write ignores failures, because the former content is still true.
func (w *endWriter) write(end logEnd) {
	b := binary.BigEndian.AppendUint64(nil, end.scope)
	b = binary.BigEndian.AppendUint64(b, end.index)
	_, _ = w.file.WriteAt(sealValue(endFile, b), 0)
	w.last = end
}

// writeSegment syncs once for each segment, so that the loss of a whole segment always shows.
func (w *endWriter) writeSegment(id, index uint64) {
	first := w.last.scope != id || w.last.index == 0
	w.write(logEnd{scope: id, index: index})
	if first {
		_ = w.file.Sync() // as in write
	}
}

// boltLog is a log in bbolt that records its end. A flipped bit in the number of a page can bring
// back an older version of that page.
type boltLog struct {
	db
	end *endWriter
}

func openBoltLog(dir string) (db, error) {
	b, err := openBolt(dir)
	if err != nil {
		return nil, err
	}
	end, err := openEnd(dir)
	if err != nil {
		return nil, errors.Join(err, b.Close())
	}
	return boltLog{b, end}, nil
}

func (b boltLog) StoreLogs(logs []*raft.Log) error {
	if err := b.db.StoreLogs(logs); err != nil {
		return err
	}
	last := logs[len(logs)-1]
	b.end.write(logEnd{scope: last.Term, index: last.Index})
	return nil
}

func (b boltLog) Close() error { return errors.Join(b.db.Close(), b.end.file.Close()) }

// endFiler makes segments that record the end of the log.
type endFiler struct {
	types.SegmentFiler
	end *endWriter
}

// Create implements types.SegmentFiler.
func (f endFiler) Create(info types.SegmentInfo) (types.SegmentWriter, error) {
	w, err := f.SegmentFiler.Create(info)
	if err != nil {
		return nil, err
	}
	return endSegment{w, info.ID, f.end}, nil
}

// RecoverTail implements types.SegmentFiler. segmentList.Load has checked and synced the file.
func (f endFiler) RecoverTail(info types.SegmentInfo) (types.SegmentWriter, error) {
	w, err := f.SegmentFiler.RecoverTail(info)
	if err != nil {
		return nil, err
	}
	f.end.writeSegment(info.ID, w.LastIndex())
	return endSegment{w, info.ID, f.end}, nil
}

type endSegment struct {
	types.SegmentWriter
	id  uint64
	end *endWriter
}

func (s endSegment) Append(entries []types.LogEntry) error {
	if err := s.SegmentWriter.Append(entries); err != nil {
		return err
	}
	s.end.writeSegment(s.id, s.LastIndex())
	return nil
}
