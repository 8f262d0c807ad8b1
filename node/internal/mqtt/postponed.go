package mqtt

import (
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
)

var postponedPauses = backoff.Policy{First: time.Second, Max: 15 * time.Second}

// postponed has the subscriptions of a resumed session for which the routing table had no space. The
// session connects anyway, and gets its queue. Only messages with QoS 0 need the table, so they are
// missing until another attempt succeeds.
type postponed struct {
	node Node

	mu    sync.Mutex // held during an attempt, so that none follows forget or stop
	subs  map[string]*retried
	timer *time.Timer // nil: no attempt is planned
	tries int
}

type retried struct {
	stored       bool // see Node.Subscribe
	asking, done atomic.Bool
}

// lacksCapacity reports whether a subscription was refused for a limit that others share.
func lacksCapacity(why *wire.Error) bool {
	return why.Code == wire.Overloaded || why.Code == wire.Refused
}

// postpone keeps a subscription that the node has refused, and asks for it again later.
func (c *conn) postpone(sub *subscription) {
	if c.postponed == nil {
		c.postponed = &postponed{node: c.node, subs: map[string]*retried{}}
	}
	p := c.postponed
	p.mu.Lock()
	defer p.mu.Unlock()
	p.node.Unsubscribe(sub.Text())
	p.subs[sub.Text()] = &retried{stored: sub.QoS > 0}
	if p.timer == nil {
		p.timer = time.AfterFunc(postponedPauses.Pause(p.tries), p.retry)
	}
}

func (p *postponed) retry() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for text, r := range p.subs {
		switch {
		case r.asking.Load():
		case r.done.Load():
			delete(p.subs, text)
		default:
			r.asking.Store(true)
			p.node.Subscribe(text, r.stored, func(why *wire.Error) {
				r.done.Store(why == nil)
				r.asking.Store(false)
			})
		}
	}
	p.timer = nil
	if p.tries++; len(p.subs) > 0 {
		p.timer = time.AfterFunc(postponedPauses.Pause(p.tries), p.retry)
	}
}

// forget ends the attempts for a subscription, and reports whether there were any. p may be nil.
func (p *postponed) forget(text string) bool {
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	_, found := p.subs[text]
	delete(p.subs, text)
	return found
}

// stop ends all attempts. p may be nil.
func (p *postponed) stop() {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.subs)
	if p.timer != nil {
		p.timer.Stop()
	}
}
