package gateway

import (
	"cmp"
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/transport/handover"
	"imroute/raftfsm"
)

// A holder declares a kind, and its node announces that to the cluster like a kind of its own program. The node
// then answers the other nodes for it: it counts the holder's ids, and turns a request into a start frame.

const (
	maxKinds = 64 // of one connection

	loginWait     = 2 * time.Second  // for the login that answers a start
	replaceTime   = 10 * time.Second // that a connection has left when its announcement is lost
	redeclareTime = 3 * time.Second  // that its kinds outlast a connection which was asked to move
)

// kind is a declaration. Its fields after prefix are guarded by the lock of carrier.own.
type kind struct {
	prefix   string
	limit    int
	sync     bool // stored messages open its ids
	audience raftfsm.Audience
	withdraw context.CancelFunc
	starting int              // starts that have no slot yet
	ids      map[*slot]string // with the user against whose share each counts, or ""
	openers  ondemand.Openers
}

// start is a request to open an id. slot and failure are guarded by the lock of carrier.own.
type start struct {
	kind    *kind
	others  bool                // see ondemand.Request
	by      string              // likewise
	crowded bool                // see ondemand.Request.IsCrowded
	reply   chan ondemand.Reply // capacity 1; the first one counts
	slot    *slot               // nil before its login
	failure *ondemand.Reply     // see slot.leaveToOthers
}

func (st *start) end(reply ondemand.Reply) {
	select {
	case st.reply <- reply:
	default:
	}
}

// declare answers a declare frame. It does not wait for the cluster.
func (r *reader) declare(f *wire.Frame) {
	s := r.s
	prefix, err := ondemand.Prefix(f.To)
	var why *wire.Error
	switch c := s.carrier; {
	case c == nil || !c.fenced:
		why = wire.Errorf(wire.BadRequest, "declare: only a connection that has logged in with fenced can, and without slot")
	case err != nil:
		why = wire.ErrorOf(err, wire.BadRequest)
	case f.End != 0:
		c.withdrawIf(func(k *kind) bool { return k.prefix == prefix })
		s.Result(f.ID, wire.OK, "", "")
	case s.client.Tenant != "":
		why = wire.Errorf(wire.Forbidden, "only the default tenant has kinds")
	case !r.mayDeclare(prefix):
		why = wire.Errorf(wire.Forbidden, `the token does not allow this kind: it needs the claim "declare":["kind:%s"]`, f.To)
	default:
		if why = s.g.refusal(); why == nil {
			why = c.addKind(prefix, f)
		}
	}
	if why != nil {
		s.Result(f.ID, why.Code, "", why.Text)
	}
}

// mayDeclare is true for any kind without a token, which only programs and development mode allow.
func (r *reader) mayDeclare(prefix string) bool {
	return r.s.liveness.isTokenless() || r.s.Grants().Declare(prefix)
}

// addKind begins to announce a kind. Unless it returns an error, the result follows.
func (c *carrier) addKind(prefix string, f *wire.Frame) *wire.Error {
	own := c.own
	own.mu.Lock()
	defer own.mu.Unlock()
	switch {
	case own.closing:
		return &wire.Error{Code: wire.Unavailable}
	case c.kinds[prefix] != nil:
		return wire.Errorf(wire.Refused, "this connection has already declared %q", f.To)
	case len(c.kinds) >= maxKinds:
		return wire.Errorf(wire.Refused, "a connection declares at most %d kinds", maxKinds)
	}
	ctx, cancel := context.WithCancel(context.Background())
	k := &kind{prefix: prefix, limit: cmp.Or(int(f.Limit), ondemand.DefaultLimit), withdraw: cancel, ids: map[*slot]string{}}
	k.sync = f.Keep != 0
	if f.Public != 0 { // otherwise it stays undeclared, because a holder of release 0.10.0 sends the same frame
		k.audience = raftfsm.Public
	}
	c.kinds[prefix] = k
	id, rebalance := f.ID, f.Rebalance != 0
	own.g.wg.Go(func() { c.announce(ctx, k, id, rebalance) }) // safe: the reader still counts
	return nil
}

