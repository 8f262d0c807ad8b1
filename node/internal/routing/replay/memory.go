package replay

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/quota"
	"imroute/node/internal/base/work"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/purge"
)

const (
	maxAge    = time.Minute // of a message
	entryCost = 128         // bytes that a message takes in addition to its frame
)

// memory has each message once, however many lists name it, and however often it is fetched.
//
// Invariant: the messages, the numbers in lists and the messages that sessions are replaying (see pin.go) together stay
// within the limit. The numbers take up to half of it. When the rest is full, the tenant with the most loses its oldest
// messages.
type memory struct {
	limit int
	used  chan struct{} // capacity 1: the sweeper has work
	share atomic.Int64  // see connectedShare; 0: no session has had a list

	mu    sync.Mutex
	rings map[string]*ring // by tenant; only those with a list, a message or a pin
	// issued rises with each message, and is the first number of a new ring. So a number from a tenant's former ring
	// names no message of the present one.
	issued uint32
	usage  // of all rings
}

// usage counts bytes. Only messageBytes can be evicted.
type usage struct{ messageBytes, listBytes, pinnedBytes int }

func (u *usage) total() int { return u.messageBytes + u.listBytes + u.pinnedBytes }

// ring has the messages of a tenant, the oldest first. Their numbers rise in steps of numberStep, and may wrap
// around. The low bits of a number tell the kind of its message, so that a list knows that even after the eviction.
type ring struct {
	tenant    string
	lists     int           // see openRing
	first     uint32        // the number of entries[0], without its low bits
	evicted   time.Duration // when the last evicted message was added
	evictedAt uint64        // the highest position of an evicted change
	entries   []entry
	numbers   map[uint64]uint32 // by the hash of the frame, because a sender may use one id for different messages
	usage
}

const (
	storedBit  = 1
	directBit  = 2 // a stored message to a user; live ones to a user are in no list, because their senders repeat them
	numberStep = 4
)

func isStored(number uint32) bool { return number&storedBit != 0 }
func isDirect(number uint32) bool { return number&directBit != 0 }

// entry has its message either as frame or as pinned. Both are nil once the message is withdrawn.
type entry struct {
	frame    []byte // see encode
	pinned   *pinned
	seq      uint64
	at       uint64 // the position of a stored change; 0: a live message
	hash     uint64
	added    time.Duration
	deadline time.Time // see ownership.Multicast
}

// encode returns the binary form without its length. That is the same at each node, and asks for no ack, because the
// sender has its result.
func encode(f wire.Frame) []byte {
	if f.Type == wire.TypeDeliver {
		f.Ack, f.Epoch = wire.AckNone, 1
	}
	return wire.AppendFrame(make([]byte, 0, wire.FrameSize(&f)), &f)[wire.LengthBytes:]
}

// encoded returns the frame, or nil.
func (e *entry) encoded() []byte {
	if e.pinned != nil {
		return encode(*e.pinned.multicast.Content())
	}
	return e.frame
}

func (e *entry) size() int {
	if e.pinned != nil {
		return e.pinned.bytes - pinnedCost
	}
	return len(e.frame)
}

// atLocked returns nil if the message has been evicted.
func (r *ring) atLocked(number uint32) *entry {
	if i := (number - r.first) / numberStep; i < uint32(len(r.entries)) {
		return &r.entries[i]
	}
	return nil
}

// openRing returns the ring for a new list, which must call closeRing once.
func (m *memory) openRing(tenant string) *ring {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.ringOfLocked(tenant)
	r.lists++
	return r
}

func (m *memory) closeRing(r *ring) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r.lists--
	m.forgetIfUnusedLocked(r)
}

// findRing returns a tenant's ring for reading, or an empty one.
func (m *memory) findRing(tenant string) *ring {
	m.mu.Lock()
	defer m.mu.Unlock()
	return cmp.Or(m.rings[tenant], &ring{})
}

func (m *memory) ringOfLocked(tenant string) *ring {
	r := m.rings[tenant]
	if r == nil {
		r = &ring{tenant: strings.Clone(tenant), first: m.issued}
		m.rings[r.tenant] = r
	}
	return r
}

func (m *memory) forgetIfUnusedLocked(r *ring) {
	if r.lists == 0 && len(r.entries) == 0 && r.pinnedBytes == 0 {
		delete(m.rings, r.tenant)
	}
}

// numbered is set in ownership.Multicast.Number, because 0 is a valid number.
const numbered = 1 << 32

// number returns the number of a message. Only the first list that asks takes a lock.
func (m *memory) number(r *ring, c *ownership.Multicast) uint32 {
	if c.Number.Load() == 0 {
		c.Number.Store(numbered | uint64(m.add(r.tenant, c.Content(), c.Deadline)))
	}
	return uint32(c.Number.Load())
}

var frameSeed = maphash.MakeSeed()

