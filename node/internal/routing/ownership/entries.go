package ownership

import (
	"slices"
	"sync"

	"imroute/mesh/wire"
)

// Entry is what one incarnation of this node knows about the holders of one id. Several logins of an id may overlap,
// and another node may revoke an epoch before this node has learned of it. So an Entry records the open holder, the
// holders that wait for their epoch, and the epochs that were given up to another node.
//
// An Entry only decides: its caller closes holders and proposes commands. It has no lock, clock or network, so that the
// model check can run it. The zero value is an empty entry.
type Entry[S comparable] struct {
	Open    S          // gets the deliveries; zero: none
	Epoch   wire.Epoch // of Open
	Pending []S        // registering; their epochs are not known yet
	Closing []S        // given up, and perhaps not fenced yet: their successors wait for them
	Revoked wire.Epoch // the highest epoch that a Revoke closed among Closing

	// Refused is the highest epoch that a Revoke gave up. It is kept after the holders end, because
	// a late answer may still bring such an epoch. This is impossible once batch RefusedSeq, which
	// was in flight at the Revoke, is answered.
	Refused    wire.Epoch
	RefusedSeq uint64

	Highest wire.Epoch // the highest epoch that was ever opened
}

// Begin notes a holder whose registration is about to be proposed.
func (c *Entry[S]) Begin(s S) { c.Pending = append(c.Pending, s) }

// Learn takes the epoch that the state machine gave to s. The caller must close the holders in
// closing. If open is true, s now owns the id here and is opened once they are fenced. Otherwise s
// must be closed and its epoch unregistered. No holder is open in the meantime.
func (c *Entry[S]) Learn(s S, epoch wire.Epoch) (open bool, closing []S) {
	var none S
	waited := c.dropPending(s)
	// s replaced Open in the table, even if s has ended since
	if c.Open != none && c.Epoch < epoch {
		c.giveUp()
	}
	closing = slices.Clone(c.Closing)
	if !waited || epoch <= c.Refused || epoch < c.Highest {
		return false, closing
	}
	c.Open, c.Epoch, c.Highest = s, epoch, epoch
	return true, closing
}

// Revoke refuses every epoch up to this one for the rest of the incarnation. It returns the holder
// to close, if the open one has such an epoch. inflight is the batch whose answer may still bring a
// refused epoch. 0: none.
func (c *Entry[S]) Revoke(epoch wire.Epoch, inflight uint64) (s S, was bool) {
	var none S
	if inflight != 0 {
		c.Refused = max(c.Refused, epoch)
		c.RefusedSeq = max(c.RefusedSeq, inflight)
	}
	if c.Open == none || c.Epoch > epoch {
		return none, false
	}
	s, c.Revoked = c.Open, c.Epoch
	c.giveUp()
	return s, true
}

// Ended removes a fenced holder, and returns the epoch to unregister. 0: none. A holder that a
// Revoke closed counts as open. Its epoch is unregistered once all of Closing are fenced, because
// the node that sent the Revoke may have stopped waiting.
func (c *Entry[S]) Ended(s S) (epoch wire.Epoch) {
	var none S
	if c.Open == s {
		epoch = c.Epoch
		c.Open, c.Epoch = none, 0
		return epoch
	}
	c.dropPending(s)
	c.Closing = slices.DeleteFunc(c.Closing, func(x S) bool { return x == s })
	if len(c.Closing) == 0 {
		epoch, c.Closing, c.Revoked = c.Revoked, nil, 0
	}
	return epoch
}

// Answered drops refusals that no answer can concern any more: every batch up to seq was answered.
func (c *Entry[S]) Answered(seq uint64) {
	if c.RefusedSeq <= seq {
		c.Refused, c.RefusedSeq = 0, 0
	}
}

func (c *Entry[S]) giveUp() {
	var none S
	c.Closing = append(c.Closing, c.Open)
	c.Open, c.Epoch = none, 0
}

func (c *Entry[S]) dropPending(s S) bool {
	i := slices.Index(c.Pending, s)
	if i < 0 {
		return false
	}
	if c.Pending = slices.Delete(c.Pending, i, i+1); len(c.Pending) == 0 {
		c.Pending = nil
	}
	return true
}

// Empty tells whether the entry holds no knowledge and may be deleted.
func (c *Entry[S]) Empty() bool {
	var none S
	return c.Open == none && len(c.Pending) == 0 && len(c.Closing) == 0 && c.Refused == 0
}

// entries holds the entries of all ids. It is safe for concurrent use.
type entries struct{ shards [entryShards]entryShard }

const entryShards = 64

type entryShard struct {
	mu sync.Mutex
	by map[wire.ClientID]*Entry[Holder]
	_  [40]byte // fills a cache line: deliveries to different ids do not slow each other down
}

func newEntries() *entries {
	c := &entries{}
	for i := range c.shards {
		c.shards[i].by = map[wire.ClientID]*Entry[Holder]{}
	}
	return c
}

func (c *entries) shard(id wire.ClientID) *entryShard { return &c.shards[id.HashID()%entryShards] }

// change runs f on the entry of an id, under its lock.
func (c *entries) change(id wire.ClientID, f func(*Entry[Holder])) {
	sh := c.shard(id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	seat, known := sh.by[id]
	if !known {
		seat = &Entry[Holder]{}
	}
	f(seat)
	switch empty := seat.Empty(); {
	case known && empty:
		delete(sh.by, id)
	case !known && !empty:
		sh.by[id] = seat
	}
}

// open returns the holder that gets the deliveries, and its epoch.
func (c *entries) open(id wire.ClientID) (h Holder, epoch wire.Epoch) {
	sh := c.shard(id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if seat := sh.by[id]; seat != nil {
		return seat.Open, seat.Epoch
	}
	return nil, 0
}

// holders returns the holder that gets the deliveries, and those that were given up and may not be fenced yet.
func (c *entries) holders(id wire.ClientID) (open Holder, closing []Holder) {
	sh := c.shard(id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if seat := sh.by[id]; seat != nil {
		return seat.Open, slices.Clone(seat.Closing)
	}
	return nil, nil
}

// closing returns the holders that were given up and may not be fenced yet.
func (c *entries) closing(id wire.ClientID) []Holder {
	_, closing := c.holders(id)
	return closing
}
