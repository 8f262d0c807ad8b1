package replay

import (
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ownership"
)

const (
	maxMessages = 4096 // in a list; a power of two
	minMessages = 16   // that a list can hold without asking for memory
	numberBytes = 4
)

// List has the numbers of a session's live messages to many, and of its stored messages. With resume, it has those since
// the last ticket, in the order in which the session writes them, so the client's counts are indexes. Otherwise it has
// those that the session could not write. With sync, its stored changes are all those of the groups that sync does not
// cover, which the client's position sorts out.
//
// Nearly every session has a List, so the parts that an idle one does not need are allocated later.
type List struct {
	client    *Client
	ring      *ring
	absence   *absence      // guarded by Service.mu; nil while the session is open
	settled   atomic.Bool   // see Expected
	fetchedBy atomic.Uint64 // the epoch of the session that has fetched it last; 0: none

	absent bool // guarded by mu, like the fields after it
	ended  bool

	mu      sync.Mutex
	serial  uint64        // of the ticket; 0: there is no valid one
	since   time.Duration // that ticket
	dropped uint64        // live messages before those in numbers
	numbers []uint32      // a circular buffer whose length is 0 or a power of two
	head    int
	count   int
	stored  *storedState // see storedLocked

	// Both are nil unless the id is handed over.
	position  Position
	unwritten map[uint64]uint64 // the first such message of each sender
}

// Add appends a message. A full list drops its oldest one.
func (l *List) Add(c *ownership.Multicast) {
	f := c.Content()
	number := l.client.sv.memory.number(l.ring, c)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended {
		return
	}
	if f.At != 0 {
		stored := l.storedLocked()
		stored.last = max(stored.last, f.At)
	}
	switch larger := max(2*l.count, minMessages); {
	case l.count < len(l.numbers):
	case larger > l.limitLocked():
		l.dropOldestLocked(1)
	case !l.resizeLocked(larger):
		l.dropOldestLocked(l.count / minMessages) // several, so that the list does not ask for memory each time
	}
	*l.atLocked(l.count) = number
	l.count++
}

// Queued follows when the session has queued a message. It reports whether the client counts that, so that it must not expire.
func (l *List) Queued(c *ownership.Multicast) (counted bool) {
	if counted = l.client.Resumes(); counted {
		l.Add(c)
	}
	return counted
}

// Unwritten follows when the session has failed to write a message that it had queued.
func (l *List) Unwritten(c *ownership.Multicast) {
	if l.client.handsOver {
		l.noteUnwritten(IDOf(c))
	}
	if !l.client.Resumes() {
		l.Add(c)
	} else if number := c.Number.Load(); isStored(uint32(number)) {
		l.limitRead(l.client.sv.memory.addedBy(l.ring, uint32(number)))
	}
}

// Expected reports whether the client may still fetch the list, so that senders must count it as missed. Once the next
// session has the list, that session or its own list is counted instead.
func (l *List) Expected() bool { return !l.settled.Load() }

// FetcherHoldsID reports whether the session that has fetched the list's messages still has the id. All later messages
// reach that session, so it is the one that counts the client. If it ends without a confirmation, the list counts again.
func (l *List) FetcherHoldsID() bool {
	by := wire.Epoch(l.fetchedBy.Load())
	if by == 0 {
		return false
	}
	route, held := l.client.sv.cfg.Table.Lookup(l.client.member.Client())
	return held && route.Epoch <= by // the table here may lag
}

// Has reports whether the list has a message. It is for rare cases, because it searches.
func (l *List) Has(c *ownership.Multicast) bool {
	number := l.client.sv.memory.number(l.ring, c)
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := l.count - 1; i >= 0; i-- {
		if *l.atLocked(i) == number {
			return true
		}
	}
	return false
}

// NewTicket empties the list, and returns its new name for the client.
func (l *List) NewTicket() string {
	sv := l.client.sv
	l.mu.Lock()
	defer l.mu.Unlock()
	l.serial, l.dropped, l.count = sv.serial.Add(1), 0, 0
	l.since, l.stored = clock.Now(), nil
	return ticket{source{sv.cfg.Self, sv.cfg.Incarnation}, l.serial}.String()
}

// Void makes the ticket worthless, because the session has dropped a message. It reports whether the ticket was valid.
func (l *List) Void() (was bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	was, l.serial = l.serial != 0, 0
	return was
}

func (l *List) atLocked(i int) *uint32 { return &l.numbers[(l.head+i)&(len(l.numbers)-1)] }

func (l *List) limitLocked() int {
	if l.absent {
		return maxMessages
	}
	return l.client.sv.memory.connectedShare()
}

func (l *List) dropOldestLocked(n int) {
	for i := range n {
		if number := *l.atLocked(i); isStored(number) {
			l.stored.dropped, l.stored.droppedAt = l.stored.dropped.next(number, l.dropped), 0
		} else {
			l.dropped++
		}
	}
	l.head = (l.head + n) & (len(l.numbers) - 1)
	l.count -= n
}

func (l *List) resizeLocked(size int) bool {
	growth := max(size, minMessages) - max(len(l.numbers), minMessages)
	if growth != 0 && !l.client.sv.memory.resizeList(l.ring, growth*numberBytes) {
		return false
	}
	numbers := make([]uint32, size)
	for i := range l.count {
		numbers[i] = *l.atLocked(i)
	}
	l.numbers, l.head = numbers, 0
	return true
}

// trim drops the numbers of messages that are gone or too old, and gives memory back. It precedes memory.expire, so that
// the list still learns the position of what it has dropped.
func (l *List) trim(now time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.count > 0 {
		if e, found := l.client.sv.memory.get(l.ring, *l.atLocked(0)); found && now-e.added <= maxAge {
			break
		}
		l.dropOldestLocked(1)
	}
	size := len(l.numbers)
	for size > minMessages && (size > l.limitLocked() || l.count <= size/4) {
		size /= 2
	}
	if size < len(l.numbers) {
		l.dropOldestLocked(max(l.count-size, 0))
		l.resizeLocked(size)
	}
	if l.stored != nil {
		l.stored.droppedAt = l.droppedAtLocked()
	}
}

// after returns the numbers of the messages that the client lacks. complete is false if some were dropped.
func (l *List) after(k listKey) (numbers []uint32, complete bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if k.NextAt != 0 {
		k.NextAt = max(k.NextAt, l.position[StoredSender]+1)
	}
	live, place := l.dropped, l.storedLocked().dropped
	complete = k.Received >= live && !l.lacksDroppedLocked(k)
	for i := range l.count {
		number := *l.atLocked(i)
		if isStored(number) {
			switch place = place.next(number, live); {
			case !l.mayLackLocked(k, place):
			case k.Stored == needsMessages && k.NextStored == 0 && l.stored.queued >= place.nth+maxRepeats: // the client may have it, and not know
				complete = false
			default:
				numbers = append(numbers, number)
			}
		} else if live++; live > k.Received {
			numbers = append(numbers, number)
		}
	}
	if l.ended || k.Received > live {
		return nil, false
	}
	return numbers, complete
}

// matches reports whether a request is for this list. The caller has compared the id.
func (l *List) matches(k listKey) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return k.Instance == l.client.instance() && k.Serial == l.serial && l.client.Resumes() == (k.Serial != 0)
}

func (l *List) free() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.settled.Store(true)
	if l.ended {
		return
	}
	l.ended, l.count = true, 0
	l.resizeLocked(0)
	l.client.sv.memory.closeRing(l.ring)
}