// add returns the number of a message, which is new unless the tenant's ring has an equal one. It looks the ring up,
// because that of a list which has just ended may be forgotten.
func (m *memory) add(tenant string, f *wire.Frame, deadline time.Time) uint32 {
	frame := encode(*f)
	hash := maphash.Bytes(frameSeed, frame)
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.ringOfLocked(tenant)
	if number, known := r.numbers[hash]; known {
		if e := r.atLocked(number); bytes.Equal(e.encoded(), frame) {
			e.deadline = deadline // a repeat may have more time
			return number
		}
	}
	number := r.first + numberStep*uint32(len(r.entries))
	if f.At != 0 {
		number |= storedBit
	}
	if f.At != 0 && f.Kind != wire.ToGroup {
		number |= directBit
	}
	if r.numbers == nil {
		r.numbers = map[uint64]uint32{}
		work.Wake(m.used)
	}
	r.entries = append(r.entries, entry{frame: frame, seq: f.Seq, at: f.At, hash: hash, added: clock.Now(), deadline: deadline})
	r.numbers[hash] = number
	m.issued += numberStep
	m.countLocked(r, len(frame)+entryCost)
	m.evictLocked()
	return number
}

func (m *memory) countLocked(r *ring, bytes int) {
	r.messageBytes += bytes
	m.messageBytes += bytes
}

// setFrameLocked replaces the message of an entry. Sessions that have pinned the former one keep that.
func (m *memory) setFrameLocked(r *ring, e *entry, frame []byte) {
	m.countLocked(r, len(frame)-len(e.frame))
	e.frame, e.pinned = frame, nil
}

func (m *memory) evictLocked() {
	for m.total() > m.limit && m.messageBytes > 0 {
		var largest *ring
		for _, r := range m.rings {
			if r.messageBytes > 0 && (largest == nil || r.messageBytes+r.pinnedBytes > largest.messageBytes+largest.pinnedBytes) {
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
	e := &r.entries[0]
	m.countLocked(r, -len(e.frame)-entryCost)
	if r.atLocked(r.numbers[e.hash]) == e {
		delete(r.numbers, e.hash)
	}
	r.first, r.evicted, r.evictedAt = r.first+numberStep, e.added, max(r.evictedAt, e.at)
	*e = entry{}
	if r.entries = r.entries[1:]; len(r.entries) == 0 {
		r.entries, r.numbers = nil, nil
		m.forgetIfUnusedLocked(r)
	}
}

func (m *memory) get(r *ring, number uint32) (e entry, found bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e := r.atLocked(number); e != nil {
		return *e, true
	}
	return entry{}, false
}

// addedBy returns a time at which a message had been added, even if it is evicted.
func (m *memory) addedBy(r *ring, number uint32) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e := r.atLocked(number); e != nil {
		return e.added
	}
	return r.evicted
}

// positionOf returns the position of a stored change. For one that is evicted, it returns an upper bound.
func (m *memory) positionOf(r *ring, number uint32) uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e := r.atLocked(number); e != nil {
		return e.at
	}
	return r.evictedAt
}

// firstSince returns the number from which on messages were added at a time or later. It is unknown if one of those is evicted.
func (m *memory) firstSince(r *ring, since time.Duration) (number uint32, known bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := sort.Search(len(r.entries), func(i int) bool { return r.entries[i].added >= since })
	return r.first + numberStep*uint32(i), r.evicted < since
}

// expire drops the messages that are too old.
func (m *memory) expire(now time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range m.rings {
		for len(r.entries) > 0 && now-r.entries[0].added > maxAge {
			m.dropOldestLocked(r)
		}
	}
}

func (m *memory) bytes() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.total()
}

// withdraw forgets the messages that are gone, and gives edited ones their new text.
func (m *memory) withdraw(gone *purge.Set) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var decoded wire.Frame
	for tenant, r := range m.rings {
		if !gone.HasTenant(tenant) {
			continue
		}
		for i := range r.entries {
			e, f := &r.entries[i], &decoded
			switch {
			case !gone.MayHave(tenant, e.seq):
				continue
			case e.pinned != nil:
				f = e.pinned.multicast.Content()
			case wire.DecodeFrame(e.frame, f) != nil:
				continue
			}
			if rest := gone.Remainder(tenant, f); rest == nil {
				m.setFrameLocked(r, e, nil)
			} else if rest != f {
				m.setFrameLocked(r, e, encode(*rest))
			}
		}
	}
	m.evictLocked()
}

// resizeList reports whether a list may change its size by these bytes.
func (m *memory) resizeList(r *ring, bytes int) bool {
	limit := quota.Limit(m.limit / 3) // with its reserve, that is half
	m.mu.Lock()
	defer m.mu.Unlock()
	if bytes > 0 && !(limit.Fits(m.listBytes, r.listBytes, bytes) && m.canMakeRoomLocked(bytes)) {
		return false
	}
	r.listBytes += bytes
	m.listBytes += bytes
	m.evictLocked()
	return true
}

func (m *memory) canMakeRoomLocked(bytes int) bool { return m.listBytes+m.pinnedBytes+bytes <= m.limit }

// connectedShare returns how many messages the list of an open session may have. In a busy group such a list is always
// full, mostly of messages that its client has. Equal shares keep the first sessions from taking everything, and leave
// memory for absent clients.
func (m *memory) connectedShare() int {
	return int(cmp.Or(m.share.Load(), maxMessages))
}

// setConnected takes the number of lists of open sessions.
func (m *memory) setConnected(lists int) {
	m.share.Store(int64(min(max(m.limit/4/numberBytes/max(lists, 1), minMessages), maxMessages)))
}
