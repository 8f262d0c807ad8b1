package api

import (
	"maps"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/quota"
	"imroute/node/internal/telemetry/trace"
)

// maxTraced limits the clients that are traced at the same time.
const maxTraced quota.Limit = 16

// traced knows who has begun each trace that this node records.
type traced struct {
	mu      sync.Mutex
	clients map[wire.ClientID]tracer
}

type tracer struct {
	quota.Claimant
	until time.Duration // by clock.Now
}

// renew lets a trace begin or go on for trace.Hold, or returns why it may not begin.
func (t *traced) renew(client wire.ClientID, by quota.Claimant) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := clock.Now()
	maps.DeleteFunc(t.clients, func(_ wire.ClientID, r tracer) bool { return r.until <= now })
	if first, running := t.clients[client]; running {
		by = first.Claimant
	} else if !maxTraced.Admits(by, len(t.clients), t.begunLocked(by), 1) {
		return wire.Errorf(wire.Overloaded, "%d clients are traced already: end another trace, or wait for its end", len(t.clients))
	}
	if t.clients == nil {
		t.clients = map[wire.ClientID]tracer{}
	}
	t.clients[client] = tracer{by, now + trace.Hold}
	return nil
}

func (t *traced) begunLocked(by quota.Claimant) (n int) {
	for _, r := range t.clients {
		if r.Claimant == by {
			n++
		}
	}
	return n
}
