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

// replayer is the session's part in a return, and implements replay.Queue. Session.mu guards it.
//
// Invariant: while holding is set, the session writes no message that a replay could have to precede. The end of the
// hold queues the missed messages and the held ones together, each once and in its sender's order.
type replayer struct {
	s        *Session
	link     replay.Link                     // fixed before the session opens
	forbids  func(*ownership.Multicast) bool // likewise; may be nil
	holding  bool
	held     []item   // admitted, and counted in the cost of outbox.dlv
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
func (r *replayer) UseReplay(link replay.Link) {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	if link != nil && r.s.Protocol() == nil {
		r.link = link
	}
}

// CheckReplayWith names the check that a missed message must pass again if it has waited for a bundle. forbids is called
// without the session's lock. Only Backend.Login may call CheckReplayWith, before it opens the session.
func (r *replayer) CheckReplayWith(forbids func(*ownership.Multicast) bool) {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	r.forbids = forbids
}

// beginHoldLocked precedes the welcome.
func (r *replayer) beginHoldLocked(welcome *wire.Frame) {
	if r.holding = r.link.Opened(r); r.holding && r.link.Resumes() {
		welcome.Resume = 1
	}
}

// addSharedLocked queues an admitted frame, or holds it back. It appends the receipts to be given.
func (r *replayer) addSharedLocked(it item, due []receipt) []receipt {
	if it.p != nil {
		it.p.listed = r.formerSessionCounts(it.multicast)
	}
	if it.multicast == nil || !r.holding {
		r.queueSharedLocked(it)
		return due
	}
	r.held = append(r.held, it)
	r.s.writer.setAside(&it)
	switch {
	case it.p == nil:
	case r.overdue:
		return r.answerHeldLocked(it.p, due)
	case !r.timed:
		r.timed = true
		r.s.g.cfg.clock.AfterFunc(heldResultWait, r.answerHeld)
	}
	return due
}

func (r *replayer) queueSharedLocked(it item) {
	if p := &r.position; it.multicast != nil {
		p.stored = max(p.stored, it.shared.Frame().At)
	}
	if list := r.list; list != nil && it.multicast != nil && list.Queued(it.multicast) {
		it.expires = 0
	}
	r.s.writer.dlv.addShared(it)
}

// answerHeldLocked tells a sender that the client has missed its message, as if it were still absent. The message stays.
func (r *replayer) answerHeldLocked(p *awaited, due []receipt) []receipt {
	if p.trace != nil {
		r.traceAbsent(new(*p.trace), true)
		p.trace = nil
	}
	return r.s.outcomes.resolveLocked(p, wire.Unavailable, due)
}

// canReorder reports whether an overtaken message can be admitted instead of causing a gap. During the hold, the
// session has written no message to many, and endHoldLocked restores each sender's order.
func (r *replayer) canReorder(o *offer) bool {
	return o.multicast != nil && o.ack != wire.AckNone && r.holding && r.link.Resumes()
}

// multicastRefusedLocked returns the result for the sender of a message that was not admitted with this code.
func (r *replayer) multicastRefusedLocked(o *offer, code wire.Code) wire.Code {
	code = r.listRefusedLocked(o, code)
	if code != wire.None && code != wire.NotOwner && code != wire.Gone && r.formerSessionCounts(o.multicast) {
		return ownership.CountedElsewhere
	}
	return code
}

// listRefusedLocked adds such a message to the list or voids the ticket, and returns what it means for this session.
func (r *replayer) listRefusedLocked(o *offer, code wire.Code) wire.Code {
	s := r.s
	if code == wire.Overloaded || code == wire.OutOfOrder && s.dedupe.hasEarlier(o.id) || code == wire.None && r.wasOvertaken(o) {
		r.voidTicketLocked()
	}
	if code != wire.NotOwner || s.epoch == 0 {
		return code
	}
	list := r.listLocked()
	if list != nil {
		list.Add(o.multicast)
	}
	if list != nil && list.Expected() && list.FetcherHoldsID() && isCounted(o.multicast) {
		return ownership.CountedElsewhere
	}
	if list != nil && list.Expected() || !s.closing { // the latter is handing its id over
		r.traceAbsent(o.trace, list != nil)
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
func (r *replayer) formerSessionCounts(c *ownership.Multicast) bool {
	return c != nil && c.ChosenAt != 0 && r.link.ReturnedAfter(c.ChosenAt)
}

// wasOvertaken reports whether a message without ack was dropped as a repeat although the client lacks it. The
// session remembers only the last id of such messages, and a later one can come first if their sender moves.
func (r *replayer) wasOvertaken(o *offer) bool {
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
func (r *replayer) ListStored(c *ownership.Multicast) {
	s := r.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.list == nil && !s.closing && s.move.unread != withoutSync {
		r.list = r.link.NewList()
	}
	if list := r.listLocked(); list != nil {
		list.Add(c)
	}
}

// ReportLoss gives a client with resume a gap, now or at its return.
func (r *replayer) ReportLoss() {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	r.voidTicketLocked()
}

// listLocked returns the session's list, or nil. One that was asked to move gets its list when it first needs it.
func (r *replayer) listLocked() *replay.List {
	if r.list == nil && !r.s.closing && !r.link.Resumes() && r.movesLocked() {
		r.list = r.link.NewList()
	}
	return r.list
}

// movesLocked reports whether a drain, a rebalance or a handover takes the session's id elsewhere.
func (r *replayer) movesLocked() bool {
	s := r.s
	switch {
	case s.phase != open || s.carrier != nil: // a holder's next connection has another id
		return false
	case s.HandsOver():
		return s.move.moves()
	}
	return s.role.movesWith.liveness.askedToGo.Load()
}

// closeListLocked precedes the end of the session. What was held back is then unwritten like any other message.
func (r *replayer) closeListLocked(code wire.Code) {
	s := r.s
	r.endHoldLocked(nil)
	if list := r.listLocked(); list != nil && s.HandsOver() && !r.movesLocked() {
		list.Discard()
		r.list = nil
	} else if list != nil {
		list.Heard(s.g.now() - time.Duration(s.role.connection.liveness.heard.Load()))
		if !list.Close(s.epoch, code) {
			r.list = nil
		}
	}
}

// keepUnwrittenLocked adds the messages of a chunk to the list of a session that moves. After a failed write the client
// may have some of them, and its SDK drops those.
func (r *replayer) keepUnwrittenLocked(c *chunk) {
	if list := r.listLocked(); list != nil {
		for _, it := range c.items {
			if multicast := r.inWrite.current(it.multicast); multicast != nil {
				list.Unwritten(multicast)
			}
		}
	}
}

// voidTicketLocked follows when a message that a replay concerns was dropped.
func (r *replayer) voidTicketLocked() {
	switch {
	case r.holding:
		r.overflowed = true
	case r.list != nil && r.list.Void():
		r.s.g.cfg.clock.AfterFunc(gapDelay, r.ReportGap)
	}
}

func (r *replayer) queueTicketLocked(gap bool) {
	s := r.s
	f := wire.Frame{Type: wire.TypeResume, Ticket: r.list.NewTicket()}
	if gap {
		f.Gap = 1
		r.link.CountGap()
		r.traceSession(admin.TraceMissed, "live broadcasts may be missing")
	}
	_ = s.writer.dlv.addTo(s.out.chunkFor(&s.writer.dlv, s.conn.Size(&f)), s.conn.Codec, &f) // fails only for a type without a name
	s.out.wakeLocked()
}

func (r *replayer) answerHeld() {
	var due []receipt
	r.s.mu.Lock()
	r.overdue = true
	for _, it := range r.held {
		if it.p != nil {
			due = r.answerHeldLocked(it.p, due)
		}
	}
	r.s.mu.Unlock()
	sendReceipts(due)
}

func (r *replayer) Paused() bool {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	return r.s.move.isPaused()
}

func (r *replayer) ReportGap() {
	s := r.s
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closing:
	case s.writer.dlv.cost > ampleTimes*s.g.cfg.queueMost: // reports must not pile up either
		s.g.cfg.clock.AfterFunc(gapDelay, r.ReportGap)
	default:
		r.queueTicketLocked(true)
	}
}

// DropReplay takes what is left of the missed messages out of the queue, and reports a gap. It spares a session without
// resume, which could not learn of the loss, and may be as slow as it likes (G12).
func (r *replayer) DropReplay() {
	s := r.s
	dropped := false
	s.mu.Lock()
	resumes := r.link.Resumes()
	for _, c := range s.writer.dlv.chunks {
		for i := range c.items {
			if it := &c.items[i]; it.replayed && resumes {
				it.expires, c.expires, dropped = expiredAlready, expiredAlready, true
			}
		}
	}
	if dropped {
		r.voidTicketLocked()
	}
	s.mu.Unlock()
	if dropped {
		s.writer.expireParked(s.g.now())
	}
}

func (r *replayer) Release(missed []*ownership.Multicast, gap bool) (taken bool) {
	return r.s.out.release(missed, gap)
}

// release ends the hold at once.
func (r *replayer) release(missed []*ownership.Multicast, gap bool) (taken bool) {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	return r.releaseLocked(missed, gap)
}

func (r *replayer) releaseLocked(missed []*ownership.Multicast, gap bool) (taken bool) {
	if !r.holding {
		return false
	}
	missed, due := r.inheritLocked(missed)
	r.s.outcomes.sendReceiptsLater(due)
	items, complete := r.admitMissedLocked(missed)
	if len(items) > 0 {
		r.traceSession(admin.TraceReplayed, fmt.Sprintf("messages from its former session: %d", len(items)))
	}
	if r.link.Resumes() {
		r.list = r.link.NewList()
		r.queueTicketLocked(gap || !complete || r.overflowed)
	}
	r.endHoldLocked(items)
	r.s.out.wakeTogetherLocked(nil)
	return true
}

// bytesIn returns the part of the backlog that a chunk has.
func (r *replayer) bytesIn(c *chunk) (bytes int) {
	for i := 0; r.backlog > 0 && i < len(c.items); i++ {
		if c.items[i].replayed {
			bytes += c.items[i].size
		}
	}
	return bytes
}

// recount follows when the replay's messages in the queue have grown or shrunk by these bytes.
func (r *replayer) recount(bytes int) { r.backlog += bytes }

// wrote follows the attempt to write a chunk.
func (r *replayer) wrote(c *chunk) {
	r.inWrite = inWrite{}
	r.shrink(r.backlog - r.bytesIn(c))
}

// shrink notes that at most these bytes of the replay are left in the queue.
func (r *replayer) shrink(left int) {
	if r.backlog = max(0, min(r.backlog, left)); r.backlog == 0 && r.written != nil {
		close(r.written)
		r.written = nil
	}
}

// writtenSignal returns a channel that is closed when the backlog is empty.
func (r *replayer) writtenSignal() <-chan struct{} {
	if r.written == nil {
		r.written = make(chan struct{})
	}
	written := r.written
	r.shrink(r.backlog)
	return written
}

// ReplayWritten returns a channel that is closed once the messages of the client's former session have left the queue.
func (r *replayer) ReplayWritten() <-chan struct{} {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	return r.writtenSignal()
}

// admitMissedLocked counts the missed messages like held ones. If a message is held too, the held copy takes its place
// among them, because that gives its sender a receipt.
func (r *replayer) admitMissedLocked(missed []*ownership.Multicast) (items []item, complete bool) {
	s := r.s
	if len(missed) == 0 || s.move.isPaused() {
		return nil, true
	}
	known, held := map[wire.MessageID]bool{}, map[wire.MessageID]item{}
	for _, it := range r.held {
		held[replay.IDOf(it.multicast)] = it
	}
	complete = !r.removals.overflowed
	for _, c := range missed {
		if c = r.removals.apply(s.client.Tenant, c); c == nil || known[replay.IDOf(c)] {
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
		if len(f.Payload) > s.g.cfg.MaxPayload || !s.writer.hasRoomLocked(&o) {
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
		s.writer.setAside(&it)
		r.backlog += it.size
		r.position.replayed = max(r.position.replayed, f.At)
		items = append(items, it)
	}
	r.held = slices.DeleteFunc(r.held, func(it item) bool {
		id := replay.IDOf(it.multicast)
		return known[id] && held[id].multicast == it.multicast
	})
	return items, complete
}

// endHoldLocked queues the missed and the held messages, if the session holds any back.
func (r *replayer) endHoldLocked(missed []item) {
	if !r.holding {
		return
	}
	items := append(missed, r.held...)
	r.holding, r.held, r.removals = false, nil, removals{}
	sortBySender(items)
	for _, it := range items {
		r.s.writer.forget(&it)
		r.queueSharedLocked(it)
	}
}

// sortBySender restores the order of each sender's messages. The former node and this one have got them over different
// lanes, so either may have been ahead. Stored messages only move forward and live ones only back, so no live message
// passes a stored one that it has followed at its node.
func sortBySender(items []item) {
	given := slices.Clone(items)
	idAt := func(i int) wire.MessageID { return replay.IDOf(given[i].multicast) }
	waiting := map[uint64][]int{} // indexes, by sender
	for i := range given {
		sender := idAt(i).Instance
		waiting[sender] = append(waiting[sender], i)
	}
	for _, sent := range waiting {
		slices.SortStableFunc(sent, func(a, b int) int { return cmp.Compare(idAt(a).Counter, idAt(b).Counter) })
	}
	sorted := items[:0]
	for i := range given {
		id := idAt(i)
		isDue := func(next int) bool {
			if id.Instance == replay.StoredSender {
				return idAt(next).Counter <= id.Counter
			}
			return next <= i
		}
		sent := waiting[id.Instance]
		for ; len(sent) > 0 && isDue(sent[0]); sent = sent[1:] {
			sorted = append(sorted, given[sent[0]])
		}
		waiting[id.Instance] = sent
	}
}
