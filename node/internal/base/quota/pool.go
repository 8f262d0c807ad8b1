package quota

import (
	"context"
	"slices"
	"sync"
)

// Pool is capacity that claimants take and give back: slots, or bytes. Those who wait get it in order,
// except that a claimant with little passes the others. Several goroutines may use it.
type Pool struct {
	limit Limit

	mu      sync.Mutex
	used    int
	own     map[Claimant]int // without zeros
	waiting []*waiter
}

type waiter struct {
	Claimant
	amount  int
	granted chan struct{}
}

// NewPool returns a pool of which nothing is taken.
func NewPool(limit int) *Pool { return &Pool{limit: Limit(limit), own: map[Claimant]int{}} }

// Used returns what all claimants have together.
func (p *Pool) Used() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.used
}

// TryTake takes an amount if that is possible without a wait.
func (p *Pool) TryTake(h Claimant, amount int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.takeLocked(h, amount, p.waiting)
}

// Take waits for an amount, which must not exceed the limit. It returns false if ctx ends first.
func (p *Pool) Take(ctx context.Context, h Claimant, amount int) bool {
	p.mu.Lock()
	if p.takeLocked(h, amount, p.waiting) {
		p.mu.Unlock()
		return true
	}
	w := &waiter{h, amount, make(chan struct{})}
	p.waiting = append(p.waiting, w)
	p.mu.Unlock()
	select {
	case <-w.granted:
		return true
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.waiting, w)
	if i < 0 { // granted meanwhile
		return true
	}
	p.waiting = slices.Delete(p.waiting, i, i+1)
	p.grantLocked()
	return false
}

// Give returns an amount that a claimant has taken.
func (p *Pool) Give(h Claimant, amount int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.used -= amount
	if p.own[h] -= amount; p.own[h] == 0 {
		delete(p.own, h)
	}
	p.grantLocked()
}

// takeLocked takes an amount unless it does not fit, or must wait for those ahead.
func (p *Pool) takeLocked(h Claimant, amount int, ahead []*waiter) bool {
	own := p.own[h]
	fits := p.limit.Admits(h, p.used, own, amount)
	if fits && len(ahead) > 0 {
		little := p.limit.inReserve(p.used, own, amount) || p.limit.spares(h, own, amount)
		fits = little && !slices.ContainsFunc(ahead, func(w *waiter) bool { return w.Claimant == h })
	}
	if fits {
		p.used += amount
		p.own[h] += amount
	}
	return fits
}

func (p *Pool) grantLocked() {
	still := p.waiting[:0]
	for _, w := range p.waiting {
		if p.takeLocked(w.Claimant, w.amount, still) {
			close(w.granted)
		} else {
			still = append(still, w)
		}
	}
	clear(p.waiting[len(still):])
	p.waiting = still
}
