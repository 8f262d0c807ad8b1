package mesh

import (
	"context"
	"errors"
)

// seen is the process that a peer was last connected with.
type seen struct {
	process uint64 // random number; 0: none yet
	addr    string
}

// twin returns ErrTwin if l leads to a second process that runs as the same node, for example with
// a copy of its data folder. The former process must still answer at its own address. The newcomer
// is refused before it can disturb anything. Only a node that returns at another address after a
// crash waits for all of twinWait.
func (s *slot) twin(l *link) error {
	s.mu.Lock()
	former := s.seen
	s.mu.Unlock()
	if former.process == 0 || former.process == l.process || former.addr == l.conn.RemoteAddr().String() {
		return nil
	}
	m := s.p.m
	ctx, cancel := context.WithTimeout(s.p.ctx, m.limits.twinWait)
	defer cancel()
	conn, theirs, err := connect(ctx, m.transport, m.identity.Load(), kindData, s.p.id, former.addr, m.hello(s.p.id, true))
	if err != nil { // the former process has ended, or nobody can reach it
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.seen == former {
			s.seen = seen{} // do not wait again if this connection is lost meanwhile
		}
		return nil
	}
	_ = conn.CloseWithError(closeBye, "")
	if theirs.Process != former.process {
		return nil
	}
	return refuse(ErrTwin, "node %v already runs at %s", s.p.id, former.addr)
}

// refusedForGood calls Membership.OnRejected if a peer refused or closed a connection for a reason that
// does not pass.
func (m *Mesh) refusedForGood(err error) {
	if err = closedBecause(err); errors.Is(err, ErrTwin) || errors.Is(err, ErrRecovered) {
		m.cfg.Membership.OnRejected(err)
	}
}
