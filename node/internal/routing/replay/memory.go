package replay

import (
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/internal/base/fair"
	"imroute/node/internal/history/removed"
	"imroute/node/own"
)

const (
	maxAge    = time.Minute // of a message
	entryCost = 96          // bytes that a message takes in addition to its frame
)

// memory has each message once, however many lists name it. The numbers in lists take up to half of the limit. When
// messages fill the rest, the tenant with the most loses its oldest ones.
type memory struct {
	limit     int
	connected atomic.Int64 // lists of open sessions

	mu           sync.Mutex
	rings        map[string]*ring // by tenant
	messageBytes int
	listBytes    int
}

// ring has the messages of a tenant, the oldest first. Their numbers are consecutive, and may wrap around.
type ring struct {
	first        uint32 // the number of entries[0]
	entries      []entry
	messageBytes int
	listBytes    int
}

type entry struct {
	frame    []byte // in the binary form, without its length; nil: its author was deleted
	added    time.Duration
	deadline time.Time // see own.Cast
}

func (m *memory) ringOf(tenant string) *ring {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.rings[tenant] == nil {
		m.rings[tenant] = new(ring)
	}
	return m.rings[tenant]
}

// numbered is set in own.Cast.Number, because 0 is a valid number.
const numbered = 1 << 32

// number returns the number of a message. Only the first list that asks adds the message, and takes a lock.
func (m *memory) number(r *ring, c *own.Cast) uint32 {
	if n := c.Number.Load(); n != 0 {
		return uint32(n)
	}
	frame := c.Frame.Append(nil, 1)[wire.LengthBytes:]
	m.mu.Lock()
	defer m.mu.Unlock()
	if c.Number.CompareAndSwap(0, numbered|uint64(r.first+uint32(len(r.entries)))) {
		r.entries = append(r.entries, entry{frame, clock.Now(), c.Deadline})
		m.countLocked(r, len(frame)+entryCost)
		m.evictLocked()
	}
	return uint32(c.Number.Load())
}

func (m *memory) countLocked(r *ring, bytes int) {
	r.messageBytes += bytes
	m.messageBytes += bytes
}

func (m *memory) evictLocked() {
	for m.messageBytes+m.listBytes > m.limit {
		var largest *ring
		for _, r := range m.rings {
			if largest == nil || r.messageBytes > largest.messageBytes {
				largest = r
			}
		}
		// Several messages go at once, so that few pay for the search.
		for keep := largest.messageBytes - largest.messageBytes/64; largest.messageBytes >= keep; {
			m.dropOldestLocked(largest)
		}
	}
}

func (m *memory) dropOldestLocked(r *ring) {
	m.countLocked(r, -len(r.entries[0].frame)-entryCost)
	r.entries[0] = entry{}
	r.first++
	if r.entries = r.entries[1:]; len(r.entries) == 0 {
		r.entries = nil
	}
}

func (m *memory) get(r *ring, number uint32) (e entry, found bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if i := number - r.first; i < uint32(len(r.entries)) {
		return r.entries[i], true
	}
	return entry{}, false
}

// expire drops the messages that are too old, and returns the bytes that are still in use.
func (m *memory) expire(now time.Duration) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range m.rings {
		for len(r.entries) > 0 && now-r.entries[0].added > maxAge {
			m.dropOldestLocked(r)
		}
	}
	return m.messageBytes + m.listBytes
}

func (m *memory) withdraw(gone *removed.Set) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var f wire.Frame
	for tenant, r := range m.rings {
		for i := range r.entries {
			if e := &r.entries[i]; wire.DecodeFrame(e.frame, &f) == nil && gone.HasFrame(tenant, &f) {
				m.countLocked(r, -len(e.frame))
				e.frame = nil
			}
		}
	}
}

// resizeList reports whether a list may change its size by these bytes.
func (m *memory) resizeList(r *ring, bytes int) bool {
	limit := fair.Limit(m.limit / 3) // with its reserve, that is half
	m.mu.Lock()
	defer m.mu.Unlock()
	if bytes > 0 && !limit.Fits(m.listBytes, r.listBytes, bytes) {
		return false
	}
	r.listBytes += bytes
	m.listBytes += bytes
	m.evictLocked()
	return true
}

// connectedShare returns how many messages the list of an open session may have. In a busy group such a list is always
// full, mostly of messages that its client has. Equal shares keep the first sessions from taking everything, and leave
// memory for absent clients.
func (m *memory) connectedShare() int {
	return max(m.limit/4/numberBytes/int(max(m.connected.Load(), 1)), minMessages)
}
