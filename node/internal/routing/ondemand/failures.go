package ondemand

import (
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// A failed start alone does not tell whether the instance or the id is at fault. So the id is offered to other
// instances, and the first one is avoided only once another has opened that same id.

const (
	maxFailures = 3                // instances that try one id before its callers get the error
	avoidTime   = 30 * time.Second // for which an instance gets an id only if no other takes it
	// failuresValid lets a start go on where it was, after its id was found in use for a moment.
	failuresValid = 5 * time.Second
)

// failures are the failed starts of one id.
type failures struct {
	at    []wire.Epoch // of the instances' own ids
	why   *wire.Error  // of the last one
	until time.Duration
}

// untried returns the instances that have not failed, or all of them if none is left.
func (f *failures) untried(all []raftfsm.Device) []raftfsm.Device {
	left := slices.DeleteFunc(slices.Clone(all), func(d raftfsm.Device) bool { return slices.Contains(f.at, d.Epoch) })
	if len(left) == 0 {
		return all
	}
	return left
}

// takeFailures returns what keepFailures has kept for an id.
func (s *Starter) takeFailures(id string) failures {
	s.mu.Lock()
	defer s.mu.Unlock()
	f, _ := s.failed.Get(id)
	if clock.Now() >= f.until {
		return failures{}
	}
	s.failed.Put(id, failures{})
	return f
}

func (s *Starter) keepFailures(id string, f failures) {
	if len(f.at) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	f.until = clock.Now() + failuresValid
	s.failed.Put(id, f)
}

// avoid notes that an instance has opened an id at which others have failed.
func (s *Starter) avoid(f failures, opener wire.Epoch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, instance := range f.at {
		if instance != opener {
			s.loadLocked(instance).avoidUntil = clock.Now() + avoidTime
		}
	}
}

// withoutFailing removes the instances that avoid has noted from all.
func (s *Starter) withoutFailing(all []raftfsm.Device) []raftfsm.Device {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := clock.Now()
	return slices.DeleteFunc(all, func(d raftfsm.Device) bool { return now < s.loadLocked(d.Epoch).avoidUntil })
}
