package gateway

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/replay"
	"imroute/node/internal/transport"
)

// This file has the queue's part in package replay. It concerns only the items that have a cast.
//
// With resume, the client counts these frames, and the count is an index into the list. So each enters the list when it
// enters the queue, and none expires there. If one is dropped nevertheless, the ticket is void.

// replayState is the session's part in a return. Session.mu guards it.
//
// Invariant: while holding is set, the session writes no message that a replay could have to precede. The end of the
// hold queues the missed messages and the held ones together, each once and in its sender's order.
type replayState struct {
	link     replay.Link                     // fixed before the session opens
	forbids  func(*ownership.Multicast) bool // likewise; may be nil
	holding  bool
	held     []item   // admitted, and counted in the cost of Session.dlv
	removals removals // during the hold
	inWrite  inWrite
	list     *replay.List // nil: there is none

	position position

	timed      bool // answerHeld has its timer
	overdue    bool // that has fired, so no sender waits for the hold any more
	overflowed bool // a message was dropped during the hold

	// The replay's bytes count in package replay, once for all sessions, and not towards the limits of this queue.
	backlog int           // those bytes, as far as they are not written
	written chan struct{} // see ReplayWritten; nil: nobody waits
}

// noReplay is the replay.Link of a session that is connected with no other one.
type noReplay struct{}

func (noReplay) Resumes() bool             { return false }
func (noReplay) Opened(replay.Queue) bool  { return false }
func (noReplay) NewList() *replay.List     { return nil }
func (noReplay) ReturnedAfter(uint64) bool { return false }
func (noReplay) CountGap()                 {}
func (noReplay) AwaitDone()                {}

// heldResultWait is how long senders wait for a session that holds their messages back. Most holds are far shorter, but
// one lasts for seconds if the client's line falls silent during its return.
const heldResultWait = time.Second

// gapDelay lets the messages that a full queue drops in a row share one report.
const gapDelay = 500 * time.Millisecond

// UseReplay connects the session with its client's former and next ones. Only Backend.Login may call it, before it opens
// the session. It has no effect on a session of another protocol.
func (s *Session) UseReplay(link replay.Link) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if link != nil && s.Protocol() == nil {
		s.replay.link = link
	}
}

// CheckReplayWith names the check that a missed message must pass again if it has waited for a bundle. forbids is called
// without the session's lock. Only Backend.Login may call CheckReplayWith, before it opens the session.
func (s *Session) CheckReplayWith(forbids func(*ownership.Multicast) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replay.forbids = forbids
}

// beginHoldLocked precedes the welcome.
func (s *Session) beginHoldLocked(welcome *wire.Frame) {
	r := &s.replay
	if r.holding = r.link.Opened((*replayQueue)(s)); r.holding && r.link.Resumes() {
		welcome.Resume = 1
	}
}

// addSharedLocked queues an admitted frame, or holds it back. It appends the receipts to be given.
func (s *Session) addSharedLocked(it item, due []receipt) []receipt {
	r := &s.replay
	if it.p != nil {
		it.p.listed = r.formerSessionCounts(it.multicast)
	}
	if it.multicast == nil || !r.holding {
		s.queueSharedLocked(it)
		return due
	}
	r.held = append(r.held, it)
	s.dlv.cost += it.size + itemCost
	switch {
	case it.p == nil:
	case r.overdue:
		return s.answerHeldLocked(it.p, due)
	case !r.timed:
		r.timed = true
		s.g.cfg.clock.AfterFunc(heldResultWait, (*replayQueue)(s).answerHeld)
	}
	return due
}

func (s *Session) queueSharedLocked(it item) {
	if p := &s.replay.position; it.multicast != nil {
		p.stored = max(p.stored, it.shared.Frame().At)
	}
	if list := s.replay.list; list != nil && it.multicast != nil && list.Queued(it.multicast) {
		it.expires = 0
	}
	s.dlv.addShared(it)
}

// answerHeldLocked tells a sender that the client has missed its message, as if it were still absent. The message stays.
func (s *Session) answerHeldLocked(p *awaited, due []receipt) []receipt {
	if p.trace != nil {
		s.traceAbsent(new(*p.trace), true)
		p.trace = nil
	}
	return s.resolveLocked(p, wire.Unavailable, due)
}

