package mqtt

import (
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/mqtt/packet"
)

// SUBSCRIBE and UNSUBSCRIBE wait for the cluster. So the read goroutine only queues them, and another
// goroutine carries out together what has piled up. Pings and acknowledgements pass this queue. All other
// packets wait for it, because clients publish right after a SUBSCRIBE and expect the order to hold.

const (
	// maxChangeBytes limits the queue, except for its last packet. Beyond it the client is not read.
	maxChangeBytes = 256 << 10
	// filterCost is what a queued filter counts beside its text.
	filterCost = 64
)

// change has one of the two packets.
type change struct {
	subscribe   *packet.Subscribe
	unsubscribe *packet.Unsubscribe
	cost        int
}

// changes is the queue. Its goroutine exists while it is not empty.
type changes struct {
	mu     sync.Mutex
	shrunk sync.Cond
	queue  []change // a change stays until it is answered
	cost   int
	failed *wire.Error // has ended the connection
}

func (c *conn) onSubscribe(p *packet.Subscribe) *wire.Error {
	for range p.Subscriptions {
		c.host.Pace()
	}
	return c.queueChange(change{subscribe: p, cost: c.header.Total() + filterCost*len(p.Subscriptions)})
}

func (c *conn) onUnsubscribe(p *packet.Unsubscribe) *wire.Error {
	return c.queueChange(change{unsubscribe: p, cost: c.header.Total() + filterCost*len(p.Filters)})
}

func (c *conn) queueChange(next change) *wire.Error {
	if !c.awaitStored() {
		return errEnded
	}
	if c.changes == nil {
		c.changes = &changes{}
		c.changes.shrunk.L = &c.changes.mu
	}
	q := c.changes
	q.mu.Lock()
	defer q.mu.Unlock()
	for q.cost >= maxChangeBytes {
		q.shrunk.Wait()
	}
	if q.failed != nil {
		return q.failed
	}
	q.queue = append(q.queue, next)
	q.cost += next.cost
	if len(q.queue) == 1 {
		c.excuse.begin()
		go c.serveChanges(q)
	}
	return nil
}

// awaitChanges returns when the queue's goroutine has finished, whose waits all have deadlines.
func (c *conn) awaitChanges() *wire.Error {
	q := c.changes
	if q == nil {
		return nil
	}
	c.changes = nil
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.queue) > 0 {
		q.shrunk.Wait()
	}
	return q.failed
}

func (c *conn) serveChanges(q *changes) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.queue) > 0 && q.failed == nil {
		run := firstRun(q.queue)
		q.mu.Unlock()
		why := c.carryOut(run)
		if why != nil {
			c.host.Close(why.Code, why.Text)
		}
		q.mu.Lock()
		for _, done := range run {
			q.cost -= done.cost
		}
		clear(run)
		q.queue, q.failed = q.queue[len(run):], why
		q.shrunk.Broadcast()
	}
	q.queue, q.cost = nil, 0
	c.excuse.end()
}

// firstRun returns the first changes that do not depend on each other: packets of one type, of which no two
// subscribe to the same filter.
func firstRun(queue []change) []change {
	if len(queue) == 1 {
		return queue
	}
	packetOf := map[string]int{}
	for i, next := range queue {
		if (next.subscribe == nil) != (queue[0].subscribe == nil) {
			return queue[:i]
		}
		if next.subscribe == nil {
			continue
		}
		for _, asked := range next.subscribe.Subscriptions {
			if earlier, seen := packetOf[asked.Filter]; seen && earlier != i {
				return queue[:i]
			}
			packetOf[asked.Filter] = i
		}
	}
	return queue
}

func (c *conn) carryOut(run []change) *wire.Error {
	switch {
	case c.host.CloseCode() != wire.None:
		return errEnded
	case run[0].subscribe != nil:
		return c.answerSubscribes(run)
	}
	return c.answerUnsubscribes(run)
}

// excuse measures how long a client has waited for the queue. That does not count as its silence, because some
// clients send no ping while they wait for SUBACK. Its methods are safe for concurrent use.
type excuse struct {
	since  atomic.Int64 // by clock.Now, plus 1; 0: the queue is empty
	waited atomic.Int64 // the last wait, until the client's next packet
}

func (e *excuse) begin() { e.since.Store(int64(clock.Now()) + 1) }

func (e *excuse) end() {
	e.waited.Store(int64(e.length()))
	e.since.Store(0)
}

// heard records a packet.
func (e *excuse) heard() {
	if e.waited.Load() != 0 {
		e.waited.Store(0)
	}
}

// length is rounded, because it appears in the reason for a time-out.
func (e *excuse) length() time.Duration {
	if since := e.since.Load(); since != 0 {
		return (clock.Now() - time.Duration(since)).Round(100 * time.Millisecond)
	}
	return time.Duration(e.waited.Load())
}
