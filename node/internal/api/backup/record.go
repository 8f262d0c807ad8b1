package backup

import (
	"encoding/json"
	"errors"
	"slices"
	"time"

	"imroute/node/datadir"
)

// A copy of a data folder has the cluster's id, so its backups have the same names as the original's. A rehearsal
// on such a copy must not delete those, and the original must not rely on the copy's.
//
// So a cluster deletes only backups that it knows it has made. Each node keeps their times in its folder, and
// learns those of its peers. A folder that was copied or recovered forgets them, because the original may
// still run. Earlier backups then count for the schedule, and stay. Later ones that no node knows are
// another cluster's, and count for nothing.

const recordFile datadir.Secret = "backups.json"

// recentTimes is how many times a node remembers although its own place lacks these backups.
const recentTimes = 256

// Folder is a *datadir.Dir.
type Folder interface {
	Secret(datadir.Secret) ([]byte, error)
	SetSecret(datadir.Secret, []byte) error
	Birth() time.Time
	Moved() bool
	Upgraded() bool
}

// record is the content of recordFile. Times are seconds since 1970.
type record struct {
	Origin origin `json:"origin"`
	// Since is when the folder first ran with this origin; 0: it has not been ready yet.
	Since int64 `json:"since"`
	// Adopts says that the folder comes from a release without a record, and has run since its birth. The backups
	// between that and Since are then its cluster's.
	Adopts bool    `json:"adopts,omitempty"`
	Made   []int64 `json:"made,omitempty"`   // sorted; also those that were only begun
	Stored int64   `json:"stored,omitempty"` // the newest of them that was seen in this node's place
}

// origin changes when a folder is copied or recovered.
type origin struct {
	Birth    int64  `json:"birth"` // 0: unknown
	Recovery uint16 `json:"recovery,omitempty"`
}

// loadRecord takes a damaged record for that of a copy, which deletes nothing.
func loadRecord(folder Folder, recovery uint16) record {
	now := origin{Recovery: recovery}
	if birth := folder.Birth(); !birth.IsZero() {
		now.Birth = birth.Unix()
	}
	original := recovery == 0 && !folder.Moved()
	var r record
	content, err := folder.Secret(recordFile)
	if err == nil && json.Unmarshal(content, &r) == nil && r.Origin == now {
		slices.Sort(r.Made)
		if folder.Upgraded() && original { // the node went back to a release that records nothing
			r.Adopts, r.Since = true, 0
		}
		return r
	}
	return record{Origin: now, Adopts: errors.Is(err, datadir.ErrMissing) && original}
}

func (r *record) has(t int64) bool {
	_, found := slices.BinarySearch(r.Made, t)
	return found
}

func (r *record) add(times ...int64) {
	for _, t := range times {
		if i, found := slices.BinarySearch(r.Made, t); !found && t != 0 {
			r.Made = slices.Insert(r.Made, i, t)
		}
	}
}

// recent returns a copy of the last n times.
func (r *record) recent(n int) []int64 { return slices.Clone(r.Made[max(len(r.Made)-n, 0):]) }

// noteListed adopts what the record should, and forgets old times that the place does not have.
func (r *record) noteListed(listed []int64) {
	for _, t := range listed {
		if r.Adopts && t >= r.Origin.Birth && t <= r.Since {
			r.add(t)
		}
	}
	old := max(len(r.Made)-recentTimes, 0)
	r.Made = append(slices.DeleteFunc(slices.Clone(r.Made[:old]), func(t int64) bool {
		_, found := slices.BinarySearch(listed, t)
		return !found
	}), r.Made[old:]...)
}

// classify divides sorted times into those of this cluster's backups, of earlier ones, and of another cluster's.
func (r *record) classify(listed []int64) (own, earlier, foreign []int64) {
	for _, t := range listed {
		switch {
		case r.has(t):
			own = append(own, t)
		case t <= r.Since:
			earlier = append(earlier, t)
		default:
			foreign = append(foreign, t)
		}
	}
	return own, earlier, foreign
}

// forks reports whether the place has backups with this cluster's id that may be another cluster's: newer ones that it
// has not made, or only such that it has not made.
func (s *Scheduler) forks() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	own, earlier, foreign := s.record.classify(s.listed)
	return len(foreign) > 0 || len(own) == 0 && len(earlier) > 0
}

// saveRecord writes the record if it has changed. Without it, some backups would never be deleted, which is no
// reason to make none.
func (s *Scheduler) saveRecord() {
	s.mu.Lock()
	r := &s.record // the other fields never change
	changed := r.Since != s.saved.Since || r.Stored != s.saved.Stored || !slices.Equal(r.Made, s.saved.Made)
	if changed {
		s.saved = *r
		s.saved.Made = slices.Clone(r.Made)
	}
	s.mu.Unlock()
	if !changed {
		return
	}
	content, _ := json.Marshal(s.saved) // numbers cannot fail to encode
	if err := s.cfg.Folder.SetSecret(recordFile, content); err != nil {
		s.cfg.Log.Warn("cannot note which backups this cluster has made", "err", err)
	}
}
