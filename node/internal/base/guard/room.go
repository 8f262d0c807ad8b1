package guard

import (
	"fmt"
	"net"
	"time"
)

// How long a stranger may keep its place when all are taken. Until then newcomers wait in the
// listener's queue: a burst of connections from a busy back end or proxy only needs a moment.
const (
	silentGrace = 500 * time.Millisecond // it has sent nothing
	spokeGrace  = 3 * time.Second        // a handshake may be under way, or a next request
)

// tryEnter gives a newcomer a place. If none is free, it takes that of a stranger whose grace is
// over, and returns the function that dismisses that stranger. If there is none yet, it returns a
// nil place.
func (c *Conns) tryEnter(from net.Addr, close func()) (p *Place, dismiss func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// Without strangers the newcomer exceeds the limit, by one. It has to be told that it is too many.
	if out := c.firstToGoLocked(); c.open >= c.most && out != nil {
		grace := silentGrace
		if out.spoke.Load() {
			grace = spokeGrace
		}
		if time.Since(c.start)-out.since < grace {
			return nil, nil
		}
		out.leaveLocked()
		dismiss = out.close
	}
	p = &Place{in: c, from: network(from), close: close}
	c.open++
	p.trustLocked(false)
	return p, dismiss
}

// firstToGoLocked returns the oldest stranger, or nil. If one address has more than a quarter of
// them, it is the oldest one there: a flood pays for itself.
func (c *Conns) firstToGoLocked() *Place {
	from := &c.strangers
	if there := c.byAddr[c.busiest]; there != nil && there.Len() > max(1, from.Len()/4) {
		from = there
	}
	if oldest := from.Front(); oldest != nil {
		return oldest.Value.(*Place)
	}
	return nil
}

// move counts the connection for another address: a proxy has named its client.
func (p *Place) move(to net.Addr) {
	p.in.mu.Lock()
	defer p.in.mu.Unlock()
	stranger := p.stranger != nil
	p.trustLocked(true)
	p.from = network(to)
	p.trustLocked(!stranger)
}

// Dismissed reports whether the connection has lost its place. It has then been told so, and must
// not be served.
func (p *Place) Dismissed() bool {
	p.in.mu.Lock()
	defer p.in.mu.Unlock()
	return p.gone
}

// Crowded reports whether three quarters of the places are taken. A server should then close each
// connection with its answer, so that no idle one must be closed while a request is on its way.
func (p *Place) Crowded() bool {
	p.in.mu.Lock()
	defer p.in.mu.Unlock()
	return 4*p.in.open > 3*p.in.most
}

// OnDismiss sets what happens if c, a connection of a Listener, loses its place: tell must tell the
// peer, and have c closed within about a second. For any other connection OnDismiss does nothing.
func OnDismiss(c net.Conn, tell func()) {
	if c, ok := c.(*Conn); ok {
		c.in.mu.Lock()
		defer c.in.mu.Unlock()
		c.close = tell
	}
}

// DismissHTTP makes a connection of a Listener answer with status 503 if it loses its place. over
// is c, or TLS over c.
func DismissHTTP(c, over net.Conn, contentType, body string) {
	OnDismiss(c, func() {
		defer c.Close()
		late := time.AfterFunc(time.Second, func() { _ = c.Close() }) // TLS may wait for its handshake
		defer late.Stop()
		_ = over.SetWriteDeadline(time.Time{})
		_, _ = fmt.Fprintf(over, "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nRetry-After: 1\r\n"+
			"Content-Type: %s\r\nContent-Length: %d\r\n\r\n%s", contentType, len(body), body)
	})
}
