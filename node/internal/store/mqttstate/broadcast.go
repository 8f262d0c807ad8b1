package mqttstate

import (
	"encoding/binary"
	"slices"
)

// A message costs two rows for each session that it reaches. If many of these are absent, a batch changes them
// only in memory, and writes one row from which Load can repeat that. A session gets its rows as soon as a
// batch touches it, and sweeps touch the others a few at a time.

const (
	// minBroadcast is the number of sessions from which their rows are deferred.
	minBroadcast = 256
	// writtenAtOnce is how many sessions a Sweep writes.
	writtenAtOnce = 512
	// Beyond maxDeferred entries for each session of the MQTT state, broadcasts come faster than sweeps. A batch then
	// writes one session for every catchUpShare entries that it defers, which bounds the memory.
	maxDeferred  = 32
	catchUpShare = 16
)

// broadcast is the row of an entry that the rows of some sessions still lack.
type broadcast struct {
	Tenant string `cbor:"1,keyasint,omitempty"`
	Entry  entry  `cbor:"2,keyasint"`
	// Sessions has their rising numbers, each as a varint of the distance from the one before.
	Sessions []byte `cbor:"3,keyasint"`

	number  uint64
	waiting int        // sessions whose rows lack the entry
	unswept numberList // has all of those
	latest  *deferral  // that the next session can probably share
}

// deferral is a list of the broadcasts that the rows of a session lack, the latest first. It never changes.
type deferral struct {
	of      *broadcast
	queued  bool // otherwise the queue was full
	earlier *deferral
}

// numberList reads broadcast.Sessions.
type numberList struct {
	rest []byte
	last uint64
}

func (n *numberList) next() (number uint64, found bool) {
	distance, size := binary.Uvarint(n.rest)
	if size <= 0 {
		return 0, false
	}
	n.rest, n.last = n.rest[size:], n.last+distance
	return n.last, true
}

func encodeNumbers(sorted []uint64) []byte {
	encoded, last := make([]byte, 0, len(sorted)), uint64(0)
	for _, number := range sorted {
		encoded, last = binary.AppendUvarint(encoded, number-last), number
	}
	return encoded
}

// broadcast is give for a whole cohort.
func (b *batch) broadcast(to *cohort, e entry) (queued int) {
	e.QoS, e.Retain, e.IDs = to.how.QoS, to.how.Retain, to.how.IDs
	c := &broadcast{Tenant: to.sessions[0].Tenant, Entry: e, Sessions: encodeNumbers(to.numbers), number: b.next()}
	c.unswept.rest = c.Sessions
	b.broadcasts = append(b.broadcasts, c)
	b.set(key(rowBroadcast, c.number), c)
	for _, s := range to.sessions {
		if b.deferEntry(s, c) {
			queued++
		}
	}
	c.latest = nil
	b.newlyDeferred += len(to.sessions)
	b.Dropped += int64(len(to.sessions) - queued)
	if !e.Kept {
		b.hold(c.Tenant, e.At, e.Size, queued)
	}
	return queued
}

// deferEntry does to a session's record what enqueue does.
func (l *State) deferEntry(s *session, c *broadcast) (queued bool) {
	if queued = s.hasCapacity(c.Entry.Size); queued {
		s.countEntry(&c.Entry)
	} else {
		s.countDrop()
		l.losing[s] = struct{}{}
	}
	if d := (deferral{of: c, queued: queued, earlier: s.deferred}); c.latest == nil || *c.latest != d {
		c.latest = new(d)
	}
	s.deferred, s.Broadcast = c.latest, c.number
	c.waiting++
	return queued
}

// loadBroadcast takes a row. All sessions are loaded by then.
func (l *State) loadBroadcast(number uint64, value []byte) error {
	c := &broadcast{number: number}
	if err := decode(value, c); err != nil {
		return err
	}
	c.unswept.rest = c.Sessions
	l.broadcasts = append(l.broadcasts, c)
	list := c.unswept
	for n, found := list.next(); found; n, found = list.next() {
		if s := l.numbered[n]; s != nil && s.Broadcast < number {
			l.deferEntry(s, c)
		}
	}
	c.latest = nil
	if len(list.rest) > 0 {
		return ErrDamaged
	}
	return nil
}

// deferredEntries returns the last entries of a queue, which its rows lack.
func (s *session) deferredEntries() (entries []entry) {
	for d := s.deferred; d != nil; d = d.earlier {
		if d.queued {
			entries = append(entries, d.of.Entry)
		}
	}
	slices.Reverse(entries)
	return entries
}

// takeDeferred is deferredEntries for a batch that writes them.
func (s *session) takeDeferred() []entry {
	entries := s.deferredEntries()
	for ; s.deferred != nil; s.deferred = s.deferred.earlier {
		s.deferred.of.waiting--
	}
	return entries
}

// lacks reports whether the rows of s lack a broadcast. s may be nil.
func (s *session) lacks(c *broadcast) bool {
	if s == nil {
		return false
	}
	d := s.deferred
	for d != nil && d.of != c {
		d = d.earlier
	}
	return d != nil
}

// sweepBroadcasts touches some sessions of the oldest broadcasts, and deletes the rows that none needs any more.
func (b *batch) sweepBroadcasts() {
	left := b.sessionsToWrite()
	for _, c := range b.broadcasts {
		for left > 0 && c.waiting > 0 {
			number, _ := c.unswept.next()
			if s := b.numbered[number]; s.lacks(c) {
				b.touch(s)
				left -= 1 + len(s.fresh)/chunkEntries
			}
		}
		if c.waiting == 0 {
			b.delete(key(rowBroadcast, c.number))
		}
	}
	b.broadcasts = slices.DeleteFunc(b.broadcasts, func(c *broadcast) bool { return c.waiting == 0 })
}

func (b *batch) sessionsToWrite() (n int) {
	if b.sweeps {
		n = writtenAtOnce
	}
	deferred := 0
	for _, c := range b.broadcasts {
		deferred += c.waiting
	}
	if deferred > maxDeferred*len(b.sessions) {
		n += b.newlyDeferred / catchUpShare
	}
	return n
}
