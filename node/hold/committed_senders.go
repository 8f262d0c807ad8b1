package hold

import (
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/transport/handover"
)

// committedSenders tells which live messages without a key may have been committed. A sender's counters rise, so one number
// for each sender spares nearly all of them a read: before the handler after a move, and in the store during the commit.
//
// Invariant: no message of a listed sender has been committed with its counter newFrom or a higher one. Any other sender has
// no committed message that could still come again, unless suspectUntil or unlistedUntil has yet to pass.
//
// The zero value is ready, and is safe for concurrent use. Its times are those of package clock.
type committedSenders struct {
	mu            sync.Mutex
	listed        []listedSender
	suspectUntil  time.Duration // a former holder, or a retry under another id, has committed messages
	unlistedUntil time.Duration // this holder has, for which the list had no place
}

type listedSender struct {
	instance, newFrom uint64
	until             time.Duration // when its place is free again
}

const maxListedSenders = 32

// novelty is what a holder knows of a message without asking the store.
type novelty uint8

const (
	isNew novelty = iota
	// The id's Client drops the retries of messages that it has had itself, as far as it remembers them.
	isLikelyNew
	isSuspect
)

func (s *committedSenders) noveltyOf(id wire.MessageID) novelty {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.noveltyLocked(id, clock.Now())
}

func (s *committedSenders) noveltyLocked(id wire.MessageID, now time.Duration) novelty {
	switch sender := s.findLocked(id.Instance); {
	case sender != nil && id.Counter >= sender.newFrom:
		return isNew
	case sender != nil, now < s.suspectUntil:
		return isSuspect
	case now < s.unlistedUntil:
		return isLikelyNew
	}
	return isNew
}

func (s *committedSenders) findLocked(instance uint64) *listedSender {
	if i := slices.IndexFunc(s.listed, func(l listedSender) bool { return l.instance == instance }); i >= 0 {
		return &s.listed[i]
	}
	return nil
}

// listLocked returns nil if there is no place.
func (s *committedSenders) listLocked(instance uint64, now time.Duration) *listedSender {
	if len(s.listed) == maxListedSenders {
		s.listed = slices.DeleteFunc(s.listed, func(l listedSender) bool { return l.until < now })
	}
	if len(s.listed) == maxListedSenders {
		return nil
	}
	s.listed = append(s.listed, listedSender{instance: instance, until: now + handover.RetryWindow})
	return &s.listed[len(s.listed)-1]
}

// commit precedes the write of a message's receipt, and returns the novelty that the message had.
func (s *committedSenders) commit(id wire.MessageID) novelty {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := clock.Now()
	was, sender := s.noveltyLocked(id, now), s.findLocked(id.Instance)
	if sender == nil && was == isNew {
		sender = s.listLocked(id.Instance, now)
	}
	if sender == nil {
		s.unlistedUntil = now + handover.RetryWindow
	} else {
		sender.newFrom, sender.until = max(sender.newFrom, id.Counter+1), now+handover.RetryWindow
	}
	return was
}

// learnLatest follows handover.StateResult.IsLatest, if nothing has been committed since the store's answer.
func (s *committedSenders) learnLatest(id wire.MessageID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.findLocked(id.Instance) != nil {
		return
	}
	if sender := s.listLocked(id.Instance, clock.Now()); sender != nil {
		sender.newFrom = id.Counter
	}
}

// suspectUnlisted follows a sign that the messages of any sender may have been committed.
func (s *committedSenders) suspectUnlisted() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.suspectUntil = clock.Now() + handover.RetryWindow
}

// reset follows a load.
func (s *committedSenders) reset(hasRecentCommits bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.listed = nil; hasRecentCommits {
		s.suspectUntil = clock.Now() + handover.RetryWindow
	}
}
