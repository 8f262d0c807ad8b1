package hold

import (
	"bufio"
	"container/list"
	"context"
	"slices"
	"sync"
	"time"

	"imroute/node/internal/base/netconn"
)

const (
	maxIdleConns = 2000 // of a program, to all ids together
	idleConnTime = 30 * time.Second
)

// clientConn is a stream to the HTTP handler of an id. It carries one request at a time, and has no goroutine.
type clientConn struct {
	netconn.Stream
	id         string
	generation uint64 // of the pool, before the dial
	in         *bufio.Reader
	out        *bufio.Writer
	broken     bool // a write to the stream has failed; owned by the writer of a request

	// Guarded by connPool.mu.
	place  *list.Element // in connPool.order; nil: the connection is not idle
	expiry *time.Timer   // nil before it was first idle
}

func (c *clientConn) Write(b []byte) (int, error) {
	n, err := c.Stream.Write(b)
	c.broken = c.broken || err != nil
	return n, err
}

// connPool keeps connections between requests, because a new one costs a look-up and a round trip. A connection leads
// to one holder, which closes it when the id moves.
type connPool struct {
	mu         sync.Mutex
	generation uint64                   // connections of earlier ones are not kept
	byID       map[string][]*clientConn // the most recently used last
	order      list.List                // of all idle connections, likewise
}

// dial makes a connection that may later be put into the pool.
func (p *connPool) dial(id string, open func() (netconn.Stream, error)) (*clientConn, error) {
	p.mu.Lock()
	c := &clientConn{id: id, generation: p.generation}
	p.mu.Unlock()
	var err error
	if c.Stream, err = open(); err != nil {
		return nil, err
	}
	c.in, c.out = bufio.NewReader(c), bufio.NewWriter(c)
	context.AfterFunc(c.Ended(), func() { p.closeIfIdle(c) })
	return c, nil
}

// take returns an idle connection to an id, or nil.
func (p *connPool) take(id string) *clientConn {
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := p.byID[id]
	if len(idle) == 0 {
		return nil
	}
	c := idle[len(idle)-1]
	p.removeLocked(c)
	return c
}

// put keeps a connection for the next request, or closes it.
func (p *connPool) put(c *clientConn) {
	if surplus := p.add(c); surplus != nil {
		_ = surplus.Close()
	}
}

func (p *connPool) add(c *clientConn) (surplus *clientConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.generation != p.generation || c.Ended().Err() != nil {
		return c
	}
	if p.order.Len() == maxIdleConns {
		surplus = p.order.Front().Value.(*clientConn)
		p.removeLocked(surplus)
	}
	if p.byID == nil {
		p.byID = map[string][]*clientConn{}
	}
	p.byID[c.id], c.place = append(p.byID[c.id], c), p.order.PushBack(c)
	if c.expiry == nil {
		c.expiry = time.AfterFunc(idleConnTime, func() { p.closeIfIdle(c) })
	} else {
		c.expiry.Reset(idleConnTime)
	}
	return surplus
}

func (p *connPool) removeLocked(c *clientConn) {
	idle := p.byID[c.id]
	i := len(idle) - 1
	if idle[i] != c {
		i = slices.Index(idle, c)
	}
	if p.byID[c.id] = slices.Delete(idle, i, i+1); len(idle) == 1 {
		delete(p.byID, c.id)
	}
	p.order.Remove(c.place)
	c.place = nil
	c.expiry.Stop()
}

func (p *connPool) closeIfIdle(c *clientConn) {
	p.mu.Lock()
	idle := c.place != nil
	if idle {
		p.removeLocked(c)
	}
	p.mu.Unlock()
	if idle {
		_ = c.Close()
	}
}

// closeIdle returns the number of connections that were idle.
func (p *connPool) closeIdle() int {
	var idle []*clientConn
	p.mu.Lock()
	for e := p.order.Back(); e != nil; e = e.Prev() {
		idle = append(idle, e.Value.(*clientConn))
	}
	p.mu.Unlock()
	for _, c := range idle {
		p.closeIfIdle(c)
	}
	return len(idle)
}

// retire closes the idle connections, and keeps none of those that are in use.
func (p *connPool) retire() {
	p.mu.Lock()
	p.generation++
	p.mu.Unlock()
	p.closeIdle()
}
