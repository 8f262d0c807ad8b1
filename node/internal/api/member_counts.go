package api

import (
	"maps"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

const (
	memberCountLasts = 10 * time.Second
	mostMemberCounts = 256
)

// memberCounts passes the number of a group's members from one page of a listing to the next. A count visits
// every member, so a listing that counted for each page would cost the square of the group's size. The zero
// value is ready for concurrent use.
type memberCounts struct {
	mu sync.Mutex
	by map[memberPage]memberCount
}

type memberPage struct {
	group  wire.Topic
	cursor string
}

type memberCount struct {
	members uint32
	until   time.Duration // of the node's clock
}

// take returns the count that the page before has left. If there is none, it returns a new one for the caller to fill.
func (c *memberCounts) take(group wire.Topic, cursor string) (_ memberCount, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, page := clock.Now(), memberPage{group, cursor}
	maps.DeleteFunc(c.by, func(_ memberPage, old memberCount) bool { return now >= old.until })
	count, known := c.by[page]
	if !known {
		return memberCount{until: now + memberCountLasts}, false
	}
	delete(c.by, page)
	return count, true
}

// keep leaves a count for the page with a cursor.
func (c *memberCounts) keep(group wire.Topic, cursor string, count memberCount) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.by == nil {
		c.by = map[memberPage]memberCount{}
	}
	if len(c.by) < mostMemberCounts {
		c.by[memberPage{group, cursor}] = count
	}
}
