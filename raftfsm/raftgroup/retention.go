package raftgroup

import (
	"encoding/binary"
	"io"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"
)

// A snapshot drops the entries before it, and a member that still needs one of them gets a whole copy.
// If that takes longer than the log lasts, it needs another one, without end. So with Config.Spare,
// the log keeps what any member needs:
//
//   - for a member that receives a copy or entries, as long as the disk has space;
//   - for an absent member, also only for longestAbsence, and only while catching up from the log
//     is less work than a copy.
//
// Only the leader knows how far the members are. Followers ask it before they drop entries, because
// one of them may lead next. All of this only saves work: a copy can replace any entry.

const (
	longestAbsence = time.Hour
	// smallLog times Config.SnapshotBytes is a log that is kept for an absent member however small the
	// state is. A larger log leaves as much of Config.Spare to the state, and is checked by mayRelease.
	smallLog = 8
	// releaseEvery is how often a member checks whether its log is longer than it must be.
	releaseEvery = 5 * time.Second
	// answerLasts is how long a follower relies on the leader's answer, such as during an election.
	answerLasts = time.Minute

	nothingNeeded = math.MaxUint64
)

// retention is what a member remembers to decide that.
type retention struct {
	holds atomic.Bool // the last snapshot has left entries for a member

	mu       sync.Mutex
	lead     leadStart // guarded by mu
	answer   uint64    // guarded by mu: the leader's neededFrom
	answered time.Time // guarded by mu
}

// leadStart is the leader's first look at its log in a term. It stands in for the progress of members
// that have not answered since.
type leadStart struct {
	term, first uint64
	at          time.Time
}

func (r *retention) startOf(term, first uint64) leadStart {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lead.term != term {
		r.lead = leadStart{term, first, time.Now()}
	}
	return r.lead
}

func (r *retention) leadersAnswer() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.answered) > answerLasts {
		return nothingNeeded
	}
	return r.answer
}

// askLeader updates what a follower keeps. After a failure, the former answer stays.
func (s *Store) askLeader() {
	lead := s.leader.Load()
	if s.cfg.Spare == nil || lead.Leading || lead.Leader == 0 || !s.reachable(lead.Leader) {
		return
	}
	conn, err := s.trans.dialSide(raft.ServerAddress(lead.Leader.String()), sideNeeded, s.cfg.RPCTimeout)
	if err != nil {
		return
	}
	defer conn.Close()
	var b [8]byte
	if _, err := io.ReadFull(conn, b[:]); err != nil {
		return
	}
	r := &s.retention
	r.mu.Lock()
	defer r.mu.Unlock()
	r.answer, r.answered = binary.BigEndian.Uint64(b[:]), time.Now()
}

// logFiles describes the log at one moment.
type logFiles struct {
	first    uint64
	segments []types.SegmentInfo
}

// readLogFiles fails for a store that keeps no entries for other members, or is closed.
func (s *Store) readLogFiles() (files logFiles, ok bool) {
	log, ok := s.disk.db.(*segments)
	if !ok || s.cfg.Spare == nil || s.begin() != nil {
		return files, false
	}
	defer s.end()
	return files, guard(func() error {
		state, err := log.list.state()
		if files.segments = state.Segments; err == nil {
			files.first, err = log.FirstIndex()
		}
		return err
	}) == nil
}

// bytesFrom returns the size of the files that have an entry or later ones.
func (f logFiles) bytesFrom(index uint64) (size uint64) {
	for _, file := range f.segments {
		if file.SealTime.IsZero() || file.MaxIndex >= index {
			size += max(file.IndexStart, uint64(file.SizeLimit))
		}
	}
	return size
}

// neededFrom returns the first entry that the log must keep for another member. That is the last one
// which the member has, because Raft reads its term. neededFrom does not wait for Raft or the network.
func (s *Store) neededFrom() uint64 {
	files, ok := s.readLogFiles()
	if !ok {
		return nothingNeeded
	}
	needs := []uint64{s.retention.leadersAnswer()}
	if lead := s.leader.Load(); lead.Leading {
		needs = s.needsOfMembers(lead.Term, files)
	}
	from, spare := uint64(nothingNeeded), s.cfg.Spare()
	for _, has := range needs {
		if has < from && has+1 >= files.first && min(files.bytesFrom(has), s.smallLogBytes()) <= spare {
			from = has
		}
	}
	return from
}

func (s *Store) smallLogBytes() uint64 { return smallLog * uint64(s.cfg.SnapshotBytes) }

// needsOfMembers returns the last entry of each member for which the leader keeps its log.
func (s *Store) needsOfMembers(term uint64, files logFiles) (needs []uint64) {
	start := s.retention.startOf(term, files.first)
	members, _, _ := s.Members() // none after an error
	for _, m := range members {
		if m.ID == s.cfg.Local {
			continue
		}
		p := s.trans.progress(m.ID, term)
		has, silent := p.reached(), time.Since(p.answered)
		if p.term == 0 {
			has, silent = start.first, time.Since(start.at)
		}
		present := p.term != 0 && silent < copyTimeouts*s.cfg.RPCTimeout && s.reachable(m.ID)
		switch {
		case p.copying != 0:
			needs = append(needs, p.copying)
		case present, silent < longestAbsence && s.cheaperThanCopy(files.bytesFrom(has)):
			needs = append(needs, has)
		}
	}
	return needs
}

// reached returns the last entry that the follower probably has.
func (p progress) reached() uint64 {
	has := p.lastLog
	if p.has != 0 {
		has = min(has, p.has)
	}
	return max(has, p.offered.index)
}

// cheaperThanCopy compares entries, which a member writes twice, with a copy, which it writes once.
func (s *Store) cheaperThanCopy(logBytes uint64) bool {
	return logBytes <= s.smallLogBytes() || s.snaps.state != nil && 2*logBytes <= s.snaps.state.Size()
}

// mayRelease reports whether snapshots would halve a log that is large, or has kept entries for a member.
// An idle store would otherwise never shorten it. A large log may stem from a former process, or from a
// late snapshot, which keeps twice the entries that it covers.
func (s *Store) mayRelease() bool {
	files, ok := s.readLogFiles()
	if !ok {
		return false
	}
	size := files.bytesFrom(files.first)
	if size <= s.smallLogBytes() && !s.retention.holds.Load() {
		return false
	}
	last := s.LastIndex()
	keep := s.trailingFor(last - min(last, s.raft.AppliedIndex())) // once a snapshot has all that is applied
	if 2*files.bytesFrom(last+1-min(last, keep)) > size {
		return false
	}
	s.askLeader()
	return 2*files.bytesFrom(s.neededFrom()) <= size
}

// retainingLog is the log as Raft sees it. It shortens the deletion that follows a snapshot.
type retainingLog struct {
	logCache
	s *Store
}

func (l retainingLog) DeleteRange(low, high uint64) error {
	last, err := l.LastIndex()
	if err != nil {
		return err
	}
	from := uint64(nothingNeeded)
	if high < last { // otherwise a leader overrules these entries, or replaces the whole log
		from = l.s.neededFrom()
	}
	l.s.retention.holds.Store(from <= high)
	if from <= low {
		return nil
	}
	return l.logCache.DeleteRange(low, min(high, from-1))
}