// canReorder reports whether an overtaken message can be admitted instead of causing a gap. During the hold, the
// session has written no message to many, and endHoldLocked restores each sender's order.
func (r *replayState) canReorder(o *offer) bool {
	return o.multicast != nil && o.ack != wire.AckNone && r.holding && r.link.Resumes()
}

// multicastRefusedLocked returns the result for the sender of a message that was not admitted with this code.
func (s *Session) multicastRefusedLocked(o *offer, code wire.Code) wire.Code {
	code = s.listRefusedLocked(o, code)
	if code != wire.None && code != wire.NotOwner && code != wire.Gone && s.replay.formerSessionCounts(o.multicast) {
		return ownership.CountedElsewhere
	}
	return code
}

// listRefusedLocked adds such a message to the list or voids the ticket, and returns what it means for this session.
func (s *Session) listRefusedLocked(o *offer, code wire.Code) wire.Code {
	if code == wire.Overloaded || code == wire.OutOfOrder && s.dedupe.hasEarlier(o.id) || code == wire.None && s.replay.wasOvertaken(o) {
		s.voidTicketLocked()
	}
	if code != wire.NotOwner || s.epoch == 0 {
		return code
	}
	list := s.listLocked()
	if list != nil {
		list.Add(o.multicast)
	}
	if list != nil && list.Expected() && list.FetcherHoldsID() && isCounted(o.multicast) {
		return ownership.CountedElsewhere
	}
	if list != nil && list.Expected() || !s.closing { // the latter is handing its id over
		s.traceAbsent(o.trace, list != nil)
		return wire.Unavailable // it counts as missed
	}
	if list != nil || s.code.Class() == wire.Final && s.code != wire.Superseded {
		return wire.Gone // the list is no recipient any more, or the client will not return
	}
	return code
}

// isCounted reports whether the result of a message has numbers of recipients. That of an MQTT publish has none.
func isCounted(c *ownership.Multicast) bool { return len(c.Frame.Frame().Props) == 0 }

// formerSessionCounts reports whether a message chose its recipients before the client moved here. However late it
// comes, it has reached the former session or its list too, and the result counts the client there.
func (r *replayState) formerSessionCounts(c *ownership.Multicast) bool {
	return c != nil && c.ChosenAt != 0 && r.link.ReturnedAfter(c.ChosenAt)
}

// wasOvertaken reports whether a message without ack was dropped as a repeat although the client lacks it. The
// session remembers only the last id of such messages, and a later one can come first if their sender moves.
func (r *replayState) wasOvertaken(o *offer) bool {
	switch {
	case o.repeats != withoutResult || !r.link.Resumes():
		return false
	case r.holding:
		return !slices.ContainsFunc(r.held, func(it item) bool { return replay.IDOf(it.multicast) == o.id })
	}
	return r.list != nil && !r.list.Has(o.multicast)
}

// ListStored adds a change to the replay list of a session that uses sync, if it has one. The caller queues the change.
// A holder that syncs from its read marks leaves its backlog to its successor, so it needs the list before it moves.
func (s *Session) ListStored(c *ownership.Multicast) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := &s.replay; r.list == nil && !s.closing && s.handover.unread != withoutSync {
		r.list = r.link.NewList()
	}
	if list := s.listLocked(); list != nil {
		list.Add(c)
	}
}

// ReportLoss gives a client with resume a gap, now or at its return.
func (s *Session) ReportLoss() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.voidTicketLocked()
}

// listLocked returns the session's list, or nil. One that was asked to move gets its list when it first needs it.
func (s *Session) listLocked() *replay.List {
	r := &s.replay
	if r.list == nil && !s.closing && !r.link.Resumes() && s.movesLocked() {
		r.list = r.link.NewList()
	}
	return r.list
}

// movesLocked reports whether a drain, a rebalance or a handover takes the session's id elsewhere.
func (s *Session) movesLocked() bool {
	switch {
	case s.phase != open || s.carrier != nil: // a holder's next connection has another id
		return false
	case s.HandsOver():
		return s.handover.moves()
	}
	return s.role.movesWith.askedToGo.Load()
}

