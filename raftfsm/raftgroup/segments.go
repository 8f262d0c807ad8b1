package raftgroup

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// segments is a db that keeps the entries of the log in files to which it only appends. The bbolt
// file has terms, votes and the list of these files. A log of many bytes is 1.5 to 2 times as fast
// that way, and half as much is written.
type segments struct {
	db   // terms and votes
	list *segmentList
	end  *endWriter
	log  *wal.WAL
}

const segmentsDir = "log"

// openSegments opens the log in dir, or creates one.
func openSegments(dir string, cfg Config) (db, error) {
	b, err := openBolt(dir)
	if err != nil {
		return nil, err
	}
	meta := &segmentList{db: b, dir: dir, fs: cfg.SegmentFS, salvage: cfg.salvage, log: cfg.Logger}
	dir = filepath.Join(dir, segmentsDir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, errors.Join(fmt.Errorf("create the folder for the Raft log: %w", err), b.Close())
	}
	end, err := openEnd(meta.dir)
	if err != nil {
		return nil, errors.Join(err, b.Close())
	}
	meta.files = segment.NewFiler(dir, rotationFS{meta.fs, &meta.rotation})
	var w *wal.WAL
	err = guard(func() (err error) {
		w, err = wal.Open(dir, wal.WithMetaStore(meta), wal.WithSegmentFiler(endFiler{lightFiler{meta.files}, end}),
			wal.WithSegmentSize(cfg.SegmentBytes), wal.WithLogger(newRaftLog(cfg.Logger)))
		return err
	})
	if cause := meta.rotation.failure.Load(); err != nil && cause != nil && !errors.Is(*cause, os.ErrExist) {
		return nil, errors.Join(fmt.Errorf("begin a new file of the Raft log %s: %w", dir, *cause), b.Close(), end.file.Close())
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("the Raft log %s cannot be used: %w: %w; %s", dir, ErrDamaged, err, Advice), b.Close(), end.file.Close())
	}
	return &segments{db: b, list: meta, end: end, log: w}, nil
}

func (s *segments) FirstIndex() (uint64, error)            { return s.log.FirstIndex() }
func (s *segments) LastIndex() (uint64, error)             { return s.log.LastIndex() }
func (s *segments) GetLog(index uint64, l *raft.Log) error { return s.log.GetLog(index, l) }
func (s *segments) StoreLog(l *raft.Log) error             { return s.StoreLogs([]*raft.Log{l}) }
func (s *segments) DeleteRange(low, high uint64) error     { return s.log.DeleteRange(low, high) }

func (s *segments) StoreLogs(logs []*raft.Log) error {
	return s.list.rotation.explain(s.log.StoreLogs(logs))
}

func (s *segments) Close() error {
	return errors.Join(s.log.Close(), s.db.Close(), s.end.file.Close())
}

// checkPresent looks for the file of each segment that has entries. No entries may be deleted
// meanwhile.
func (s *segments) checkPresent() error {
	last, err := s.LastIndex() // first, because a new segment is listed before it is created
	if err != nil {
		return err
	}
	state, err := s.list.state()
	if err != nil {
		return err
	}
	files, err := s.list.files.List()
	if err != nil {
		return err
	}
	for _, info := range state.Segments {
		if _, ok := files[info.ID]; !ok && info.BaseIndex <= last {
			return fmt.Errorf("%s: %w", filepath.Join(s.list.dir, segmentsDir, segment.FileName(info)), os.ErrNotExist)
		}
	}
	return nil
}

// IsMonotonic says that the log can have no gap, so Raft deletes it before it goes on behind a
// snapshot.
func (*segments) IsMonotonic() bool { return true }

// segmentList is the list of the log's files. The bbolt file has it under one key.
type segmentList struct {
	db
	dir     string // has the bbolt file
	fs      types.VFS
	files   types.SegmentFiler
	salvage bool // see Config
	log     *slog.Logger

	rotation rotation
}

const keySegments = "Segments"

func (l *segmentList) state() (state types.PersistentState, err error) {
	b, err := l.Get([]byte(keySegments))
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return state, nil
	}
	if err == nil {
		b, err = openValue(keySegments, b)
	}
	if err == nil {
		err = json.Unmarshal(b, &state)
	}
	return state, err
}

// Load implements types.MetaStore. A crash can interrupt the end of a file: the file has its index,
// and the list does not say so. The library would refuse every append then, and the index may be
// torn. So the entries move to a new file.
func (l *segmentList) Load(string) (state types.PersistentState, err error) {
	if state, err = l.state(); err != nil {
		return state, err
	}
	if len(state.Segments) == 0 {
		return state, l.checkUnlisted()
	}
	last := &state.Segments[len(state.Segments)-1]
	if !last.SealTime.IsZero() {
		return state, nil
	}
	tail, err := l.files.RecoverTail(*last)
	if errors.Is(err, os.ErrNotExist) && (l.acknowledged(*last) == 0 || l.salvage) {
		return state, nil // the library makes the file
	} else if err != nil {
		return state, err
	}
	sealed, _, err := tail.Sealed()
	if err == nil {
		err = l.checkTail(*last, tail.LastIndex())
	}
	if err == nil && sealed {
		next := *last
		next.ID, next.BaseIndex = state.NextSegmentID, last.MinIndex
		if err = l.copyTo(&next, tail); err == nil {
			*last = next
			state.NextSegmentID++
			err = l.CommitState(state)
		}
	}
	return state, errors.Join(err, tail.Close())
}

// copyTo writes the entries of a file to a new one, and makes that large enough to go on.
func (l *segmentList) copyTo(next *types.SegmentInfo, from types.SegmentWriter) error {
	const overhead = 32 // more than a file needs for an entry beside its data
	var entries []types.LogEntry
	for i := next.BaseIndex; i <= from.LastIndex(); i++ {
		b, err := from.GetLog(i)
		if err != nil {
			return err
		}
		entries = append(entries, types.LogEntry{Index: i, Data: bytes.Clone(b.Bs)})
		next.SizeLimit += uint32(len(b.Bs) + overhead)
		if err := b.Close(); err != nil {
			return err
		}
	}
	_ = l.files.Delete(next.BaseIndex, next.ID) // of an earlier start that ended here
	w, err := l.files.Create(*next)
	if err != nil {
		return err
	}
	return errors.Join(w.Append(entries), w.Close())
}

// CommitState implements types.MetaStore.
func (l *segmentList) CommitState(state types.PersistentState) error {
	b, err := json.Marshal(state)
	if err != nil {
		return err
	}
	return l.rotation.note(l.Set([]byte(keySegments), sealValue(keySegments, b)))
}

// The store keeps terms and votes itself, so the library is never asked for them.
var errNotHere = errors.New("terms and votes are not in the list of segments")

// GetStable implements types.MetaStore.
func (*segmentList) GetStable([]byte) ([]byte, error) { return nil, errNotHere }

// SetStable implements types.MetaStore.
func (*segmentList) SetStable(_, _ []byte) error { return errNotHere }

// Close implements types.MetaStore. The bbolt file stays open for terms and votes.
func (*segmentList) Close() error { return nil }
