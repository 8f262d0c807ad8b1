package client

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"imroute/mesh/wire"
)

const (
	defaultIdle = 30 * time.Second
	minIdle     = 100 * time.Millisecond
	stableAfter = 10 * time.Second // a session this old resets the backoff
	maxAfter    = 10 * time.Minute // the longest wait that a node can ask for
	drainOld    = 2 * time.Second  // for reading a superseded session to its end
	lingerBye   = time.Second      // for the node to close after bye
	maxHere     = 3                // logins in a row at a node that answers "retry here"

	maxMovePause = 500 * time.Millisecond // between two tries to move through a balancer
)

// loop decides which address is next, and when. Only the loop goroutine starts sessions.
type loop struct {
	book     addressBook
	plan     []address     // addresses that are left in this round
	tried    []address     // in this round
	shunned  []address     // have had a login in this round, or sent their session elsewhere; no race prefers them
	keyless  []address     // have refused the token since the latest welcome
	dialTook time.Duration // for the latest session
	attempt  uint64
	failures int // since the last stable session
	here     int // logins in a row at one address
	noTokens int // logins in a row for which TokenSource returned something else than a token
	times    loginTimes
	dueAt    int64
	timer    *time.Timer // pokes the loop; nil until Dial starts it
	live     []*session  // sessions that have not reported their end
	next     *session    // logging in
	leaving  wire.Code   // why the current node asked to go elsewhere, while that is tried
	cur      *session    // current or arriving
	stopping bool
	epoch    wire.Epoch // of the latest session; 0 before the first

	relogin chan<- error // gets the outcome of next, if a held id has asked for that login; otherwise nil
}

// poke makes the loop look at its timers again.
func (c *Client) poke() {
	select {
	case c.wake <- struct{}{}:
		c.rouse()
	default:
	}
}

// post has the loop run f, unless the Client has ended.
func (c *Client) post(f func()) {
	c.rouse()
	select {
	case c.events <- f:
	case <-c.done:
	}
}

func (c *Client) rouse() {
	if c.pending.Add(1) == 1 && c.loop.timer != nil {
		go c.run()
	}
}

// run is the loop goroutine. An idle Client has none.
func (c *Client) run() {
	l := &c.loop
	for more := true; more; more = c.pending.Add(-1) > 0 {
		select {
		case f := <-c.events:
			f()
		case <-c.wake:
		}
		select {
		case <-c.closing:
			c.sayBye()
		default:
		}
		c.act()
		if l.stopping && len(l.live) == 0 {
			c.endLoop()
			return // pending stays above 0, so no loop follows
		}
		if at := c.nextWake(); at == never {
			l.timer.Stop()
		} else {
			l.timer.Reset(sinceNanos(c.now(), at))
		}
	}
}

func (c *Client) endLoop() {
	c.loop.timer.Stop()
	c.mu.Lock()
	err := c.ended
	c.mu.Unlock()
	c.failAll(err)
	if c.State().Kind != Closed || c.State().Retrying {
		c.report(State{Kind: Closed, Code: wire.Bye, Text: err.Error()})
	}
	close(c.done)
	c.in.end()
}

// act runs everything that is due now.
func (c *Client) act() {
	l := &c.loop
	now := c.now()
	c.expire()
	l.trust()
	if l.dueAt <= now && l.next == nil && !l.stopping {
		c.login()
	}
	if l.cur != nil {
		c.heartbeat(l.cur, now)
	}
}

func (c *Client) nextWake() int64 {
	l := &c.loop
	at := int64(never)
	if l.next == nil && !l.stopping {
		at = l.dueAt
	}
	c.mu.Lock()
	at = min(at, c.inFlight.soonest)
	c.askLocked(c.inFlight.asked > 0) // before the times are read that go by it
	c.mu.Unlock()
	if l.cur != nil {
		ping, suspect, dead := c.heartbeatTimes(l.cur)
		at = min(at, ping, suspect, dead)
	}
	return at
}