// closeListLocked precedes the end of the session. What was held back is then unwritten like any other message.
func (s *Session) closeListLocked(code wire.Code) {
	s.endHoldLocked(nil)
	if list := s.listLocked(); list != nil && s.HandsOver() && !s.movesLocked() {
		list.Discard()
		s.replay.list = nil
	} else if list != nil {
		list.Heard(s.g.now() - time.Duration(s.role.connection.heard.Load()))
		if !list.Close(s.epoch, code) {
			s.replay.list = nil
		}
	}
}

// keepUnwrittenLocked adds the messages of a chunk to the list of a session that moves. After a failed write the client
// may have some of them, and its SDK drops those.
func (s *Session) keepUnwrittenLocked(c *chunk) {
	if list := s.listLocked(); list != nil {
		for _, it := range c.items {
			if multicast := s.replay.inWrite.current(it.multicast); multicast != nil {
				list.Unwritten(multicast)
			}
		}
	}
}

// voidTicketLocked follows when a message that a replay concerns was dropped.
func (s *Session) voidTicketLocked() {
	switch r := &s.replay; {
	case r.holding:
		r.overflowed = true
	case r.list != nil && r.list.Void():
		s.g.cfg.clock.AfterFunc(gapDelay, (*replayQueue)(s).ReportGap)
	}
}

func (s *Session) queueTicketLocked(gap bool) {
	f := wire.Frame{Type: wire.TypeResume, Ticket: s.replay.list.NewTicket()}
	if gap {
		f.Gap = 1
		s.replay.link.CountGap()
		s.traceSession(admin.TraceMissed, "live messages to many may be missing")
	}
	_ = s.dlv.addTo(s.out.chunkFor(&s.dlv, s.conn.Size(&f)), s.conn.Codec, &f) // fails only for a type without a name
	s.out.wakeLocked()
}

// replayQueue implements replay.Queue.
type replayQueue Session

func (q *replayQueue) answerHeld() {
	var due []receipt
	q.mu.Lock()
	q.replay.overdue = true
	for _, it := range q.replay.held {
		if it.p != nil {
			due = (*Session)(q).answerHeldLocked(it.p, due)
		}
	}
	q.mu.Unlock()
	sendReceipts(due)
}

func (q *replayQueue) Paused() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.handover.refusal != wire.None
}

func (q *replayQueue) ReportGap() {
	s := (*Session)(q)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closing:
	case s.dlv.cost > ampleTimes*s.g.cfg.queueMost: // reports must not pile up either
		s.g.cfg.clock.AfterFunc(gapDelay, q.ReportGap)
	default:
		s.queueTicketLocked(true)
	}
}

// DropReplay takes what is left of the missed messages out of the queue, and reports a gap. It spares a session without
// resume, which could not learn of the loss, and may be as slow as it likes (G12).
func (s *Session) DropReplay() {
	dropped := false
	s.mu.Lock()
	resumes := s.replay.link.Resumes()
	for _, c := range s.dlv.chunks {
		for i := range c.items {
			if it := &c.items[i]; it.replayed && resumes {
				it.expires, c.expires, dropped = expiredAlready, expiredAlready, true
			}
		}
	}
	if dropped {
		s.voidTicketLocked()
	}
	s.mu.Unlock()
	if dropped {
		s.expireParked(s.g.now())
	}
}

func (q *replayQueue) Release(missed []*ownership.Multicast, gap bool) (taken bool) {
	return q.out.release(missed, gap)
}

// release ends the hold at once.
func (s *Session) release(missed []*ownership.Multicast, gap bool) (taken bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.releaseLocked(missed, gap)
}

func (s *Session) releaseLocked(missed []*ownership.Multicast, gap bool) (taken bool) {
	r := &s.replay
	if !r.holding {
		return false
	}
	missed, due := s.inheritLocked(missed)
	s.sendReceiptsLater(due)
	items, complete := s.admitMissedLocked(missed)
	if len(items) > 0 {
		s.traceSession(admin.TraceReplayed, fmt.Sprintf("messages from its former session: %d", len(items)))
	}
	if r.link.Resumes() {
		r.list = r.link.NewList()
		s.queueTicketLocked(gap || !complete || r.overflowed)
	}
	s.endHoldLocked(items)
	s.out.wakeTogetherLocked(nil)
	return true
}

