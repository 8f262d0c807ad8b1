package client

import (
	"cmp"
	"time"
)

// The default time-outs of a login are short, so that a client soon leaves a node that hangs. If all
// addresses are too slow, the line is the likely cause, and the time-outs double. They also do from the
// second login on that has connected in vain: dialling again only lengthens the nodes' queues.

const (
	defaultDialTimeout  = 3 * time.Second
	defaultLoginTimeout = 10 * time.Second

	maxDoublings = 3
	longestLogin = time.Minute // as long as a node waits by default
)

// loginTimes are the time-outs of the next login.
type loginTimes struct {
	dial, login           time.Duration
	dialGrows, loginGrows bool // the program has not set it

	dialer *hostDialer

	late       int // logins in a row that were too slow, since the last doubling
	unanswered int // logins in a row that had connected
	doublings  int
}

// newLoginTimes takes a Config before it has its defaults, and gives it the default dialer.
func newLoginTimes(cfg *Config) loginTimes {
	dialer := newHostDialer()
	if cfg.DialContext == nil {
		cfg.DialContext, cfg.ConcurrentDials = dialer.dial, true
	}
	return loginTimes{
		dialer: dialer,
		dial:   cmp.Or(cfg.DialTimeout, defaultDialTimeout), dialGrows: cfg.DialTimeout == 0,
		login: cmp.Or(cfg.LoginTimeout, defaultLoginTimeout), loginGrows: cfg.LoginTimeout == 0,
	}
}

func (t *loginTimes) next() (dial, login time.Duration) {
	dial, login = t.dial, t.login
	if t.dialGrows {
		dial <<= t.doublings
	}
	if t.loginGrows {
		login = min(login<<t.doublings, longestLogin)
	}
	return dial, login
}

// tooSlow notes a login that has run out of time, at one of so many addresses.
func (t *loginTimes) tooSlow(addresses int, connected bool) {
	t.dialer.timedOut.Store(true)
	if connected {
		t.unanswered++
	}
	if t.late++; t.late >= addresses || connected && t.unanswered >= 2 {
		t.late, t.doublings = 0, min(t.doublings+1, maxDoublings)
	}
}

// answered notes that a node has answered a login in time.
func (t *loginTimes) answered() {
	t.late, t.unanswered, t.doublings = 0, 0, 0
	t.dialer.timedOut.Store(false)
}
