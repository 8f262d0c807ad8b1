package client

import (
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
)

// When a session ends or a login fails, this file decides whether the Client logs in again, which addresses it tries in
// which order, and how long it waits first.

func newSession(c *Client, a address, attempt uint64) *session {
	s := &session{c: c, addr: a, attempt: attempt, goAhead: make(chan struct{}), renewed: make(chan struct{}, 1)}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	return s
}

// beginRound replaces the plan.
func (l *loop) beginRound(plan []address) {
	l.plan, l.tried, l.shunned = plan, nil, nil
}

// nextRace prepares the dials of a login. They slow down with each failure, so that an overloaded cluster gets fewer at once.
func (c *Client) nextRace(timeout time.Duration) *race {
	l := &c.loop
	r := newRace(&c.cfg, l.plan, timeout)
	if c.cfg.ConcurrentDials {
		r.known = slices.DeleteFunc(l.book.known(), func(a address) bool { return slices.Contains(l.shunned, a) || l.cur != nil && a == l.cur.addr })
		r.last, r.pause = l.book.way.addr, max(minRedial, min(2*l.dialTook, stagger), c.backoff(l.failures))
	}
	return r
}

// raced notes which addresses have had their turn, and starts the time for the login.
func (c *Client) raced(s *session, first address, r *race, d dialled) {
	l := &c.loop
	l.plan = slices.Concat([]address{first}, l.plan) // login took it out, but it may only have been slower than the winner
	if slices.Index(l.plan, d.addr) == len(l.plan)-1 && slices.Contains(l.keyless, d.addr) {
		l.plan = nil // the slower ones have had their turn since it refused the token, so a further refusal is final
	}
	for _, a := range r.tried {
		if i := slices.Index(l.plan, a); i >= 0 {
			l.plan, l.tried = slices.Delete(l.plan, i, i+1), append(l.tried, a)
		}
	}
	s.late, s.began = r.late, c.now()-int64(d.took)
	if d.err == nil {
		l.shunned = append(l.shunned, d.addr)
		s.patience.Reset(l.loginTimeout(d.addr))
	}
}

// takesOnlyFreeID reports whether the next login leaves the id to another program that holds it.
func (c *Client) takesOnlyFreeID() bool {
	select {
	case <-c.up:
		return !c.cfg.EvictOnReturn
	default:
		return c.cfg.IfFree
	}
}

// sessionEnded decides what follows the end of a session.
func (c *Client) sessionEnded(s *session, e *ending) {
	l := &c.loop
	l.live = slices.DeleteFunc(l.live, func(o *session) bool { return o == s })
	l.trust()
	was, spare := s == l.cur, s == l.next && l.sparing()
	switch s {
	case l.next:
		l.next = nil
	case l.cur:
		l.cur = nil
		if c.now()-s.since >= int64(stableAfter) && !s.silent() {
			l.failures = 0
		}
	}
	s.patience.Stop()
	c.arrive()
	if c.cfg.Holder != nil && c.leaveToHolder(s, e, was) {
		return
	}
	class := c.classify(s, e)
	st := State{Kind: Closed, Addr: s.addr.String(), Code: e.code, Text: e.text, Peer: e.peer}
	taken := !c.cfg.EvictOnReturn && e.code == wire.AlreadyOnline // so a silent session has ended too
	switch {
	case l.stopping, s.state == superseded:
		return
	case spare && !taken && (class == wire.Final || !l.cur.silent()): // the session may outlast a refusal
		return
	case class == wire.Final || c.cfg.DisableReconnect && s.state != loggingIn:
		c.stop(e)
		c.report(st)
		return
	case was && (l.next != nil || l.dueAt != never):
		// the login continues. After a goaway it needs no further delay
		l.book.learn(e.addrs, s.addr)
		if l.next == nil {
			if !s.silent() {
				l.dueAt = min(l.dueAt, c.now()+int64(c.backoff(0)))
			}
			st.After = max(0, sinceNanos(c.now(), l.dueAt))
		}
		if e.told && e.code == wire.Superseded && l.leaving != wire.None { // the login after a goaway
			st.Code, st.Text = l.leaving, "its node asked to connect elsewhere"
		}
	default:
		c.replan(s, e, class, l.book.learn(e.addrs, s.addr))
		st.After = c.pause(e)
		if l.cur != nil && !spare && l.book.balanced() { // the next try may reach another node
			st.After = min(st.After, max(maxMovePause, e.retry))
		}
		l.dueAt = c.now() + int64(st.After)
		if l.cur != nil {
			c.log.Info("login elsewhere failed", "addr", st.Addr, "code", e.code, "text", e.text, "after", st.After)
			return
		}
	}
	if was && len(e.addrs) > 0 {
		l.shunned = append(l.shunned, s.addr)
	}
	st.Retrying = true
	c.report(st)
}

