package gateway

import (
	"container/heap"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
)

// A bundle is one frame for many slots. Queues, credit and receipts stay with each slot, so a bundle can name only
// the slots that have its frame at the head of their queues.
//
// A slot whose next message is a wire.Shared therefore takes no turn in the round. It waits in that message's bundle,
// and the writer serves the oldest bundle first. If slot A has the messages 1 and 3, and slot B has 2 and 3, both
// have reached 3 when its turn comes. A slot that lags gets later copies until it has caught up with the others.
//
// Invariant: a slot with writer.writing waits in exactly one place, a round or a bundle. Its queue may change
// meanwhile, for example when a message expires, so its turn checks the head again.

// gatherTime is how long slots wait for each other if no cork marks the end of a fan-out.
const gatherTime = time.Millisecond

// bundler is the part of a carrier that forms bundles.
type bundler struct {
	// waking is held while a wakeList is worked through, so that the writer sees all of it or nothing.
	waking sync.Mutex

	// Guarded by the lock of carrier.own.
	byFrame map[*wire.Shared]*bundle
	byAge   bundleHeap
	replays []*slotReplay                 // that wait for further slots
	asleep  map[*ownership.Cork]*wakeList // the key nil: until gatherTime is over

	// Owned by the writer.
	frame  *wire.Shared // of the bundle that it is adding to the batch, or nil
	size   int          // of that frame, encoded
	takers []*slot      // that have taken it
	share  int          // bytes of bundles that may precede the next round
}

func newBundler() bundler {
	return bundler{byFrame: map[*wire.Shared]*bundle{}, asleep: map[*ownership.Cork]*wakeList{}}
}

type bundle struct {
	frame *wire.Shared
	slots []*slot
}

// bundleHeap has the oldest frame first.
type bundleHeap []*bundle

func (h bundleHeap) Len() int           { return len(h) }
func (h bundleHeap) Less(i, j int) bool { return h[i].frame.Serial() < h[j].frame.Serial() }
func (h bundleHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *bundleHeap) Push(b any)        { *h = append(*h, b.(*bundle)) }

func (h *bundleHeap) Pop() any {
	n := len(*h)
	last := (*h)[n-1]
	*h = slices.Delete(*h, n-1, n)
	return last
}

// joinLocked has a slot wait for the turn of a frame.
func (b *bundler) joinLocked(frame *wire.Shared, sl *slot) {
	waiting := b.byFrame[frame]
	if waiting == nil {
		waiting = &bundle{frame: frame}
		b.byFrame[frame] = waiting
		heap.Push(&b.byAge, waiting)
	}
	waiting.slots = append(waiting.slots, sl)
}

// nextBundle removes the oldest bundle, or as much of it as fits a frame.
func (c *carrier) nextBundle() (next bundle, ok bool) {
	b := &c.bundler
	b.waking.Lock()
	defer b.waking.Unlock()
	c.own.mu.Lock()
	defer c.own.mu.Unlock()
	if len(b.byAge) == 0 {
		return bundle{}, false
	}
	oldest := b.byAge[0]
	n := min(len(oldest.slots), wire.MaxBundle)
	next = bundle{oldest.frame, oldest.slots[:n]}
	if oldest.slots = oldest.slots[n:]; len(oldest.slots) == 0 {
		heap.Pop(&b.byAge)
		delete(b.byFrame, oldest.frame)
	}
	return next, true
}

// addBundles follows a round. Bundles get as many bytes as the round has taken, and at least batchBytes,
// so that neither starves the other.
func (c *carrier) addBundles(to *batch) {
	b := &c.bundler
	for limit := len(to.buf) + batchBytes; len(to.buf) < limit; {
		next, ok := c.nextBundle()
		if !ok {
			b.share = 0
			return
		}
		before := len(to.buf)
		c.addBundle(next, to)
		b.share = max(0, b.share-(len(to.buf)-before))
	}
}