// bytesIn returns the part of the backlog that a chunk has.
func (r *replayState) bytesIn(c *chunk) (bytes int) {
	for i := 0; r.backlog > 0 && i < len(c.items); i++ {
		if c.items[i].replayed {
			bytes += c.items[i].size
		}
	}
	return bytes
}

// shrink notes that at most these bytes of the replay are left in the queue.
func (r *replayState) shrink(left int) {
	if r.backlog = max(0, min(r.backlog, left)); r.backlog == 0 && r.written != nil {
		close(r.written)
		r.written = nil
	}
}

// writtenSignal returns a channel that is closed when the backlog is empty.
func (r *replayState) writtenSignal() <-chan struct{} {
	if r.written == nil {
		r.written = make(chan struct{})
	}
	written := r.written
	r.shrink(r.backlog)
	return written
}

// ReplayWritten returns a channel that is closed once the messages of the client's former session have left the queue.
func (s *Session) ReplayWritten() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.replay.writtenSignal()
}

// admitMissedLocked counts the missed messages like held ones. If a message is held too, the held copy takes its place
// among them, because that gives its sender a receipt.
func (s *Session) admitMissedLocked(missed []*ownership.Multicast) (items []item, complete bool) {
	if len(missed) == 0 || s.handover.refusal != wire.None {
		return nil, true
	}
	known, held := map[wire.MessageID]bool{}, map[wire.MessageID]item{}
	for _, it := range s.replay.held {
		held[replay.IDOf(it.multicast)] = it
	}
	complete = !s.replay.removals.overflowed
	for _, c := range missed {
		if c = s.replay.removals.apply(s.client.Tenant, c); c == nil || known[replay.IDOf(c)] {
			continue
		}
		id, f := replay.IDOf(c), c.Frame.Frame()
		known[id] = true
		if it, isHeld := held[id]; isHeld {
			if it.p != nil {
				it.p.listed = isCounted(c)
			}
			items = append(items, it)
			continue
		}
		o := offer{id: id, multicast: c, shared: c.Frame, room: transport.Ample, expires: s.expiryOfMulticast(c)} // without its size
		if len(f.Payload) > s.g.cfg.MaxPayload || !s.hasRoomLocked(&o) {
			s.g.st.drop(DropQueueFull, 1)
			complete = false
			continue
		}
		if state, sender, _ := s.dedupe.look(id.Instance, id.Counter); state == fresh && f.Seq == 0 { // a slow lane may still bring it
			o.repeats, o.sender = withoutResult, sender
		}
		s.describe(&o, f)
		it := s.acceptLocked(&o)
		it.size, it.replayed = s.conn.SharedSize(c.Frame, s.epoch), true
		s.dlv.cost += it.size + itemCost
		s.replay.backlog += it.size
		s.replay.position.replayed = max(s.replay.position.replayed, f.At)
		items = append(items, it)
	}
	s.replay.held = slices.DeleteFunc(s.replay.held, func(it item) bool {
		id := replay.IDOf(it.multicast)
		return known[id] && held[id].multicast == it.multicast
	})
	return items, complete
}

// endHoldLocked queues the missed and the held messages, if the session holds any back.
func (s *Session) endHoldLocked(missed []item) {
	r := &s.replay
	if !r.holding {
		return
	}
	items := append(missed, r.held...)
	r.holding, r.held, r.removals = false, nil, removals{}
	sortBySender(items)
	for _, it := range items {
		s.dlv.cost -= it.size + itemCost
		s.queueSharedLocked(it)
	}
}

// sortBySender restores the order of each sender's messages within the places that they have. The former node and this
// one have got them over different lanes, so either may have been ahead.
func sortBySender(items []item) {
	bySender := map[uint64][]item{}
	for _, it := range items {
		sender := replay.IDOf(it.multicast).Instance
		bySender[sender] = append(bySender[sender], it)
	}
	for _, sent := range bySender {
		slices.SortFunc(sent, func(a, b item) int {
			return cmp.Compare(replay.IDOf(a.multicast).Counter, replay.IDOf(b.multicast).Counter)
		})
	}
	for i, it := range items {
		sender := replay.IDOf(it.multicast).Instance
		items[i], bySender[sender] = bySender[sender][0], bySender[sender][1:]
	}
}
