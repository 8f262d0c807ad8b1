package routing

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ownership"
)

// Instance holds the open requests of a session that serves a service. An unanswered request ends
// with the requester's time-out. All methods are safe for concurrent use.
type Instance struct {
	open atomic.Int32 // len(requests), to compare instances

	mu       sync.Mutex
	limit    int
	requests map[wire.MessageID]openRequest
	next     time.Duration // no request ends before this
}

type openRequest struct {
	from  string
	until time.Duration
}

// defaultLimit is the number of requests that an instance gets at a time if it sets no limit.
const defaultLimit = 64

// NewInstance returns an instance without requests. SetLimit explains limit.
func NewInstance(limit int) *Instance {
	i := &Instance{requests: map[wire.MessageID]openRequest{}}
	i.SetLimit(limit)
	return i
}

// SetLimit changes how many requests the instance gets at a time. 0 means 64. The largest limit is
// wire.MaxServiceLoad.
func (i *Instance) SetLimit(limit int) {
	if limit <= 0 {
		limit = defaultLimit
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.limit = min(limit, wire.MaxServiceLoad)
}

// Open returns the number of open requests.
func (i *Instance) Open() int { return int(i.open.Load()) }

// take notes a request. It returns false if the instance has reached its limit.
func (i *Instance) take(id wire.MessageID, from string, until time.Duration) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if now := clock.Now(); len(i.requests) > 0 && now >= i.next {
		i.next = until
		for id, q := range i.requests {
			if q.until <= now {
				delete(i.requests, id)
			} else {
				i.next = min(i.next, q.until)
			}
		}
	}
	defer func() { i.open.Store(int32(len(i.requests))) }()
	if len(i.requests) >= i.limit {
		return false
	}
	if len(i.requests) == 0 || until < i.next {
		i.next = until
	}
	i.requests[id] = openRequest{strings.Clone(from), until}
	return true
}

// answered ends an open request of the client `from`. It returns false if there is none.
func (i *Instance) answered(id wire.MessageID, from string) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if q, ok := i.requests[id]; !ok || q.from != from {
		return false
	}
	delete(i.requests, id)
	i.open.Store(int32(len(i.requests)))
	return true
}

// receiveRequest gives a request, from here or from another node, to the least busy instance here.
// It returns None if an instance took the request. The receipt then brings the outcome.
// receiveRequest does not block.
func (r *Router) receiveRequest(m *wire.Forward, to ownership.Receipt, cork *ownership.Cork) wire.Code {
	l := r.Incarnation()
	switch {
	case l == nil || l.Number() != m.Incarnation:
		return wire.NotOwner
	case !r.Lease.Likely():
		return wire.NotReady
	case !valid(m):
		return wire.BadRequest
	}
	service := serviceOf(m)
	members := l.Topics.Members(service)
	id := wire.MessageID{Instance: m.Instance, Counter: m.Counter}
	until := clock.Now() + time.Duration(m.LeftMS)*time.Millisecond
	refusal := wire.NotOwner
	var tried []*Instance
	for range members {
		s, i := r.leastBusy(members, service, tried)
		if i == nil {
			break
		}
		code := wire.Overloaded
		if i.take(id, m.From, until) {
			if code, _ = s.Deliver(m, to, cork); code == wire.None {
				r.stats.RequestsTaken.Add(1)
				return wire.None
			}
			i.answered(id, m.From)
			if !forOthers(code) {
				return code
			}
		}
		if code == wire.Overloaded {
			refusal = code
		}
		tried = append(tried, i)
	}
	r.stats.RequestsRefused.Add(1)
	return refusal
}

// maxCompared limits how many instances are compared for one request.
const maxCompared = 32

// leastBusy returns the instance with the fewest open requests. It compares some in a row, from
// another start each time.
func (r *Router) leastBusy(
	members []*Member, service wire.Topic, tried []*Instance,
) (best *Member, instance *Instance) {
	start := r.services.start.next(service, len(members))
	least, compared := int32(0), 0
	for n := range members {
		s := members[(start+n)%len(members)]
		i := s.Instance(service)
		if i == nil || slices.Contains(tried, i) {
			continue
		}
		if open := i.open.Load(); instance == nil || open < least {
			best, instance, least = s, i, open
		}
		if compared++; compared == maxCompared || least == 0 {
			break
		}
	}
	return best, instance
}
