package hold

import (
	"container/list"
	"net/http"
	"slices"
	"sync"
	"time"

	"imroute/node/internal/base/netconn"
)

const (
	maxIdleConns = 2000 // of a program, to all ids together
	idleConnTime = 30 * time.Second
)

// clientConn is a connection to the HTTP handler of an id. It carries one request at a time. Only whoever has reserved it
// may send a request, or close it.
type clientConn struct {
	*http.ClientConn
	stream     *httpStream
	id         string
	generation uint64 // of the pool, before the dial

	// Guarded by connPool.mu.
	place  *list.Element // in connPool.order; nil: the connection is not idle
	expiry *time.Timer   // nil before it was first idle
}

// connPool keeps connections between requests, because a new one costs a look-up and a round trip. A connection leads
// to one holder, which closes it when the id moves.
type connPool struct {
	mu         sync.Mutex
	generation uint64                   // connections of earlier ones are not kept
	byID       map[string][]*clientConn // the most recently used last
	order      list.List                // of all idle connections, likewise
}

// dial returns a reserved connection, which enters the pool whenever it is idle.
func (p *connPool) dial(id string, open func() (netconn.Stream, error)) (*clientConn, error) {
	p.mu.Lock()
	c := &clientConn{id: id, generation: p.generation}
	p.mu.Unlock()
	stream, err := open()
	if err != nil {
		return nil, err
	}
	if c.stream, c.ClientConn, err = newClientConn(stream); err != nil {
		stream.Abort()
		return nil, err
	}
	_ = c.Reserve() // if the holder has closed the connection already, the request fails before it is sent
	c.SetStateHook(func(*http.ClientConn) { p.onChange(c) })
	return c, nil
}

// onChange follows the end of a response, and the end of the connection.
func (p *connPool) onChange(c *clientConn) {
	last := c.stream.exchange.Load() // first, so that it is not one that has just begun
	if c.Available() == 0 {
		if c.Err() != nil {
			p.remove(c)
		}
		return
	}
	c.stream.exchange.CompareAndSwap(last, nil)
	if surplus := p.add(c); surplus != nil {
		surplus.closeUnlessUsed()
	}
}

func (c *clientConn) closeUnlessUsed() {
	if c.Reserve() == nil {
		_ = c.Close()
	}
}

// take returns a reserved connection to an id, or nil if none is idle.
func (p *connPool) take(id string) *clientConn {
	for {
		if c := p.removeLast(id); c == nil || c.Reserve() == nil {
			return c
		}
	}
}

func (p *connPool) removeLast(id string) *clientConn {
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

// add keeps a connection for the next request. It returns the one to close instead, if any.
func (p *connPool) add(c *clientConn) (surplus *clientConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.place != nil {
		return nil
	}
	if c.generation != p.generation {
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

// remove reports whether the connection was in the pool.
func (p *connPool) remove(c *clientConn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := c.place != nil
	if idle {
		p.removeLocked(c)
	}
	return idle
}

func (p *connPool) closeIfIdle(c *clientConn) {
	if p.remove(c) {
		c.closeUnlessUsed()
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
