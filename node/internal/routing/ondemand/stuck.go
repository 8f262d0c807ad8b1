package ondemand

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/transport/handover"
)

// This file remembers the ids of this node whose holders report a handler that does not return.

const (
	valid      = 2 * handover.StuckEvery // so that one late report changes nothing
	remembered = 1000
	named      = 10
)

// StuckIDs is safe for concurrent use. Its zero value is ready.
type StuckIDs struct {
	mu    sync.Mutex
	until map[wire.ClientID]time.Duration
}

// Report notes an id, until its holder stops repeating that.
func (s *StuckIDs) Report(id wire.ClientID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.until == nil {
		s.until = map[wire.ClientID]time.Duration{}
	}
	if len(s.until) >= remembered {
		s.forgetLocked()
	}
	if _, known := s.until[id]; known || len(s.until) < remembered {
		s.until[id] = clock.Now() + valid
	}
}

func (s *StuckIDs) forgetLocked() {
	now := clock.Now()
	maps.DeleteFunc(s.until, func(_ wire.ClientID, until time.Duration) bool { return until <= now })
}

// Hints names the ids for the health check.
func (s *StuckIDs) Hints() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forgetLocked()
	var names []string
	for id := range s.until {
		names = append(names, strconv.Quote(id.String()))
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	list := strings.Join(names[:min(len(names), named)], ", ")
	if more := len(names) - named; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return []string{fmt.Sprintf("a handler has run for more than %v, so nobody gets an answer from the ids %s: "+
		"`imctl route get` names their programs, and `imctl route kick` frees an id", handover.StuckAfter, list)}
}
