package autobackup

import (
	"cmp"
	"fmt"
	"time"

	"imroute/node/clock"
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
	st := Status{Failures: s.failures}
	if s.firstTry == 0 {
		return st
	}
	late, last := clock.Now()-s.firstTry, "the cluster has made none yet"
	newest := s.newestLocked()
	if newest != 0 {
		st.Newest = time.Unix(newest, 0).UTC()
		late, last = s.cfg.Now().Sub(st.Newest)-s.cfg.Every, "the last one is from "+st.Newest.Format(time.RFC3339)
	}
	if st.Overdue = late > min(s.cfg.Every/2, 2*time.Hour); st.Overdue {
		st.Problems = []string{"a backup is overdue: " + last + ". Check the place that --backup-to names, and the logs"}
	}
	if err := cmp.Or(s.listErr, s.saveErr); err != nil {
		text := fmt.Sprintf("the automatic backup failed on node %s: %v", s.cfg.Name, err)
		if s.failureSince(s.own, newest) != 0 {
			st.Problems = append(st.Problems, text)
		} else if s.own.Failed > newest-int64(s.cfg.Every.Seconds()) { // another node stood in
			st.Hints = []string{text}
		}
	}
	return st
}

func (s *Scheduler) noteTry() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.firstTry = cmp.Or(s.firstTry, clock.Now())
}

// noteList records what this node's place has, the oldest first.
func (s *Scheduler) noteList(backups []time.Time, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.own.Listed, s.listErr = true, err
	switch {
	case err != nil:
		if s.failureSince(s.own, s.newestLocked()) == 0 {
			s.saveErr = nil // a later backup has made up for it
		}
		s.failLocked()
	case len(backups) == 0:
		s.own.Newest = 0
	default:
		s.own.Newest = backups[len(backups)-1].Unix()
	}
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
	s.own.Failed = max(s.cfg.Now().Unix()-1, s.newestLocked())
}