func (c *carrier) addBundle(next bundle, to *batch) {
	b := &c.bundler
	buffer := wire.GetBuffer(c.codec.Size(next.frame.Frame()))
	defer buffer.Release()
	encoded, _ := c.codec.Append(buffer.B[:0], next.frame.Frame()) // fails only for a frame that Validate refuses
	b.frame, b.size = next.frame, len(encoded)
	for _, sl := range next.slots {
		sl.addTo(to) // its answers come first
	}
	if len(b.takers) > 0 {
		numbers := make([]uint32, len(b.takers))
		for i, sl := range b.takers {
			numbers[i] = sl.number
			sl.placeLast(to)
		}
		to.buf = c.codec.AppendBundle(to.buf, numbers, encoded)
		to.add(item{end: len(to.buf)})
	}
	clear(b.takers)
	b.frame, b.takers = nil, b.takers[:0]
}

// bundledHeadLocked returns the slot's next message if that is to be written in a bundle.
func (sl *slot) bundledHeadLocked() *wire.Shared {
	if !sl.bundles || sl.s.writer.dlv.empty() {
		return nil
	}
	return sl.s.writer.dlv.chunks[0].firstShared()
}

// nextChunkLocked takes the next chunk of messages. One that belongs in a bundle is taken alone, and only in its turn.
func (sl *slot) nextChunkLocked() *chunk {
	s := sl.s
	frame := sl.bundledHeadLocked()
	switch {
	case frame != nil && frame != sl.c.bundler.frame:
		return nil
	case frame == nil || len(s.writer.dlv.chunks[0].items) == 1:
		return s.writer.dlv.take()
	}
	rest, first := s.writer.dlv.chunks[0], spare.Get().(*chunk)
	first.add(rest.items[0])
	first.lazy = rest.items[0].size
	rest.items[0] = item{}
	rest.items, rest.lazy = rest.items[1:], rest.lazy-first.lazy
	return first
}

// wakeList has slots that are to be woken together.
type wakeList struct {
	c     *carrier
	cork  *ownership.Cork
	slots []*slot
}

func (sl *slot) wakeTogetherLocked(cork *ownership.Cork) {
	s := sl.s
	if !sl.bundles {
		s.writer.wakeOrHoldLocked(cork)
		return
	}
	if s.writer.writing || sl.asleep != nil && sl.asleep.cork == cork {
		return
	}
	c := sl.c
	c.own.mu.Lock()
	defer c.own.mu.Unlock()
	list := c.bundler.asleep[cork]
	if list == nil {
		list = &wakeList{c: c, cork: cork}
		c.bundler.asleep[cork] = list
		if cork != nil {
			cork.Add(list)
		} else {
			time.AfterFunc(gatherTime, list.Uncork)
		}
	}
	list.slots, sl.asleep = append(list.slots, sl), list
}

func (l *wakeList) Uncork() {
	c := l.c
	c.bundler.waking.Lock()
	defer c.bundler.waking.Unlock()
	c.own.mu.Lock()
	delete(c.bundler.asleep, l.cork)
	c.own.mu.Unlock()
	for _, sl := range l.slots {
		sl.s.mu.Lock()
		sl.asleep = nil
		sl.wakeLocked()
		sl.s.mu.Unlock()
	}
}

// takeBundle is carrier.take for a frame with to_slots. Slots that have ended are skipped, because the frame may
// have crossed their kicks.
func (c *carrier) takeBundle(f *wire.Frame) {
	if f.Type != wire.TypeAck && f.Type != wire.TypeCredit {
		c.refuse(f, wire.Errorf(wire.BadRequest, "%s: only ack and credit take to_slots", f.Type))
		return
	}
	if err := f.Validate(true); err != nil {
		c.refuse(f, wire.Errorf(wire.BadRequest, "%v", err))
		return
	}
	numbers := f.ToSlots
	each := wire.Frame{Type: f.Type, Instance: f.Instance, ID: f.ID, Code: f.Code, Credit: f.Credit}
	for _, number := range numbers {
		c.own.mu.Lock()
		sl := c.slots[number]
		ended := sl.endedLocked()
		c.own.mu.Unlock()
		if !ended {
			*f = each // a slot may read further frames into f
			sl.take(f, nil)
		}
	}
}
