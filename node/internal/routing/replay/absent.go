package replay

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/ownership"
	"imroute/raftfsm"
)

// This file has the life of a list after the end of its session.

const (
	// absenceTime covers a line that is broken for 30 s, and the client's pause before its next login.
	absenceTime = 40 * time.Second
	// returnTime is how long a drain waits for a client with resume whose connection has broken. A load balancer may
	// cut it just before the node's signal to stop, and the SDKs pause for up to 5 s before a login.
	returnTime = 10 * time.Second
	// loginTime is the same for other clients, and for the successor of a program's id.
	loginTime = 2 * time.Second
	// crowdTime prolongs that wait after each fetch, because a crowd returns only as fast as nodes can log it in.
	crowdTime = 4 * time.Second

	maxListsOfClient = 8
	sweepEvery       = 500 * time.Millisecond
	trimEvery        = 20 // sweeps
)

// absence is guarded by Service.mu.
type absence struct {
	epoch        wire.Epoch // of the session
	keptUntil    time.Duration
	awaitedUntil time.Duration // a drain waits for the fetch; 0: that is over
	fetcher      source        // has the client's next session, once awaitedUntil is 0
	retention    *Retention    // nil: the list has no returned messages
}

// Close follows the end of the list's session. It reports whether the list goes on collecting.
func (l *List) Close(epoch wire.Epoch, code wire.Code) (kept bool) {
	c := l.client
	sv, id, now := c.sv, c.member.Client(), clock.Now()
	sv.mu.Lock()
	defer sv.mu.Unlock()
	sv.disconnectLocked(l)
	if !c.mayReturn(code) {
		l.free()
		return false
	}
	l.mu.Lock()
	l.absent = true
	l.mu.Unlock()
	a := &absence{epoch: epoch, keptUntil: now + absenceTime, awaitedUntil: now + loginTime}
	if c.Resumes() || code == wire.Superseded {
		a.awaitedUntil = now + returnTime
	}
	if c.handsOver {
		a.keptUntil = a.awaitedUntil
	}
	if !c.Resumes() {
		sv.startAnnouncingLocked()
	}
	l.absence, sv.absent[id] = a, append(sv.absent[id], l)
	if len(sv.absent[id]) == 1 {
		sv.absentIDs.Add(id, 0, id.ID)
	}
	work.Wake(sv.memory.used)
	return true
}

// Discard takes the place of Close if the session's id does not move.
func (l *List) Discard() {
	sv := l.client.sv
	sv.mu.Lock()
	defer sv.mu.Unlock()
	sv.disconnectLocked(l)
	l.free()
}

func (sv *Service) disconnectLocked(l *List) {
	delete(sv.connected, l)
	sv.memory.setConnected(len(sv.connected))
}

// mayReturn reports whether a session that ends with this code can have a successor. A program's id has a list only if
// it moves.
func (c *Client) mayReturn(code wire.Code) bool {
	return code.Class() != wire.Final || code == wire.Superseded || c.handsOver && (code == wire.Replaced || code == wire.Bye)
}

// Closed takes the session out of its groups and services. If its list goes on collecting, it stays in its groups,
// but nobody sees it there.
func (c *Client) Closed() {
	sv := c.sv
	sv.mu.Lock()
	kept := sv.ctx.Err() == nil && slices.ContainsFunc(sv.absent[c.member.Client()], func(l *List) bool { return l.client == c })
	sv.mu.Unlock()
	if kept {
		c.member.SetAbsent()
		return
	}
	c.member.End()
	c.endStored()
	c.endFormerList()
}

// endFormerList ends the list of the session before this one, if the client has closed soon after its return.
func (c *Client) endFormerList() {
	t := c.former.Load()
	if t != nil && !c.mayReturn(c.member.CloseCode()) && c.member.Age() < absenceTime && c.sv.lives(t.source) {
		c.sv.start(t.source, stepDone, listKey{Client: c.member.Client(), Instance: c.instance(), Serial: t.serial, Final: true})
	}
}

