package writerconn

import (
	"context"
	"slices"
	"sort"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/node/internal/store"
)

// fanout reads each change of the store once, and gives it to the connections that need it. The writer has
// one for each term. DESIGN.md says why no session misses a change.
type fanout struct {
	feed  Feed
	term  uint64
	began store.At      // nothing is known of the changes up to here
	turn  chan struct{} // held by the goroutine in route; capacity 1

	mu      sync.Mutex // also guards all outlets
	at      store.At   // the last change that was routed
	outlets []*outlet
	recent  []store.At // the last change of each interest, or of one that shares its place
	marks   []mark     // the latest ones, the oldest first
}

// mark says that the changes up to at were stored at a time.
type mark struct {
	at   store.At
	when time.Duration
}

// Limits of a fanout. Beyond each of them, it reads changes from the store again.
const (
	recentPlaces = 1 << 16
	maxMarks     = 1024
	outletBytes  = 2 << 20
)

// outlet is the fanout's part of a connection.
type outlet struct {
	f    *fanout
	news chan struct{} // of the connection

	interests map[Interest]struct{}
	selective bool     // the node needs only its interests
	ready     []routed // has all that the node needs after sent, up to upto
	bytes     int      // of ready
	upto      store.At // if it is below f.at, next reads the store
	sent      store.At // the position at which the node's stream continues
	confirmed uint64   // wants since the last delivery
}

// routed is a change, and the position before it.
type routed struct {
	after store.At
	store.Change
}

func (r *routed) cost() int { return 256 + len(r.Payload) + len(r.Data) + wire.RefBytes(r.Refs) }

// delivery is what a connection writes next.
type delivery struct {
	from, upto store.At
	confirmed  uint64
	changes    []routed
	selective  bool
	more       bool // the next delivery need not wait
}

func newFanout(feed Feed, term uint64) *fanout {
	last := feed.Last()
	return &fanout{
		feed: feed, term: term, began: last, turn: make(chan struct{}, 1),
		at: last, recent: make([]store.At, recentPlaces), marks: []mark{{last, clock.Now()}},
	}
}

// serves reports whether connections of a term can use f. They cannot if the database was set back.
func (f *fanout) serves(term uint64) bool {
	f.mu.Lock()
	at := f.at
	f.mu.Unlock()
	return f.term == term && at <= f.feed.Last()
}

// open adds a connection whose node has the changes up to at. At first it gets all later ones.
func (f *fanout) open(at store.At, news chan struct{}) *outlet {
	o := &outlet{f: f, news: news, interests: map[Interest]struct{}{}, upto: at, sent: at}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.outlets = append(f.outlets, o)
	return o
}

func (o *outlet) close() {
	o.f.mu.Lock()
	defer o.f.mu.Unlock()
	o.f.outlets = slices.DeleteFunc(o.f.outlets, func(x *outlet) bool { return x == o })
}

// route gives the outlets the changes that were stored before the call. It returns true if some are
// left. Lines take turns at it, so a connection that is stuck delays no other.
func (f *fanout) route(ctx context.Context, by *outlet) (more bool, err error) {
	last := f.feed.Last()
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-ctx.Done():
		return false, context.Cause(ctx)
	}
	// Only the goroutine with the turn changes at.
	for n := 0; n < routeAtOnce && f.at < last; n += store.MaxFeed {
		changes, err := f.feed.Feed(ctx, f.at)
		if err != nil || len(changes) == 0 {
			return false, err
		}
		f.distribute(changes, by)
	}
	return f.at < last, nil
}

// routeAtOnce is more changes than the batches in progress have. A restore brings far more, and the
// connections must not fall silent meanwhile.
const routeAtOnce = 4096

func (f *fanout) distribute(changes []store.Change, by *outlet) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var buf [2]Interest
	for i := range changes {
		c := &changes[i]
		to := audienceOf(c, buf[:0])
		for _, one := range to.interests {
			f.recent[one%recentPlaces] = c.At
		}
		for _, o := range f.outlets {
			if o.upto == f.at && o.bytes < outletBytes {
				o.offerLocked(c, to)
			}
		}
		f.at = c.At
	}
	if len(f.marks) == maxMarks {
		f.marks = slices.Delete(f.marks, 0, maxMarks/2)
	}
	f.marks = append(f.marks, mark{f.at, clock.Now()})
	for _, o := range f.outlets {
		if o != by && len(o.ready) > 0 {
			work.Wake(o.news)
		}
	}
}

