// Package guard limits what strangers can cause at a listener: open connections and log lines.
package guard

import (
	"container/list"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// Conns counts open connections, from the moment at which they are accepted. A connection belongs
// to a stranger until Place.Trust.
//
// When places run short, strangers give way to newcomers, so silent connections lock nobody out.
// Several goroutines may call the methods.
type Conns struct {
	most    int // connections
	perAddr int // connections of strangers from one address; for Enter only
	start   time.Time

	mu        sync.Mutex
	open      int
	strangers list.List                   // of *Place, oldest first
	byAddr    map[netip.Prefix]*list.List // the same for each address
	busiest   netip.Prefix                // had the most strangers when it got its last one
}

// Place is the place of one connection.
type Place struct {
	in *Conns

	// Guarded by Conns.mu.
	from            netip.Prefix
	close           func()
	since           time.Duration // a stranger since then, counted from Conns.start
	stranger, there *list.Element // in strangers and in byAddr; nil: trusted, or gone
	gone            bool

	spoke atomic.Bool // something was read through Conn.Read
}

// NewConns returns a Conns with places for `most` connections.
func NewConns(most, perAddr int) *Conns {
	return &Conns{most: most, perAddr: perAddr, start: time.Now(), byAddr: map[netip.Prefix]*list.List{}}
}

// Enter gives a new connection a place until Leave. It calls close if another connection needs the
// place, and at once if there is none: then Enter returns false. If the address has too many
// strangers, the oldest one there closes. A Listener is more patient.
func (c *Conns) Enter(from net.Addr, close func()) (*Place, bool) {
	p := &Place{in: c, from: network(from), close: close}
	c.mu.Lock()
	var out *Place
	switch there := c.byAddr[p.from]; {
	case there != nil && there.Len() >= c.perAddr:
		out = there.Front().Value.(*Place)
	case c.open >= c.most:
		out = p
		if e := c.strangers.Front(); e != nil {
			out = e.Value.(*Place)
		}
	}
	c.open++
	p.trustLocked(false)
	if out != nil {
		out.leaveLocked()
	}
	c.mu.Unlock()
	if out != nil {
		out.close()
	}
	return p, out != p
}

// relieve takes the place of a stranger, to free a file descriptor. It returns the function that
// dismisses that stranger, or nil.
func (c *Conns) relieve() (dismiss func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := c.firstToGoLocked()
	if out == nil {
		return nil
	}
	out.leaveLocked()
	return out.close
}

// Trusted counts the connections that do not belong to strangers.
func (c *Conns) Trusted() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.open - c.strangers.Len()
}

// Trust says whether the connection is to stay when places run short. One that loses this trust
// counts as a new stranger.
func (p *Place) Trust(yes bool) {
	p.in.mu.Lock()
	defer p.in.mu.Unlock()
	if !p.gone {
		p.trustLocked(yes)
	}
}

func (p *Place) trustLocked(yes bool) {
	if yes == (p.stranger == nil) {
		return
	}
	c, there := p.in, p.in.byAddr[p.from]
	if !yes {
		if there == nil {
			there = list.New()
			c.byAddr[p.from] = there
		}
		p.stranger, p.there = c.strangers.PushBack(p), there.PushBack(p)
		p.since = time.Since(c.start)
		if most := c.byAddr[c.busiest]; most == nil || there.Len() > most.Len() {
			c.busiest = p.from
		}
		return
	}
	c.strangers.Remove(p.stranger)
	there.Remove(p.there)
	p.stranger, p.there = nil, nil
	if there.Len() == 0 {
		delete(c.byAddr, p.from)
	}
}

// Leave frees the place. A second call does nothing.
func (p *Place) Leave() {
	p.in.mu.Lock()
	defer p.in.mu.Unlock()
	p.leaveLocked()
}

func (p *Place) leaveLocked() {
	if !p.gone {
		p.trustLocked(true)
		p.gone = true
		p.in.open--
	}
}

// network returns what counts as one address. An IPv6 customer has a whole /64.
func network(a net.Addr) netip.Prefix {
	host, _, err := net.SplitHostPort(a.String())
	if err != nil {
		host = a.String() // a proxy named no port
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return netip.Prefix{} // not a network connection, as in a test
	}
	ip, bits := ip.Unmap(), 64
	if ip.Is4() {
		bits = 32
	}
	p, _ := ip.WithZone("").Prefix(bits)
	return p
}
