package overload

import (
	"net"
	"sync"
	"time"
)

// AcceptTimeout is the longest that a connection waits in a Listener.
const AcceptTimeout = 30 * time.Second

// Listener takes connections out of the kernel's queue at once, because that queue is served oldest first.
// They wait here without a goroutine or a buffer.
type Listener struct {
	net.Listener
	gate *Gate
	gone func(net.Conn) bool

	mu      sync.Mutex
	changed sync.Cond
	waiting queue
	err     error // why Run has ended
}

// Listener puts l behind the gate. gone is as for Enter. The caller must call Run.
func (g *Gate) Listener(l net.Listener, gone func(net.Conn) bool) *Listener {
	gated := &Listener{Listener: l, gate: g, gone: gone}
	gated.changed.L = &gated.mu
	gated.waiting.policy = &policy{gate: g, timeout: AcceptTimeout}
	return gated
}

// Run collects connections until the listener fails or is closed. Then it closes those that still wait.
func (l *Listener) Run() {
	for err := error(nil); err == nil; {
		var c net.Conn
		c, err = l.Listener.Accept()
		l.mu.Lock()
		if l.err = err; err == nil {
			l.waiting.push(entry{conn: c, gone: l.gone})
		} else {
			l.waiting.clear()
		}
		l.mu.Unlock()
		l.changed.Broadcast()
	}
}

// Accept returns a connection once no login that has begun waits for a turn.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		if err := l.awaitConnection(); err != nil {
			return nil, err
		}
		if !l.gate.Pass(arriving) {
			return nil, net.ErrClosed
		}
		l.mu.Lock()
		e := l.waiting.pop()
		l.mu.Unlock()
		if e != nil {
			return e.conn, nil
		}
	}
}

func (l *Listener) awaitConnection() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.waiting.len() == 0 && l.err == nil {
		l.changed.Wait()
	}
	return l.err
}
