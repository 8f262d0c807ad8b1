package backup

import (
	"context"
	"fmt"
	"time"

	"imroute/node/internal/base/clock"
)

const (
	// stoppedFor is how long after the last backup a cluster is told that it makes none any more.
	stoppedFor = 30 * 24 * time.Hour
	// askEvery is how often a node without a place asks whether another one has one.
	askEvery = 10 * time.Second
)

func dateOf(t int64) string { return time.Unix(t, 0).UTC().Format(time.RFC3339) }

// hintsLocked says what suggests that the backups are not what the operator meant.
func (s *Scheduler) hintsLocked() (hints []string) {
	if last := s.lastMadeLocked(); s.stopped && last != 0 {
		return []string{fmt.Sprintf("automatic backups have stopped, because no running node has --backup-to. The last one was started at %s: "+
			"give the nodes their flags for backups again. This hint ends 30 days after that time", dateOf(last))}
	}
	own, earlier, foreign := s.record.classify(s.listed)
	if len(foreign) > 0 {
		hints = append(hints, fmt.Sprintf("the place of --backup-to has backups with this cluster's id that it has not made, the last from %s. "+
			"A copy of a data folder may run with the same flags: give it another place, and delete its backups",
			dateOf(foreign[len(foreign)-1])))
	}
	if len(earlier) > 0 && len(own) > 0 && !s.cfg.KeepAll {
		hints = append(hints, fmt.Sprintf("the backups up to %s are from before a data folder was copied or recovered, so the cluster does not delete them. "+
			"If this cluster is a copy, give it another --backup-to. Otherwise delete them once you no longer need them",
			dateOf(earlier[len(earlier)-1])))
	}
	if s.vanished != 0 && s.cfg.Node.Now().Sub(time.Unix(s.vanished, 0)) < 3*s.cfg.Every+24*time.Hour {
		hints = append(hints, fmt.Sprintf("node %s: the backups up to %s have vanished from the place of --backup-to. "+
			"Unless you moved or deleted them, its share is not mounted", s.cfg.Name, dateOf(s.vanished)))
	}
	return hints
}

// lastMadeLocked returns the time of the last backup that the cluster has begun, or 0 if that is long ago.
func (s *Scheduler) lastMadeLocked() int64 {
	last := s.record.recent(1)
	if len(last) == 0 || s.cfg.Node.Now().Sub(time.Unix(last[0], 0)) > stoppedFor {
		return 0
	}
	return last[0]
}

// noteVanishedLocked follows a listing that found these backups of the cluster.
func (s *Scheduler) noteVanishedLocked(own []int64) {
	switch {
	case len(own) == 0 && s.record.Stored != 0:
		s.vanished = s.record.Stored
	case len(own) > 0:
		s.record.Stored = own[len(own)-1]
		if own[0] <= s.vanished {
			s.vanished = 0
		}
	}
}

// watchPeers is the round of a node without a place. It finds out whether backups have stopped.
func (s *Scheduler) watchPeers(ctx context.Context) {
	s.mu.Lock()
	recently := s.lastMadeLocked() != 0
	s.mu.Unlock()
	if !recently || clock.Now()-s.listedAt < askEvery {
		return
	}
	s.listedAt = clock.Now()
	complete := s.exchange(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = complete
	for _, peer := range s.peers {
		s.stopped = s.stopped && !peer.HasPlace
	}
}