// announce answers the declare frame with that id, and returns when the kind is no longer announced.
func (c *carrier) announce(ctx context.Context, k *kind, id uint64, rebalance bool) {
	own := c.own
	announced := false
	err := own.g.services.Program.Announce(ctx, ondemand.Instance{
		Kind: raftfsm.IDKind{Prefix: k.prefix, Audience: k.audience}, Rebalance: rebalance, Sync: k.sync,
		Answer: func(q ondemand.Request) ondemand.Reply { return c.answer(k, q) },
		Known: func() {
			announced = true
			accepted := wire.Outcome{Code: wire.OK}
			if k.sync { // SDKs of 0.10.0 require this
				accepted.Count = 1
			}
			own.Answer(id, accepted)
		},
	})
	withdrawn := ctx.Err() != nil
	c.withdrawIf(func(other *kind) bool { return other == k })
	switch {
	case !announced && wire.ErrorOf(err, wire.Unavailable).Code == wire.Refused:
		own.Result(id, wire.Refused, "", wire.ErrorOf(err, wire.Refused).Text)
	case !announced:
		own.Result(id, wire.Unavailable, "", "the kind could not be announced: "+err.Error())
	case !withdrawn: // the holder declares it again on its next connection
		c.leave(wire.Draining, replaceTime)
	}
}

func (c *carrier) withdrawIf(chosen func(*kind) bool) {
	var kinds []*kind
	c.own.mu.Lock()
	for _, k := range c.kinds {
		kinds = append(kinds, k)
	}
	c.own.mu.Unlock()
	for _, k := range kinds {
		if chosen(k) {
			c.own.mu.Lock()
			c.withdrawLocked(k)
			c.own.mu.Unlock()
		}
	}
}

func (c *carrier) withdrawLocked(k *kind) {
	k.withdraw()
	if c.kinds[k.prefix] == k {
		delete(c.kinds, k.prefix)
	}
}

// endKindsLocked follows the end of the connection. A holder that moves may say bye here before its next node has
// announced the kinds. They stay for that moment, so that callers at a node of release 0.10.0 do not get offline.
func (c *carrier) endKindsLocked() {
	for _, k := range c.kinds {
		if c.leaving && c.own.code == wire.Bye {
			c.own.g.cfg.clock.AfterFunc(redeclareTime, k.withdraw)
		} else {
			k.withdraw()
		}
	}
	clear(c.kinds)
}

// answer serves a node that has asked this instance of a kind.
func (c *carrier) answer(k *kind, q ondemand.Request) (reply ondemand.Reply) {
	switch {
	case q.Start != "":
		reply = c.start(k, q)
	case q.ReleaseIdle:
		c.releaseIdle(k)
	case q.Trial:
		reply.Released = c.releaseOne(k)
	case q.ShedTo > 0:
		c.shed(k, q.ShedTo)
	}
	c.own.mu.Lock()
	defer c.own.mu.Unlock()
	reply.Load = k.starting + len(k.ids)
	return reply
}

// start asks the holder to open an id, and waits for the outcome.
func (c *carrier) start(k *kind, q ondemand.Request) ondemand.Reply {
	id := q.Start
	st := &start{kind: k, others: q.Others, by: q.By, reply: make(chan ondemand.Reply, 1)}
	if refusal := c.beginStart(st, q); refusal != wire.None {
		return ondemand.Reply{Code: refusal}
	}
	defer c.forgetStart(st, id)
	clock := c.own.g.cfg.clock
	defer clock.AfterFunc(loginWait, func() {
		if c.slotOf(st) == nil {
			st.end(ondemand.Reply{Code: wire.NotReady})
		}
	}).Stop()
	defer clock.AfterFunc(loginWait+ondemand.OpenTimeout, func() {
		if sl := c.slotOf(st); sl != nil {
			const text = "the id was not opened in time"
			st.end(ondemand.Reply{Code: wire.Unavailable, Text: text})
			sl.s.Close(wire.Timeout, text)
		}
	}).Stop()
	select {
	case reply := <-st.reply:
		return reply
	case <-c.own.fenced:
		return ondemand.Reply{Code: wire.NotReady}
	}
}

// beginStart sends the start frame, or returns why not. Unless it refuses, forgetStart must follow.
func (c *carrier) beginStart(st *start, q ondemand.Request) (refusal wire.Code) {
	own, k, id := c.own, st.kind, q.Start
	own.mu.Lock()
	defer own.mu.Unlock()
	switch {
	case own.closing, own.writer.crowded.Load(), c.leaving, c.kinds[k.prefix] != k:
		return wire.NotReady
	case c.starts[id] != nil:
		return wire.AlreadyOnline
	case k.starting+len(k.ids) >= q.Limit(k.limit):
		return wire.Overloaded
	case !k.openers.Add(st.by, k.limit):
		return wire.RateLimited
	}
	c.starts[id], st.crowded = st, q.IsCrowded(k.starting+len(k.ids), k.limit)
	k.starting++
	own.writer.controlLocked(&wire.Frame{Type: wire.TypeStart, To: id})
	own.out.wakeLocked()
	return wire.None
}

