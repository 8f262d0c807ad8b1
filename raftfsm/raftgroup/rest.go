package raftgroup

import (
	"time"

	"github.com/hashicorp/raft"
)

// Besides its heartbeats, Raft sends each follower an empty request every CommitInterval or two, in case the
// commit index has changed. A follower that has confirmed the whole log as committed learns nothing from
// these, and a new entry would have to wait for their answers. Such a follower is at rest: the transport
// holds the empty request back until the log grows, a heartbeat fails, or the leadership changes.

const (
	// restingHeartbeats is how many heartbeats a follower at rest gets per Config.Heartbeat. Raft sends 5 to 10.
	restingHeartbeats = 4
	// longestRest is after how many times Config.Heartbeat the empty request is sent anyway.
	longestRest = 4
)

func isHeartbeat(q *raft.AppendEntriesRequest) bool {
	return q.PrevLogEntry == 0 && len(q.Entries) == 0
}

// repeats reports whether q tells the follower only what it has confirmed already.
func (p progress) repeats(q *raft.AppendEntriesRequest) bool {
	return p.settled && p.term == q.Term && p.has == q.PrevLogEntry && len(q.Entries) == 0
}

// rest holds q back while the follower is at rest, and reports whether q can be dropped in favour of new entries.
// Raft counts a dropped request as contact, so the follower must have answered a moment ago. That contact only
// decides when a cut-off leader steps down: it commits nothing, and no lease or read relies on it.
func (t *transport) rest(target raft.ServerAddress, q *raft.AppendEntriesRequest) (drop bool) {
	lead := t.leader.Load()
	if !lead.Leading || lead.Term != q.Term {
		return false
	}
	ended := t.beginRest(target, q)
	if ended == nil {
		return false
	}
	select {
	case <-ended:
	case <-lead.changed:
	case <-t.conns.open.Done():
	case <-time.After(untilMultiple(time.Now(), longestRest*t.heartbeat)):
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.endRestLocked(target)
	p := t.followers[target]
	return t.logEnd > p.has && p.repeats(q) && time.Since(p.answered) < t.heartbeat/2
}

// beginRest returns a channel that is closed when the rest ends, or nil if q has to be sent.
func (t *transport) beginRest(target raft.ServerAddress, q *raft.AppendEntriesRequest) <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.logEnd != q.PrevLogEntry || !t.followers[target].repeats(q) {
		return nil
	}
	if t.resting[target] == nil {
		t.resting[target] = make(chan struct{})
	}
	return t.resting[target]
}

func (t *transport) endRestLocked(target raft.ServerAddress) {
	if ended := t.resting[target]; ended != nil {
		close(ended)
		delete(t.resting, target)
	}
}

// logGrows ends every rest. It precedes each write to the log.
func (t *transport) logGrows(last uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.logEnd = last
	for target := range t.resting {
		t.endRestLocked(target)
	}
}

// paceHeartbeat delays the heartbeat to a follower at rest, so that all of them leave in one wake-up.
func (t *transport) paceHeartbeat(target raft.ServerAddress) {
	t.mu.Lock()
	ended, answered := t.resting[target], t.followers[target].answered
	t.mu.Unlock()
	if ended == nil {
		return
	}
	select {
	case <-ended:
	case <-time.After(untilMultiple(answered, t.heartbeat/restingHeartbeats) - time.Since(answered)):
	}
}

// noteContact follows a heartbeat or a failed request. It ends the rest of a follower that knows a later term,
// or may have restarted and so forgotten the commit index. Raft acts on neither after a heartbeat.
func (t *transport) noteContact(target raft.ServerAddress, term uint64, resp *raft.AppendEntriesResponse, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.followers[target]
	if !p.settled {
		return
	}
	if err == nil && resp.Success && p.term == term && resp.LastLog == p.has {
		p.answered = time.Now()
	} else {
		p.settled = false
		t.endRestLocked(target)
	}
	t.followers[target] = p
}

// untilMultiple returns the time from a moment to the next multiple of period on the machine's clock. The
// node's other periodic work runs at such moments too.
func untilMultiple(from time.Time, period time.Duration) time.Duration {
	return period - from.Sub(from.Truncate(period))
}