// classify returns what to do after an ending: the class of its code, unless this Client knows
// better.
func (c *Client) classify(s *session, e *ending) wire.Class {
	if e.told && s.state == loggingIn && mayBeToken(s.token) {
		c.loop.noTokens = 0
	}
	switch {
	case !e.told && e.final:
		return wire.Final
	case !e.told && e.here:
		return wire.RetryHere
	case !e.told:
		return wire.RetryElsewhere // whatever the reason, this node did not serve the Client
	case e.code == wire.Superseded:
		return wire.RetryHere // by an abandoned login of this Client
	case c.isFailedFetch(s, e.code):
		if c.loop.noTokens++; c.loop.noTokens >= maxFailedFetches {
			return wire.Final
		}
		return wire.RetryHere
	case e.code == wire.BadToken && s.state == loggingIn && len(c.loop.plan) > 0:
		return wire.RetryElsewhere // that node may lack a key, or belong to another cluster
	case e.code == wire.TokenExpired && s.state == loggingIn && c.cfg.TokenSource == nil:
		return wire.Final // there is no other token
	}
	return e.code.Class()
}

// replan orders the addresses for the logins after s.
func (c *Client) replan(s *session, e *ending, class wire.Class, told []address) {
	l := &c.loop
	if s.state != loggingIn {
		l.here = 0
		if class == wire.RetryHere {
			l.here = 1
		}
		l.beginRound(l.book.plan(s.addr, class, told))
		return
	}
	if e.code == wire.BadToken && !slices.Contains(l.keyless, s.addr) {
		l.keyless = append(l.keyless, s.addr)
	}
	if class == wire.RetryHere && l.here < maxHere {
		l.here++
		l.plan = slices.Insert(slices.Clone(l.plan), 0, s.addr)
		return
	}
	l.here = 0
	late := s.late > 0 || e.code == wire.LoginTimeout || c.now()-s.began >= int64(s.dialTimeout)
	if e.told {
		l.times.answered()
	} else if late {
		for i := range max(s.late, 1) {
			l.times.tooSlow(len(l.book.all()), i == 0 && s.t != nil)
		}
	}
	if l.book.balanced() {
		// A silent address gets no second try in a row, unless the session there still lives.
		silent := (l.cur == nil || l.cur.silent()) && !e.told && c.now()-s.began >= int64(c.cfg.DialTimeout)
		for silent && len(l.plan) > 0 && l.plan[0] == s.addr {
			l.plan = l.plan[1:]
		}
		return
	}
	front := slices.DeleteFunc(told, func(a address) bool { return slices.Contains(l.tried, a) })
	rest := slices.DeleteFunc(slices.Clone(l.plan), func(a address) bool { return slices.Contains(front, a) })
	l.plan = slices.Concat(front, rest)
}

// pause returns how long to wait before the login after e. The node may name a time. NoQuorum
// concerns that node only, so its time does not count while other addresses are left. It does from the
// second spare login on: three nodes in trouble suggest that all are.
func (c *Client) pause(e *ending) time.Duration {
	after := c.backoff(c.loop.failures)
	c.loop.failures++
	if e.retry > 0 && (e.code != wire.NoQuorum || len(c.loop.plan) == 0 || c.loop.sparing() && len(c.loop.tried) > 1) {
		retry := min(e.retry, maxAfter)
		spread := time.Duration(c.cfg.random() * float64(retry) / 4) // many clients get the same time
		after = max(after, retry+spread)
	}
	return after
}

// backoff returns the pause before the login after n failures. The first pause is random up to
// BackoffMin, so that the clients of a dead node do not log in together. Later ones are half to all
// of a time that doubles.
func (c *Client) backoff(n int) time.Duration {
	if n == 0 {
		return time.Duration(c.cfg.random() * float64(c.cfg.BackoffMin))
	}
	pauses := backoff.Policy{First: c.cfg.BackoffMin, Max: c.cfg.BackoffMax, Jitter: backoff.Below, Random: c.cfg.random}
	return pauses.Pause(n - 1)
}