func (c *carrier) forgetStart(st *start, id string) {
	c.own.mu.Lock()
	defer c.own.mu.Unlock()
	delete(c.starts, id)
	if st.slot == nil {
		st.kind.starting--
		st.kind.openers.Remove(st.by)
	}
}

func (c *carrier) slotOf(st *start) *slot {
	c.own.mu.Lock()
	defer c.own.mu.Unlock()
	return st.slot
}

// opens returns the id that a login may have been started for, or "". The token is not checked yet, because the
// start must not expire while the login waits at the gate. A login with a wrong token fails that start.
func (c *carrier) opens(login *wire.Frame) string {
	if login.Handover != handover.Paused {
		return ""
	}
	id := c.own.g.claimedBy(login)
	if id.Tenant != "" || id.User() != id.ID {
		return ""
	}
	return id.ID
}

// matchKindLocked counts a slot for the kind of the id that it opens, even if it is too late for its start.
func (c *carrier) matchKindLocked(sl *slot, id string) {
	var by string
	if st := c.starts[id]; st != nil && st.slot == nil {
		st.slot, sl.start, sl.kind, by = sl, st, st.kind, st.by
		sl.crowded = st.crowded
		st.kind.starting--
	}
	for n := len(id); n > 0 && sl.kind == nil; n-- {
		sl.kind = c.kinds[id[:n]]
	}
	if sl.kind != nil {
		sl.kind.ids[sl] = by
	}
}

// decline takes a start frame that the holder has sent back.
func (c *carrier) decline(f *wire.Frame) {
	reply := ondemand.Reply{Code: wire.NotReady}
	if f.Code == wire.Overloaded || f.Code == wire.Unavailable {
		reply = ondemand.Reply{Code: f.Code, Text: f.Text}
	}
	c.own.mu.Lock()
	defer c.own.mu.Unlock()
	if st := c.starts[f.To]; st != nil && st.slot == nil {
		st.end(reply)
	}
}

// opened ends the start that the slot has answered, if there is one.
func (sl *slot) opened(reply ondemand.Reply) {
	sl.c.own.mu.Lock()
	defer sl.c.own.mu.Unlock()
	if sl.start != nil {
		sl.start.end(*cmp.Or(sl.start.failure, &reply))
		sl.start = nil
	}
}

// leaveToOthers reports whether another instance will try the id that the holder could not open. The start then
// fails with the end of the session, and the id's callers go on waiting.
func (sl *slot) leaveToOthers(why string) bool {
	sl.c.own.mu.Lock()
	defer sl.c.own.mu.Unlock()
	if sl.start == nil || !sl.start.others {
		return false
	}
	sl.start.failure = new(ondemand.NotOpened(why))
	return true
}

// isCrowded reports whether the slot was started for its jobs while other ids waited for its place.
func (sl *slot) isCrowded() bool {
	sl.c.own.mu.Lock()
	defer sl.c.own.mu.Unlock()
	return sl.crowded
}

// leaveKind follows the end of the slot's session.
func (sl *slot) leaveKind() {
	sl.opened(ondemand.NotHeld(&wire.Error{Code: sl.s.code, Text: sl.s.text}))
	sl.c.own.mu.Lock()
	defer sl.c.own.mu.Unlock()
	if sl.kind != nil {
		sl.kind.openers.Remove(sl.kind.ids[sl])
		delete(sl.kind.ids, sl)
	}
}

// shed moves ids of a kind away in good order, until keep are left.
func (c *carrier) shed(k *kind, keep int) {
	movable, opening := c.movable(k)
	for i := max(keep-opening, 0); i < len(movable); i++ {
		movable[i].move.releaseAfterWork(true)
	}
}

// releaseOne moves an id away, and returns it once it is fenced, or "". It prefers one that no caller is about to
// start again.
func (c *carrier) releaseOne(k *kind) string {
	movable, _ := c.movable(k)
	if len(movable) == 0 {
		return ""
	}
	s := slices.MinFunc(movable, func(a, b *Session) int { return cmp.Compare(a.lastMessageAt(), b.lastMessageAt()) })
	if s.move.releaseAfterWork(true); !s.move.awaitRelease() {
		return ""
	}
	return s.client.ID
}

// movable returns the ids that a rebalance may release, and counts those that stay because they are opening.
func (c *carrier) movable(k *kind) (movable []*Session, opening int) {
	var all []*Session
	c.own.mu.Lock()
	for sl := range k.ids {
		all = append(all, sl.s)
	}
	c.own.mu.Unlock()
	for _, s := range all {
		s.mu.Lock()
		switch {
		case s.phase != open || s.move.isPaused():
			opening++
		case s.move.isMovableLocked() && s.move.due == nil:
			movable = append(movable, s)
		}
		s.mu.Unlock()
	}
	return movable, opening
}