// heartbeatTimes returns when to ping the node of s, when to suspect it, and when to give it up.
//
// A ping is due when nothing was sent, or nothing heard, for a third of the idle time. It is also
// due once a minute, because the answer tells the node's clock and clocks drift apart.
//
// The node is dead when nothing is heard for one and a half times the idle time. That outlasts a line
// that stalls for two thirds of it, after which TCP may wait a little longer than the stall has
// lasted. A slow line gets more time for the bytes that were written before the ping, since older
// nodes are silent during an upload. While the network still accepts bytes, or while this Client does
// not read, the node is not dead.
//
// The node is suspected as soon as a pong is overdue, unless a slow transfer was under way.
func (c *Client) heartbeatTimes(s *session) (ping, suspect, dead int64) {
	if s.ctx.Err() != nil || s.slot != nil {
		return never, never, never
	}
	third := int64(s.idle / 3)
	s.untimed.Store(true)     // before paused is read, so that resumed cannot miss it
	paused := s.paused.Load() // before heard, or a pause that ends in between would count as silence
	heard, wrote := s.heard.Load(), s.wrote.Load()
	suspect, dead = never, never
	quiet := wrote
	if !paused {
		s.untimed.Store(false)
		quiet = min(wrote, heard)
	}
	ping = min(max(s.pinged, quiet)+third, s.pinged+int64(time.Minute))
	if paused {
		return ping, never, never
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.pinged > heard {
		suspect, dead = max(s.overdue, s.busyUntil.Load()), max(heard+int64(s.idle*3/2), s.pongDue)
		if s.out.bytes > 0 {
			suspect, dead = max(suspect, wrote+int64(answerWithin)), max(dead, wrote+third)
		}
	}
	ask, silent := c.answerTimesLocked(s, heard)
	if s.silent() || s.wasSlow(heard) {
		return min(ping, ask), never, dead
	}
	return min(ping, ask), min(suspect, silent), dead
}

func (c *Client) heartbeat(s *session, now int64) {
	ping, suspect, dead := c.heartbeatTimes(s)
	if min(suspect, dead) <= now && s.unread() { // this process is late, not the node
		s.heard.Store(now)
		return
	}
	noSpare := c.cfg.DisableReconnect || c.loop.stopping
	if dead <= now || noSpare && (suspect <= now || s.silent()) {
		s.cancel(&ending{code: wire.IdleTimeout, text: unheardText})
		return
	}
	if suspect <= now {
		c.suspect(s, now)
	}
	if ping > now {
		return
	}
	first := s.pinged <= s.heard.Load()
	s.pinged = now
	c.mu.Lock()
	if !s.dead {
		s.wroteLocked(0)
		s.ahead = s.unheard + int64(s.out.bytes)
		if s.out.bytes == 0 {
			s.asked.CompareAndSwap(0, now)
		}
		s.out.append(&wire.Frame{Type: wire.TypePing})
		s.sendLocked() // the time for the pong runs from now
	}
	c.mu.Unlock()
	if first {
		s.overdue = now + s.onTheWay() + int64(c.pongTimeout(s))
		s.pongDue = now + s.onTheWay() + min(int64(s.idle/3), int64(answerWithin))
	}
}

// login starts a session at the next addresses of the plan.
func (c *Client) login() {
	l := &c.loop
	if len(l.plan) == 0 && l.book.balanced() {
		l.beginRound(l.book.throughBalancer(nil))
	}
	if len(l.plan) == 0 {
		l.beginRound(l.book.all())
		if l.epoch != 0 { // clients that lost the same node log in at the same time
			l.plan = l.book.spread()
		}
		if l.cur != nil && !l.sparing() && len(l.plan) > 1 { // the current node asked to go elsewhere
			l.plan = slices.DeleteFunc(l.plan, func(a address) bool { return a == l.cur.addr })
		}
	}
	a := l.plan[0]
	l.attempt++
	l.dueAt = never
	s := newSession(c, a, l.attempt)
	s.began, s.again = c.now(), l.relogin != nil
	if l.sparing() {
		s.spareFor = l.cur
	}
	if l.cur != nil && l.leaving != wire.None && l.leaving.Class() == wire.RetryElsewhere {
		s.avoid = l.cur // a balancer may lead to that node again
	}
	s.dialTimeout, _ = l.times.next()
	s.race = c.nextRace(s.dialTimeout)
	l.plan = l.plan[1:]
	s.patience = time.AfterFunc(l.loginTimeout(a), func() { c.post(s.timeOutLogin) })
	l.next = s
	l.live = append(l.live, s)
	c.log.Debug("logging in", "addr", a.String(), "attempt", s.attempt)
	go s.run()
}

// loginTimeout returns the time for a login at a. A process that hangs still accepts connections, so the others
// are tried soon. The address of a living session is only slow.
func (l *loop) loginTimeout(a address) time.Duration {
	_, timeout := l.times.next()
	if len(l.plan) > 0 && (l.cur == nil || l.cur.silent() || l.cur.addr != a) {
		return timeout / 2
	}
	return timeout
}

// timeOutLogin runs in the loop, because in a busy process the welcome may overtake a timer that has fired.
func (s *session) timeOutLogin() {
	if s.state == loggingIn {
		s.cancel(&ending{code: wire.LoginTimeout, text: "no answer to login in time"})
	}
}

func (c *Client) waiting(s *session, left time.Duration) {
	left = min(left, maxAfter)
	s.patience.Reset(left + c.cfg.LoginTimeout)
	if c.loop.cur == nil && !c.loop.stopping {
		c.report(State{Kind: Waiting, Addr: s.addr.String(), Left: left})
	}
}

func (c *Client) welcome(s *session, addrs []string) {
	l := &c.loop
	if l.stopping || s.ctx.Err() != nil {
		return // the session was cancelled, and reports its end next
	}
	if s.epoch < l.epoch {
		s.cancel(protocolError("welcomed with epoch %d after epoch %d: this is another cluster, or one that was restored "+
			"from old data; if that is intended, start this client again", s.epoch, l.epoch))
		return
	}
	l.epoch, l.dialTook = s.epoch, s.dialTook
	l.times.answered()
	l.noTokens = 0
	l.next, l.dueAt, l.leaving, l.here, l.keyless = nil, never, wire.None, 0, nil
	l.beginRound(nil)
	l.book.welcomed(s.addr, s.own)
	l.book.learn(addrs, s.addr)
	s.since = c.now()
	s.patience.Stop()
	s.state = arriving
	if old := l.cur; old != nil {
		old.state = superseded
		old.patience = time.AfterFunc(drainOld, func() {
			old.cancel(&ending{code: wire.Superseded, text: "not closed by its node"})
		})
		if old.silent() { // there is nothing to wait for
			old.cancel(&ending{code: wire.IdleTimeout, text: unheardText})
			c.report(State{Kind: Closed, Addr: old.addr.String(), Code: wire.IdleTimeout, Text: unheardText, Retrying: true})
		}
	}
	l.cur = s
	c.activate(s)
	c.arrive()
	c.report(State{Kind: Connected, Addr: s.addr.String(), Node: s.node, Epoch: s.epoch})
	select {
	case <-c.up:
	default:
		close(c.up)
	}
	l.endRelogin(nil)
}

// arrive lets the new session deliver once the former one is read to its end, so that messages stay
// in order.
func (c *Client) arrive() {
	l := &c.loop
	if l.cur == nil || l.cur.state != arriving || slices.ContainsFunc(l.live, func(s *session) bool { return s.state == superseded }) {
		return
	}
	l.cur.state = current
	close(l.cur.goAhead)
}

// goaway looks for another node while the session continues.
func (c *Client) goaway(s *session, code wire.Code, addrs []string) {
	l := &c.loop
	if s != l.cur || l.stopping || c.cfg.DisableReconnect {
		return
	}
	told := l.book.learn(addrs, s.addr)
	class := code.Class()
	l.trust()
	if class != wire.Final && l.next != nil && l.sparing() {
		l.leaving = code // the spare login becomes the move
	}
	if class == wire.Final || l.next != nil || l.dueAt != never {
		return // a kick follows, or a login has begun
	}
	plan := l.book.plan(s.addr, class, told)
	if class == wire.RetryElsewhere && (len(told) == 0 || !l.book.balanced()) {
		plan = slices.DeleteFunc(plan, func(a address) bool { return a == s.addr })
	}
	if len(plan) == 0 {
		return // there is no other node: stay until the kick
	}
	if c.now()-s.since >= int64(stableAfter) {
		l.failures = 0
	}
	l.beginRound(plan)
	l.leaving = code
	after := c.backoff(0)
	l.dueAt = c.now() + int64(after)
	c.log.Info("asked to go elsewhere", "node", s.node, "code", code, "after", after)
}

// stop ends the Client.
func (c *Client) stop(e *ending) {
	c.setEnded(fmt.Errorf("session ended: %w", &wire.Error{Code: e.code, Text: e.text}))
	c.loop.stopping = true
	for _, s := range c.loop.live {
		s.cancel(e)
	}
}

// sayBye begins to close the Client.
func (c *Client) sayBye() {
	l := &c.loop
	if l.stopping {
		return
	}
	l.stopping = true
	for _, s := range l.live {
		if s != l.cur {
			s.cancel(&ending{code: wire.Bye})
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.cur; s != nil {
		s.out.append(&wire.Frame{Type: wire.TypeBye})
		s.kickLocked()
	}
}

func (c *Client) report(st State) {
	c.mu.Lock()
	c.state = st
	c.mu.Unlock()
	level := slog.LevelInfo
	if c.cfg.Holder != nil && st.Code != wire.Kicked { // the ids of a program come and go by the thousand
		level = slog.LevelDebug
	}
	c.log.Log(context.Background(), level, fmt.Sprint(st.Kind), "state", st)
	if c.cfg.OnState != nil {
		c.cfg.OnState(st)
	}
}
