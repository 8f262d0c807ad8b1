package backup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"imroute/node/internal/base/clock"
)

// Status is what one node knows of the cluster's backups.
type Status struct {
	Newest   time.Time // zero: there is none
	Overdue  bool
	Failures uint64 // of this node

	Problems, Hints []string // for the cluster's health
}

// Status does not wait for the place or for other nodes.
func (s *Scheduler) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := Status{Failures: s.failures, Hints: s.hintsLocked()}
	if s.cfg.Hints != nil {
		for _, hint := range s.cfg.Hints() {
			st.Hints = append(st.Hints, "node "+s.cfg.Name+": "+hint)
		}
	}
	if s.firstTry == 0 {
		return st
	}
	late, last := clock.Now()-s.firstTry, "the cluster has made none yet"
	newest := s.newestLocked()
	if newest != 0 {
		st.Newest = time.Unix(newest, 0).UTC()
		late, last = s.cfg.Node.Now().Sub(st.Newest)-s.cfg.Every, "the last one is from "+st.Newest.Format(time.RFC3339)
	}
	if st.Overdue = late > min(s.cfg.Every/2, 2*time.Hour); st.Overdue {
		st.Problems = []string{"a backup is overdue: " + last + ". Check the place that --backup-to names, and the logs"}
	}
	if err := cmp.Or(s.listErr, s.saveErr); err != nil {
		text := fmt.Sprintf("the automatic backup failed on node %s: %v", s.cfg.Name, err)
		if s.failureSince(s.own, newest) != 0 {
			st.Problems = append(st.Problems, text)
		} else if s.own.Failed > newest-int64(s.cfg.Every.Seconds()) { // another node stood in
			st.Hints = append(st.Hints, text)
		}
	}
	return st
}

func (s *Scheduler) noteReady() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.record.Since = cmp.Or(s.record.Since, s.cfg.Node.Now().Unix()-1) // a backup of this second is no earlier one
}

func (s *Scheduler) noteTry() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.firstTry = cmp.Or(s.firstTry, clock.Now())
}

// noteList records what this node's place has, the oldest first.
func (s *Scheduler) noteList(listed []int64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.own.Listed, s.listErr = true, err
	if err != nil {
		if s.failureSince(s.own, s.newestLocked()) == 0 {
			s.saveErr = nil // a later backup has made up for it
		}
		s.failLocked()
		return
	}
	s.listed = listed
	s.record.noteListed(listed)
	s.noteVanishedLocked(s.reviewLocked())
}

// reviewLocked follows a change of the list or of the record. It returns the cluster's own backups in the place.
func (s *Scheduler) reviewLocked() []int64 {
	own, earlier, _ := s.record.classify(s.listed)
	s.own.Newest = slices.Max(slices.Concat(own, earlier, []int64{0}))
	return own
}

// noteSaved returns the backups that the new one replaces.
func (s *Scheduler) noteSaved(at int64) (surplus []int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if own := s.reviewLocked(); !s.cfg.KeepAll {
		surplus = own[:max(len(own)+1-s.cfg.Keep, 0)]
	}
	surplus = slices.DeleteFunc(surplus, func(t int64) bool { return t >= at }) // the clock was set back meanwhile
	s.listed = append(s.listed, at)
	slices.Sort(s.listed)
	s.record.Stored = at
	s.reviewLocked()
	return surplus
}

func (s *Scheduler) noteOutcome(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.saveErr, s.own.Failed = err, 0
	if err != nil {
		s.failLocked()
	}
}

// failLocked dates the failure a second back if it could otherwise tie with the backup of a node that stands in.
func (s *Scheduler) failLocked() {
	s.failures++
	s.own.Failed = max(s.cfg.Node.Now().Unix()-1, s.newestLocked())
}
