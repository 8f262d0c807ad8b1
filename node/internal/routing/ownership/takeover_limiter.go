package ownership

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"imroute/mesh/wire"
	"imroute/node/internal/base/recent"
)

// takeoverLimiter limits how often one id changes hands at this node. Otherwise two devices with the same id
// would close each other for ever, and every round costs a Raft entry and a fence.
//
// A login beyond the allowance is refused, so the present holder stays. Logins of the same client
// program are free. fights is safe for concurrent use.
type takeoverLimiter struct {
	burst int           // takeovers at once
	every time.Duration // after the burst, one takeover in this time

	mu     sync.Mutex
	allows recent.Map[wire.ClientID, *rate.Limiter]
}

// maxLimitedIDs limits the memory of fights to some megabytes.
const maxLimitedIDs = 1 << 14

func newTakeoverLimiter(burst int, every time.Duration) *takeoverLimiter {
	return &takeoverLimiter{burst: burst, every: every, allows: recent.Map[wire.ClientID, *rate.Limiter]{Limit: maxLimitedIDs}}
}

// allow uses one takeover of the allowance, if one is left.
func (f *takeoverLimiter) allow(id wire.ClientID) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	l, known := f.allows.Get(id)
	if !known {
		l = rate.NewLimiter(rate.Every(f.every), f.burst)
		f.allows.Put(id, l)
	}
	return l.Allow()
}

// exhausted tells whether allow would refuse.
func (f *takeoverLimiter) exhausted(id wire.ClientID) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	l, known := f.allows.Get(id)
	return known && l.Tokens() < 1
}

// takeovers charges one login for taking an id over from another client program. The login pays
// once, however many rounds the takeover needs.
type takeovers struct {
	l       *Incarnation
	h       Holder
	counted bool
}

// from returns the refusal if the login may not take over from the former holder.
func (t *takeovers) from(former wire.SessionID) error {
	if t.counted || former.Instance == t.h.ID().Instance {
		return nil
	}
	t.counted = true
	if t.l.o.takeoverLimiter.allow(t.h.Client()) {
		return nil
	}
	return t.refused()
}

func (t *takeovers) refused() error {
	t.l.o.stats.RefusedTakeovers.Add(1)
	return wire.Errorf(wire.Busy, "this client id changes hands too often: is it in use on two devices?")
}

// did counts a takeover that became known only by the answer to the registration.
func (t *takeovers) did() {
	if !t.counted {
		t.counted = true
		t.l.o.takeoverLimiter.allow(t.h.Client())
	}
}

// early refuses a login before anything is proposed. It does so if the allowance is used up and the
// present holder is open here, or a linearizable read finds the holder elsewhere. This node's own
// table is not enough: the holder may have left a moment ago.
func (t *takeovers) early(ctx context.Context) error {
	if t.counted {
		return nil
	}
	id, o := t.h.Client(), t.l.o
	if open := t.l.Current(id); open != nil {
		return t.from(open.ID())
	}
	if row, ok := o.cfg.Table.Lookup(id); ok && row.Node == o.cfg.Node {
		moving := false
		t.l.proposer.locked(func() { moving = t.l.vacancies.Covers(id, row.Epoch) })
		if moving { // another login elsewhere is taking the id over from here
			return t.from(row.Session)
		}
	}
	if !o.takeoverLimiter.exhausted(id) {
		return nil
	}
	at, err := o.cfg.Quorum.Locate(ctx, id)
	if err != nil || !at.Found || at.Route.Node == o.cfg.Node || at.Route.Session.Instance == t.h.ID().Instance {
		return nil // the answer to the registration decides
	}
	return t.refused()
}