// Absent yields the ended sessions of a tenant whose ids have a prefix, and whose lists collect messages.
func (sv *Service) Absent(tenant, prefix string) iter.Seq[routing.Session] {
	return func(yield func(routing.Session) bool) {
		var lists []*List
		sv.mu.Lock()
		for _, id := range sv.absentIDs.WithPrefix(tenant, prefix) {
			lists = append(lists, sv.absent[wire.ClientID{Tenant: tenant, ID: id}]...)
		}
		sv.mu.Unlock()
		for _, l := range lists {
			if !yield(l.client.member) {
				return
			}
		}
	}
}

// AbsentOf returns the ended sessions with a list that have had an id.
func (sv *Service) AbsentOf(id wire.ClientID) (sessions []ownership.Holder) {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	for _, l := range sv.absent[id] {
		sessions = append(sessions, l.client.session)
	}
	return sessions
}

func (sv *Service) absentLists() []*List {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	return sv.absentListsLocked()
}

func (sv *Service) absentListsLocked() (all []*List) {
	for _, lists := range sv.absent {
		all = append(all, lists...)
	}
	return all
}

func (sv *Service) allLists() []*List {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	return slices.AppendSeq(sv.absentListsLocked(), maps.Keys(sv.connected))
}

// Awaited returns the number of lists that are about to be fetched. They end with the node, so a drain waits for them.
func (sv *Service) Awaited() (n int) {
	now, crowd := clock.Now(), sv.ClientsReturn()
	sv.mu.Lock()
	defer sv.mu.Unlock()
	for _, lists := range sv.absent {
		for _, l := range lists {
			if until := l.absence.awaitedUntil; now < until || until != 0 && crowd && l.client.Resumes() {
				n++
			}
		}
	}
	return n
}

// ClientsReturn reports whether a client with resume has fetched its list a moment ago, so that others may follow.
func (sv *Service) ClientsReturn() bool { return clock.Now() < time.Duration(sv.crowdUntil.Load()) }

// find returns the lists that a returning client asks for, the oldest first, and keeps them for the time of that return.
// A ticket names one list. A client without resume has several if it had to move again during a return.
//
// A list that was fetched counts in no sender's result, and relies on the next session for that. So it is void once that
// session's node has ended: it may have messages whose senders were told that nobody was there.
func (sv *Service) find(k listKey) (found []*List) {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	for _, l := range sv.absent[k.Client] {
		if k.Epoch != 0 && l.absence.epoch >= k.Epoch { // the request is late, and this list is for a later session
			continue
		}
		if a := l.absence; l.matches(k) && (a.awaitedUntil != 0 || sv.lives(a.fetcher)) {
			a.awaitedUntil = clock.Now() + l.client.holdTime()
			a.keptUntil = max(a.keptUntil, a.awaitedUntil)
			l.settled.Store(false)
			found = append(found, l)
		}
	}
	return found
}

// fetched notes that the next session of a client with resume has the list. The list stays, because that session's
// connection may break before the client has its new ticket.
func (sv *Service) fetched(l *List, by wire.NodeID) {
	incarnation, _ := sv.cfg.Table.Incarnation(by)
	sv.crowdUntil.Store(int64(clock.Now() + crowdTime))
	sv.mu.Lock()
	defer sv.mu.Unlock()
	l.absence.awaitedUntil, l.absence.fetcher = 0, source{by, incarnation}
	l.settled.Store(true)
}

func (sv *Service) end(l *List) {
	id := l.client.member.Client()
	sv.mu.Lock()
	if r := l.absence.retention; r != nil {
		r.end(nil)
	}
	if sv.absent[id] = slices.DeleteFunc(sv.absent[id], func(o *List) bool { return o == l }); len(sv.absent[id]) == 0 {
		delete(sv.absent, id)
		sv.absentIDs.Delete(id, 0)
	}
	sv.mu.Unlock()
	l.free()
	l.client.member.End()
	l.client.endStored()
}