// offerLocked takes the change that follows upto. Every node must learn of a gap in the numbers,
// so that its sessions read the store again.
func (o *outlet) offerLocked(c *store.Change, to audience) {
	if !o.selective || to.all || c.At != o.upto+1 || store.IsGap(c) || o.hasAnyLocked(to.interests) {
		o.ready = append(o.ready, routed{o.upto, *c})
		o.bytes += o.ready[len(o.ready)-1].cost()
	}
	o.upto = c.At
}

func (o *outlet) hasAnyLocked(interests []Interest) bool {
	for _, i := range interests {
		if _, has := o.interests[i]; has {
			return true
		}
	}
	return false
}

// storedAtLocked returns a position up to which all changes were stored at a time.
func (f *fanout) storedAtLocked(when time.Duration) store.At {
	n := sort.Search(len(f.marks), func(i int) bool { return f.marks[i].when >= when })
	if n == 0 {
		return 0
	}
	return f.marks[n-1].at
}

// want adds an interest. If one of its changes may have been left out since the node began to need
// it, the outlet goes back to that point.
func (o *outlet) want(w want) {
	f := o.f
	f.mu.Lock()
	defer f.mu.Unlock()
	o.interests[w.interest] = struct{}{}
	o.confirmed++
	from := max(w.since, f.storedAtLocked(w.when))
	missed := o.selective && from < min(o.upto, max(f.began, f.recent[w.interest%recentPlaces]))
	if missed {
		for n := len(o.ready); n > 0 && o.ready[n-1].At > from; n-- {
			o.bytes -= o.ready[n-1].cost()
			o.ready = slices.Delete(o.ready, n-1, n)
		}
		o.upto, o.sent = from, min(o.sent, from)
	}
	if missed || o.sent > w.since { // otherwise the node holds nothing back, so the confirmation can wait
		work.Wake(o.news)
	}
}

func (o *outlet) unwant(i Interest) {
	o.f.mu.Lock()
	defer o.f.mu.Unlock()
	delete(o.interests, i)
}

// selectOnly makes the outlet leave out the changes that the node has no interest in.
func (o *outlet) selectOnly() {
	o.f.mu.Lock()
	defer o.f.mu.Unlock()
	o.selective = true
	work.Wake(o.news) // the node needs the writer's time
}

// next returns what the connection must write now, perhaps nothing. Only one goroutine may call it.
func (o *outlet) next(ctx context.Context) (delivery, error) {
	f := o.f
	unrouted, err := f.route(ctx, o)
	if err != nil {
		return delivery{}, err
	}
	moved, err := o.catchUp(ctx)
	if err != nil {
		return delivery{}, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	d := delivery{
		from: o.sent, upto: o.upto, confirmed: o.confirmed, changes: o.ready,
		selective: o.selective, more: unrouted || moved && o.upto < f.at,
	}
	o.sent, o.confirmed, o.ready, o.bytes = o.upto, 0, nil, 0
	return d, nil
}

// catchUp reads some changes for an outlet that is new, was full, or has gone back. It returns false
// if the store lacks them.
func (o *outlet) catchUp(ctx context.Context) (moved bool, err error) {
	f := o.f
	f.mu.Lock()
	from, behind := o.upto, o.upto < f.at
	f.mu.Unlock()
	if !behind {
		return true, nil
	}
	changes, err := f.feed.Feed(ctx, from)
	if err != nil || len(changes) == 0 {
		return false, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if o.upto != from { // a want has set it back meanwhile
		return true, nil
	}
	var buf [2]Interest
	for i := 0; i < len(changes) && o.upto < f.at; i++ {
		c := &changes[i]
		if c.At > f.at { // the changes up to f.at were deleted; later ones come from distribute
			c = &store.Change{At: f.at}
		}
		o.offerLocked(c, audienceOf(c, buf[:0]))
	}
	return true, nil
}
