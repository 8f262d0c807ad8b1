// Package slotmux is a Go program's end of a connection with slots. Each slot looks like a connection of its own.
//
// Such a connection has no login and no id, so it asks for bundles in its first ping.
//
// Its slots follow node/hold/PROTOCOL.md, with two differences. Credit
// counts the bytes of all frames of a slot, so that an id buffers as much as a client does. And the node reports a
// loss through the program's own lease, which ends in Mux.Lose. node/hold/DESIGN.md has the reasons.
package slotmux

import (
	"context"
	"net"
	"sync"
	"time"

	"imroute/mesh/wire"
)

// Window is the credit with which each slot begins, in bytes.
const Window = 256 << 10

// PrefixBytes is the size of wire.SlotPrefix and a number. A frame costs that much more credit, also in a bundle.
const PrefixBytes = 1 + 4

// Mux opens slots. It connects when the first one is needed, and again after the connection has ended. Its methods
// are safe for concurrent use.
type Mux struct {
	dial    func(context.Context) (net.Conn, error)
	dialing chan struct{} // capacity 1: held during a dial
	began   time.Time
	tasks   sync.WaitGroup

	mu      sync.Mutex // also guards the carriers
	current *carrier   // nil: there is no connection
	slots   map[uint32]*Conn
	last    uint32 // number of the latest slot
	closed  bool
}

// New returns a Mux whose connections come from dial.
func New(dial func(context.Context) (net.Conn, error)) *Mux {
	return &Mux{dial: dial, dialing: make(chan struct{}, 1), began: time.Now(), slots: map[uint32]*Conn{}}
}

// Open returns a new slot, whose first frame must be a login. Unless Open fails, ended is called once the slot's id
// is lost, perhaps several times; the first call has the reason. It must not wait.
func (m *Mux) Open(ctx context.Context, ended func(why wire.Code)) (*Conn, error) {
	select {
	case m.dialing <- struct{}{}:
		defer func() { <-m.dialing }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.current == nil && !m.closed {
		m.mu.Unlock()
		conn, err := m.dial(ctx)
		m.mu.Lock()
		if err != nil {
			return nil, err
		}
		m.startLocked(conn)
	}
	if m.closed {
		return nil, net.ErrClosed
	}
	for m.last++; m.last == 0 || m.slots[m.last] != nil; { // the numbers may have wrapped around
		m.last++
	}
	c := &Conn{carrier: m.current, number: m.last, ended: ended, changed: make(chan struct{}, 1)}
	m.slots[c.number] = c
	return c, nil
}

func (m *Mux) startLocked(conn net.Conn) {
	if m.closed {
		_ = conn.Close()
		return
	}
	c := &carrier{mux: m, conn: conn, progress: make(chan struct{}, 1), queued: make(chan struct{}, 1)}
	m.current = c
	c.pinger = time.AfterFunc(pingEvery, c.ping)
	c.sendLocked(&wire.Frame{Type: wire.TypePing, Bundles: 1, Sent: Sent()}) // so the node's clock is known before the first welcome
	m.tasks.Go(c.read)
	m.tasks.Go(c.write)
}

// Lose reports the loss of a slot's id to the program, and returns when the program knows of it.
func (m *Mux) Lose(slot uint32, why wire.Code) {
	if c := m.slot(slot); c != nil {
		c.ended(why)
	}
}

// AwaitSuccessor precedes Lose for a slot that a later login has superseded: see Conn.ExpectSuccessor.
func (m *Mux) AwaitSuccessor(ctx context.Context, slot uint32) {
	var settled <-chan struct{}
	m.mu.Lock()
	if c := m.slots[slot]; c != nil {
		settled = c.successor
	}
	m.mu.Unlock()
	if settled != nil {
		select {
		case <-settled:
		case <-ctx.Done():
		}
	}
}

func (m *Mux) slot(number uint32) *Conn {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.slots[number]
}

// forget frees the number of a slot. The program learns of the loss first, because Lose finds no slot afterwards.
func (m *Mux) forget(c *Conn, why wire.Code) {
	c.ended(why)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.slots[c.number] == c {
		delete(m.slots, c.number)
	}
}

// Close ends all slots, and waits for the goroutines of the Mux.
func (m *Mux) Close() {
	m.mu.Lock()
	m.closed = true
	current := m.current
	m.mu.Unlock()
	if current != nil {
		current.interrupt()
	}
	m.tasks.Wait()
}

func (m *Mux) nowMS() int64 { return time.Since(m.began).Milliseconds() }
