package client

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"time"
)

const (
	stagger   = 250 * time.Millisecond // how long an address that does not answer delays the next one
	minRedial = 25 * time.Millisecond  // between two dials of a node that may be restarting

	maxRaces = 256
)

// races counts those that run in this process, whose Clients share processors and open files. When thousands of them return at
// once, the process is so late that every address seems silent, and each further dial would make it later still. So a race
// that begins beside maxRaces others dials one address at a time.
var races atomic.Int32

// race opens one TCP connection, to whichever of several addresses accepts first. The next address is dialled when
// the previous one fails, or stays silent. Handshakes are left to the caller, so a busy node causes no
// further ones. A race belongs to the goroutine that runs it.
type race struct {
	dial    func(ctx context.Context, network, addr string) (net.Conn, error)
	timeout time.Duration // for each address
	plan    []address
	known   []address // once an address is silent, these come before the rest of the plan

	// If last is known, it is dialled again and again beside the others, because its node may be restarting.
	last  address
	pause time.Duration // the least between those dials. A long one delays the other addresses too

	inTurn  bool      // the next address waits until the previous one has failed
	tried   []address // the winner, and those that have failed
	late    int       // dials that have timed out
	newest  address
	tick    <-chan time.Time
	running map[address]bool
	results chan dialled
}

// dialled is a connection, or why there is none.
type dialled struct {
	addr  address
	began time.Time
	took  time.Duration
	conn  net.Conn
	err   error
}

// newRace takes the addresses of plan up to the first repeat, which is due only after a pause.
func newRace(cfg *Config, plan []address, timeout time.Duration) *race {
	n := 1
	for cfg.ConcurrentDials && n < len(plan) && !slices.Contains(plan[:n], plan[n]) {
		n++
	}
	return &race{dial: cfg.DialContext, timeout: timeout, plan: slices.Clone(plan[:n]), running: map[address]bool{}, results: make(chan dialled)}
}

// run returns the first connection, or else the first failure that is no time-out. All other dials have ended by then.
func (r *race) run(ctx context.Context) dialled {
	r.inTurn = races.Add(1) > maxRaces
	defer races.Add(-1)
	ctx, cancel := context.WithCancel(ctx)
	defer r.closeLosers()
	defer cancel()
	began := time.Now()
	var failure dialled
	var redial <-chan time.Time
	if !r.inTurn && slices.Contains(r.known, r.last) {
		redial = time.After(r.pause)
	}
	r.startNext(ctx)
	for len(r.running) > 0 {
		select {
		case <-r.tick:
			r.plan, r.known = slices.Concat(r.known, r.plan), nil
			r.startNext(ctx)
		case <-redial:
			redial = time.After(max(r.pause, time.Since(began)/5)) // finds a node within a fifth of the time that it was away
			r.start(ctx, r.last)
		case d := <-r.results:
			delete(r.running, d.addr)
			if !slices.Contains(r.tried, d.addr) {
				r.tried = append(r.tried, d.addr)
			}
			if d.err == nil || ctx.Err() != nil {
				return d
			}
			if failure.err == nil || failure.took >= r.timeout {
				failure = d
			}
			if d.took >= r.timeout {
				r.late++
				if d.addr == r.last {
					redial = nil
				}
			}
			if d.addr == r.newest || len(r.running) == 0 { // otherwise its successor has started already
				r.startNext(ctx)
			}
		}
	}
	return failure
}

// startNext dials the next address, if there is one.
func (r *race) startNext(ctx context.Context) {
	for _, a := range r.plan {
		if !r.running[a] && !slices.Contains(r.tried, a) {
			r.newest = a
			if !r.inTurn {
				r.tick = time.After(max(stagger, r.pause))
			}
			r.start(ctx, a)
			return
		}
	}
}

func (r *race) start(ctx context.Context, a address) {
	if !r.running[a] {
		r.running[a] = true
		go func() { r.results <- r.connect(ctx, a) }()
	}
}

func (r *race) connect(ctx context.Context, a address) dialled {
	d := dialled{addr: a, began: time.Now()}
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	d.conn, d.err = r.dial(ctx, "tcp", a.host)
	d.took = time.Since(d.began)
	return d
}

func (r *race) closeLosers() {
	for range len(r.running) {
		if d := <-r.results; d.err == nil {
			d.conn.Close()
		}
	}
}