func (sv *Service) endIf(matches func(wire.ClientID) bool) {
	for _, l := range sv.absentLists() {
		if matches(l.client.member.Client()) {
			sv.end(l)
		}
	}
}

// sweepWhileInUse has no timer while the node has neither messages in its rings nor absent clients.
func (sv *Service) sweepWhileInUse() {
	for {
		select {
		case <-sv.memory.used:
		case <-sv.ctx.Done():
			return
		}
		for n, inUse := 1, true; inUse && clock.Sleep(sv.ctx, sweepEvery); n++ {
			inUse = sv.sweep(n%trimEvery == 0)
		}
	}
}

func (sv *Service) sweep(trim bool) (inUse bool) {
	now := clock.Now()
	kept, over := sv.sortAbsent(now)
	for _, l := range over {
		sv.end(l)
	}
	kept = sv.giveWayToLogins(kept)
	if trim {
		for _, l := range sv.allLists() {
			l.trim(now)
		}
		sv.memory.expire(now)
	}
	bytes := sv.memory.bytes()
	sv.cfg.Stats.Absent.Store(int64(len(kept)))
	sv.cfg.Stats.Bytes.Store(int64(bytes))
	return bytes > 0 || len(kept) > 0
}

// sortAbsent divides the lists of ended sessions.
func (sv *Service) sortAbsent(now time.Duration) (kept, over []*List) {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	kept = make([]*List, 0, sv.cfg.Stats.Absent.Load())
	for _, lists := range sv.absent {
		for i, l := range lists {
			if now >= l.absence.keptUntil || i < len(lists)-maxListsOfClient {
				over = append(over, l)
			} else {
				kept = append(kept, l)
			}
		}
	}
	return kept, over
}

func (sv *Service) followLogins() {
	defer sv.logins.Close()
	for {
		e, err := sv.logins.Next(sv.ctx)
		switch {
		case err != nil:
			return
		case e.Kind != raftfsm.Resync:
			sv.noteLogin(e.Route)
		default:
			for _, l := range sv.absentLists() {
				if route, online := sv.cfg.Table.Lookup(l.client.member.Client()); online {
					sv.noteLogin(route)
				}
			}
		}
	}
}

// noteLogin ends the lists of a client that another instance has replaced. A client without resume that is back fetches
// its list at once or never.
func (sv *Service) noteLogin(route raftfsm.Route) {
	var replaced []*List
	sv.mu.Lock()
	for _, l := range sv.absent[route.Client] {
		switch a := l.absence; {
		case route.Epoch <= a.epoch || l.client.handsOver:
		case route.Session.Instance != l.client.instance():
			replaced = append(replaced, l)
		case !l.client.Resumes():
			a.keptUntil = min(a.keptUntil, clock.Now()+moveHold)
		}
	}
	sv.mu.Unlock()
	for _, l := range replaced {
		sv.end(l)
	}
}

// giveWayToLogins ends the lists for which the limit of sessions has no place, and returns the others. The tenant with
// the most lists loses its oldest one first.
func (sv *Service) giveWayToLogins(lists []*List) []*List {
	free := max(sv.cfg.Gateway.FreeSessions(), 0)
	if len(lists) <= free {
		return lists
	}
	sv.mu.Lock()
	slices.SortFunc(lists, func(a, b *List) int { return cmp.Compare(b.absence.keptUntil, a.absence.keptUntil) })
	sv.mu.Unlock()
	newer, count := map[*List]int{}, map[*ring]int{} // lists of the same tenant
	for _, l := range lists {
		newer[l] = count[l.ring]
		count[l.ring]++
	}
	slices.SortFunc(lists, func(a, b *List) int { return cmp.Compare(newer[a], newer[b]) })
	for _, l := range lists[free:] {
		sv.end(l)
	}
	return lists[:free]
}
