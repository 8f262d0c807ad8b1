package access

import (
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/filter"
)

// Limits of a session's Consents.
const (
	visitLifetime = time.Minute
	// maxGrantedBytes is twice what a session's subscriptions may have. The rest is for those that have failed after
	// the hook's consent.
	maxGrantedBytes = 32 << 20
	grantedOverhead = 64 // counted for each filter
)

// Consents remembers what the join hook has allowed to one session, so that the hook is not asked about each message.
// A new session begins without any, so a kick ends them. The zero value is ready, and is safe for concurrent use.
type Consents struct {
	mu      sync.RWMutex
	visits  map[string]visit     // the groups on which the session may act from outside; a fence ends all
	granted filter.Set[struct{}] // the filters whose rooms it may read
	bytes   int                  // of those filters
}

type visit struct {
	fences uint32        // the count before the question
	ends   time.Duration // by clock.Now
}

func (cs *Consents) hasVisit(group string, fences uint32) bool {
	cs.mu.RLock()
	defer cs.mu.RUnlock()
	v, found := cs.visits[group]
	return found && v.fences == fences && clock.Now() < v.ends
}

func (cs *Consents) addVisit(group string, fences uint32) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.visits == nil || len(cs.visits) >= wire.MaxGroups {
		cs.visits = map[string]visit{}
	}
	cs.visits[strings.Clone(group)] = visit{fences, clock.Now() + visitLifetime}
}

// covers reports whether a granted filter matches a topic.
func (cs *Consents) covers(topic string) bool {
	cs.mu.RLock()
	defer cs.mu.RUnlock()
	for range cs.granted.Matching(topic) {
		return true
	}
	return false
}

// grant records that the session may read all that a filter matches. It returns false beyond the limit.
func (cs *Consents) grant(text string) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if _, known := cs.granted.Get(text); known {
		return true
	}
	if cs.bytes >= maxGrantedBytes {
		return false
	}
	cs.bytes += grantedOverhead + len(text)
	cs.granted.Put(strings.Clone(text), struct{}{})
	return true
}

// revoke is the reverse of grant.
func (cs *Consents) revoke(text string) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.granted.Delete(text) {
		cs.bytes -= grantedOverhead + len(text)
	}
}
