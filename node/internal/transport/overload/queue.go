package overload

import (
	"container/list"
	"net"
	"net/netip"
	"time"
)

const (
	// MaxWaiting bounds a queue of new clients. Beyond it the oldest one is closed.
	MaxWaiting = 16384
	// perSource is how many entries an address may have in a queue before further ones count as bulk.
	perSource = 8
	// fewShed connections may be health checks, and are no sign of overload.
	fewShed = 16
	// sweepEvery is how often a queue is searched for clients that have left.
	sweepEvery = time.Second
)

// entry is a goroutine that waits for a turn, or a connection that has no goroutine yet.
type entry struct {
	granted chan bool           // capacity 1; nil: there is no goroutine
	conn    net.Conn            // may be nil if there is a goroutine
	gone    func(net.Conn) bool // may be nil
	bulk    bool

	source netip.Prefix
	since  time.Time
}

func (e *entry) refuse() {
	if e.granted != nil {
		e.granted <- false
	} else {
		_ = e.conn.Close()
	}
}

// policy is for a queue of new clients, which may be reordered and shed.
type policy struct {
	gate    *Gate
	timeout time.Duration
}

// queue serves ordinary and bulk entries in turns, so that a flood gets only half of them. Its owner
// guards it with a lock.
type queue struct {
	policy *policy // nil: all are served, oldest first; the number of connections bounds them

	ordinary, bulk list.List // of *entry, oldest first
	bulkIsNext     bool
	bySource       map[netip.Prefix]int
	shedCount      int // since the queue was empty
	swept          time.Time

	// newestFirst is set from when clients give up until the queue is empty. In the order of arrival, each
	// would get its turn just before it leaves.
	newestFirst bool
}

func (q *queue) len() int { return q.ordinary.Len() + q.bulk.Len() }

func (q *queue) lists() [2]*list.List { return [2]*list.List{&q.ordinary, &q.bulk} }

func (q *queue) listOf(bulk bool) *list.List {
	if bulk {
		return &q.bulk
	}
	return &q.ordinary
}

func (q *queue) push(e entry) {
	e.since = time.Now()
	if q.len() == 0 {
		q.newestFirst, q.swept, q.shedCount = false, e.since, 0
	}
	if q.policy != nil {
		q.review()
		if q.len() >= MaxWaiting {
			q.shed(q.listOf(q.bulk.Len() > q.ordinary.Len()).Front())
		}
		if q.bySource == nil {
			q.bySource = map[netip.Prefix]int{}
		}
		e.source = sourceOf(e.conn)
		q.bySource[e.source]++
		e.bulk = q.bySource[e.source] > perSource
	}
	q.listOf(e.bulk).PushBack(&e)
}

// pop returns the entry to serve next, or nil.
func (q *queue) pop() *entry {
	if q.policy != nil {
		q.review()
	}
	for q.len() > 0 {
		from := q.listOf(q.bulkIsNext)
		q.bulkIsNext = !q.bulkIsNext
		next := from.Front()
		if q.newestFirst {
			next = from.Back()
		}
		if next != nil && !q.shedIfFutile(next) {
			return q.remove(next)
		}
	}
	return nil
}

// review draws the consequences of the queue's age.
func (q *queue) review() {
	g, wait := q.policy.gate, q.longestWait()
	if wait > congestedAfter {
		g.prolong(&g.congestedUntil)
	}
	if wait > sheddingAfter {
		q.newestFirst = true
		g.prolong(&g.sheddingUntil)
	}
	if time.Since(q.swept) < sweepEvery {
		return
	}
	for _, l := range q.lists() {
		for at := l.Front(); at != nil; {
			next := at.Next()
			q.shedIfFutile(at)
			at = next
		}
	}
	q.swept = time.Now()
}

// shedIfFutile spares an entry that has hardly waited: a client that leaves so soon has another reason,
// which its session reports.
func (q *queue) shedIfFutile(at *list.Element) bool {
	if q.policy == nil {
		return false
	}
	e := at.Value.(*entry)
	wait := time.Since(e.since)
	futile := wait > congestedAfter && (wait > q.policy.timeout || e.gone != nil && e.gone(e.conn))
	if futile {
		q.shed(at)
	}
	return futile
}

func (q *queue) shed(at *list.Element) {
	g := q.policy.gate
	if q.shedCount++; q.shedCount > fewShed {
		g.prolong(&g.sheddingUntil)
	}
	g.cfg.Host.Shed()
	q.newestFirst = true
	q.remove(at).refuse()
}

func (q *queue) remove(at *list.Element) *entry {
	e := at.Value.(*entry)
	q.listOf(e.bulk).Remove(at)
	if q.bySource[e.source] > 1 {
		q.bySource[e.source]--
	} else {
		delete(q.bySource, e.source)
	}
	return e
}

func (q *queue) longestWait() (longest time.Duration) {
	for _, l := range q.lists() {
		if oldest := l.Front(); oldest != nil {
			longest = max(longest, time.Since(oldest.Value.(*entry).since))
		}
	}
	return longest
}

func (q *queue) clear() {
	for _, l := range q.lists() {
		for l.Len() > 0 {
			q.remove(l.Front()).refuse()
		}
	}
}

// sourceOf returns what counts as one address. An IPv6 customer has a whole /64.
func sourceOf(c net.Conn) netip.Prefix {
	if c == nil {
		return netip.Prefix{}
	}
	from, _ := netip.ParseAddrPort(c.RemoteAddr().String()) // all that are not IP count as one
	ip := from.Addr().Unmap()
	source, _ := ip.Prefix(min(64, ip.BitLen()))
	return source
}
