package routing

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ownership"
	"imroute/raftfsm"
)

// groupMessage is a message to many on the sender's node: to a group, to all clients, to all others
// or to a prefix. Each node that may have recipients gets the message once and fans it out
// (fanout.go). There is no retry: a client that is between two nodes depends on its replay list.
type groupMessage struct {
	charge      *charge      // while it is in a queue
	incarnation *Incarnation // of the sender, if the message waits; see incarnationOf
	tally
	sender   Sender
	m        wire.Forward
	deadline time.Duration

	returning uint32       // see returningRecipients
	chosenIn  *Incarnation // that chose the targets; nil for a publish

	publish  bool
	pinned   *Pinned  // or nil
	unserved []string // rows of the shares that had no member; guarded by the tally's mu
}

func (g *groupMessage) missShare(row string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.unserved = append(g.unserved, row)
}

// groupQueues keeps one sender's messages to one address in order while one of them waits for a
// linearizable read. The read is needed if the sender asks for the outcome. Then the message must
// reach every client that had joined before.
type groupQueues struct {
	unconfirmed atomic.Int64 // see confirmLater

	tasks atomic.Int64 // running
	mu    sync.Mutex
	by    map[uint64][]*groupMessage // by the sender's instance for the address (wire.MulticastSender)
}

// sendToMany sends m at once, or queues it behind a linearizable read.
func (r *Router) sendToMany(s Sender, m *wire.Forward, timeout time.Duration) {
	m.Instance, m.LeftMS = wire.MulticastSender(m.Instance, m.Kind, m.To), uint32(timeout/time.Millisecond)
	qs := &r.groups
	qs.mu.Lock()
	waiting, queued := qs.by[m.Instance]
	if m.Ack == wire.AckNone && !queued {
		qs.mu.Unlock()
		r.toNodes(s, m, clock.Now()+timeout)
		return
	}
	code := wire.Overloaded
	if charge, ok := r.inFlight.reserve(m, len(m.Payload)); ok {
		g := &groupMessage{charge: charge, sender: s, m: m.Clone(), incarnation: r.incarnationOf(s), deadline: clock.Now() + timeout}
		if code = wire.None; !queued {
			code = r.start(&qs.tasks, func() { r.runGroupQueue(g.m.Instance) })
		}
		if code == wire.None {
			qs.by[g.m.Instance] = append(waiting, g)
		} else {
			r.inFlight.release(charge, len(m.Payload))
		}
	}
	qs.mu.Unlock()
	if code != wire.None {
		r.tell(s, m.Counter, refusedWith(code))
	}
}

// next takes all messages of a queue. An empty queue ends.
func (qs *groupQueues) next(instance uint64) []*groupMessage {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	all := qs.by[instance]
	if len(all) == 0 {
		delete(qs.by, instance)
	} else {
		qs.by[instance] = nil
	}
	return all
}

// runGroupQueue sends the messages of a queue in order. One read serves all messages that were
// queued before it began.
func (r *Router) runGroupQueue(instance uint64) {
	for all := r.groups.next(instance); len(all) > 0; all = r.groups.next(instance) {
		for len(all) > 0 {
			asks := slices.IndexFunc(all, func(g *groupMessage) bool { return g.m.Ack != wire.AckNone })
			if asks == 0 && !r.refreshFor(all) {
				all = r.endOverdue(all)
				continue
			}
			if asks <= 0 { // no message asks for an outcome, or the read has covered all that do
				asks = len(all)
			}
			for _, g := range all[:asks] {
				r.leaveQueue(g)
			}
			all = all[asks:]
		}
	}
}

// refreshFor reads until the last deadline of the messages that ask for an outcome.
func (r *Router) refreshFor(all []*groupMessage) bool {
	var last time.Duration
	for _, g := range all {
		if g.m.Ack != wire.AckNone {
			last = max(last, g.deadline)
		}
	}
	ctx, cancel := context.WithTimeout(r.ctx, last-clock.Now())
	defer cancel()
	return r.Quorum.Refresh(ctx) == nil
}

// leaveQueue sends g. If g may no longer leave, leaveQueue ends it instead.
func (r *Router) leaveQueue(g *groupMessage) {
	r.inFlight.release(g.charge, len(g.m.Payload))
	if r.awaitSender(g.sender, g.incarnation, g.deadline) {
		g.m.LeftMS = uint32(max((g.deadline-clock.Now())/time.Millisecond, 1))
		r.toNodes(g.sender, &g.m, g.deadline)
		return
	}
	o := wire.Outcome{Code: wire.Unavailable, Text: "the recipients were not located within the time-out"}
	if clock.Now() < g.deadline {
		o.Text = textSenderGone
	}
	if r.ctx.Err() != nil {
		o = refusedWith(wire.Unknown)
	}
	r.tell(g.sender, g.m.Counter, o)
}

// endOverdue ends the messages past their deadlines after a failed read, and returns the others
// after a short pause. When the router ends, it ends all.
func (r *Router) endOverdue(all []*groupMessage) []*groupMessage {
	stop := !clock.Sleep(r.ctx, 5*time.Millisecond)
	return slices.DeleteFunc(all, func(g *groupMessage) bool {
		if stop {
			g.deadline = 0
		}
		over := g.deadline <= clock.Now()
		if over {
			r.leaveQueue(g)
		}
		return over
	})
}

// targets returns the incarnations that a message goes to, and the rows of the shares that match.
// out is empty, and its memory is used.
func (r *Router) targets(m *wire.Forward, out []raftfsm.Holder) (_ []raftfsm.Holder, shares []string) {
	switch a := addressOf(m); a.kind {
	case wire.ToGroup:
		return r.matches(a, r.holdersOf(a.group(), out))
	case wire.ToTopic:
		return r.matches(a, out)
	}
	for _, n := range r.Table.Nodes() {
		if n.State != raftfsm.Down {
			out = append(out, raftfsm.Holder{Node: n.ID, Incarnation: n.Incarnation})
		}
	}
	return out, nil
}

// holdersOf returns the incarnations that have a member of t. This node is included if it has a
// member, even if the table does not say so. A client that was told "joined" must reach itself.
// out is empty, and its memory is used.
func (r *Router) holdersOf(t wire.Topic, out []raftfsm.Holder) []raftfsm.Holder {
	out = r.Table.Holders(t, out)
	known := slices.ContainsFunc(out, func(h raftfsm.Holder) bool { return h.Node == r.Self })
	if l := r.Incarnation(); l != nil && !known && l.Topics.Count(t) > 0 {
		out = append(out, raftfsm.Holder{Node: r.Self, Incarnation: l.Number()})
	}
	return out
}

// someHolders is room for the nodes of most topics.
type someHolders [8]raftfsm.Holder

var holdersPool = sync.Pool{New: func() any { return new(someHolders) }}

// toNodes hands a message to every node that may have recipients.
func (r *Router) toNodes(s Sender, m *wire.Forward, deadline time.Duration) {
	defer r.sending.begin().Add(-1)
	room := holdersPool.Get().(*someHolders)
	defer holdersPool.Put(room)
	incarnation, chosenAt := r.Incarnation(), r.Table.Applied()
	to, shares := r.targets(m, room[:0])
	if m.Ack == wire.AckNone && len(shares) == 0 { // nothing outlives the call
		r.withoutAck(s, m, to, nil)
		return
	}
	g := &groupMessage{sender: s, m: *m, deadline: deadline}
	if m.Ack != wire.AckNone {
		g.chosenIn, g.returning = incarnation, r.returningRecipients(m)
		if !skipsWholeSender(m) {
			g.m.Epoch = wire.Epoch(chosenAt) // see ownership.Multicast.ChosenAt
		}
	}
	r.toTargets(g, to, new(Publishing).choose(shares), nil)
}

// withoutAck hands nodes a message whose sender learns only of failures.
func (r *Router) withoutAck(s Sender, m *wire.Forward, to []raftfsm.Holder, mayWait func() bool) {
	m.Ref = 0
	failed := wire.None
	for _, h := range to {
		if code := r.toNodeWaiting(m, h, mayWait); code != wire.None && code != wire.NotOwner {
			failed = code
			r.noteFailure(h.Node, m, code)
		}
	}
	if failed != wire.None {
		r.tell(s, m.Counter, wire.Outcome{Code: failed, Text: "refused by a node on the way"})
	}
}

// toTargets hands a message to nodes and shares. mayWait is Publishing.MayWait.
func (r *Router) toTargets(g *groupMessage, to []raftfsm.Holder, shares []string, mayWait func() bool) {
	m := &g.m
	g.open = len(to) + len(shares)
	for _, share := range shares {
		r.toShare(g, share)
	}
	if m.Ack == wire.AckNone {
		r.withoutAck(g.sender, m, to, mayWait)
		return
	}
	if len(to)+len(shares) == 0 { // the linearizable read proved this; a publish needs none
		r.tell(g.sender, m.Counter, wire.Outcome{Code: wire.Offline})
		return
	}
	counter, part := m.Counter, groupPart{r, g}
	for _, h := range to {
		f := r.awaitPart(part, m, g.deadline)
		if f == nil {
			m.Incarnation = h.Incarnation
			r.noteFailure(h.Node, m, wire.Overloaded)
			part.Ended(counter, wire.Outcome{Code: wire.Overloaded})
			continue
		}
		r.inFlight.sending(f, h.Node, h.Incarnation)
		m.Ref = f.ref
		code := wire.NotOwner // NodeEnded may have come before sending
		if h.Node == r.Self || !published(m) || !r.incarnationOver(h.Node, h.Incarnation) {
			code = r.toNodeWaiting(m, h, mayWait)
		}
		if code != wire.None {
			r.noteFailure(h.Node, m, code)
			r.inFlight.refused(f.ref, h.Node)
			r.answered(h.Node, wire.Status{Ref: f.ref, Code: code})
		}
	}
	m.Payload, m.Props = nil, nil // g lives until the outcome is known, and its bytes are not reserved any more
}

func skipsWholeSender(m *wire.Forward) bool {
	return m.Kind == wire.ToOthers && m.Epoch == wire.WholeSender
}

// toNode hands m to one node. It returns None if the node, or the lane to it, took m.
func (r *Router) toNode(m *wire.Forward, h raftfsm.Holder) wire.Code {
	if m.Incarnation = h.Incarnation; !skipsWholeSender(m) && (m.Ack == wire.AckNone || published(m)) {
		m.Epoch = 0
	}
	if h.Node == r.Self {
		cork := corks.Get().(*ownership.Cork)
		defer uncork(cork)
		return r.receiveForMany(m, 0, r.replyHere, cork)
	}
	// All messages to an address use one lane, and so do all publishes of a sender. A slash would be
	// taken for the separator of a device.
	key := wire.ClientID{Tenant: m.Tenant, ID: m.From}
	if published(m) {
		r.stamp(m)
	} else {
		key.ID = strings.ReplaceAll(m.To, "/", "|")
	}
	code, _, _ := r.sendToNode(h.Node, key, m, nil)
	return code
}

// groupPart is the part of a groupMessage that went to one node.
type groupPart struct {
	r *Router
	*groupMessage
}

// Ended takes the number of recipients that one node reached. The last node's answer completes the
// outcome of the message.
func (p groupPart) Ended(counter uint64, o wire.Outcome) {
	if p.publish && o.Code == wire.Unknown && p.r.ctx.Err() == nil {
		o.Code = wire.NotOwner // the node has ended, and its subscriptions with it
	}
	p.end(counter, o)
}

// end takes the outcome of a node or a share.
func (p groupPart) end(counter uint64, o wire.Outcome) {
	if !p.add(o) {
		return
	}
	sum := p.sum
	if p.publish {
		sum.Missed = wire.Missed{Count: uint32(len(p.unserved)), IDs: p.unserved}
	}
	switch {
	case sum.Code == wire.Overloaded && p.publish && p.found: // a refusal would say that nobody has it
		sum.Code, sum.Text = wire.Unknown, "a node has no capacity for the message, and others have delivered it"
	case sum.Code.IsRefusal() && !p.publish && p.found:
		sum.Code, sum.Text = wire.Unknown, "some nodes answered "+sum.Code.String()+", and others have recipients: the count is theirs"
	case sum.Code != wire.None:
		sum.Text = "some nodes did not answer: the count leaves them out"
	case sum.Count > 0, p.publish && p.found:
		sum.Code = wire.Delivered
		sum.Missed.Count += p.returning
	case p.found:
		sum.Code, sum.Text = wire.Timeout, "there are recipients, but none was reached within the time-out"
	default:
		sum.Code = wire.Offline
	}
	if sum.Code == wire.Delivered && p.chosenIn != nil && (!p.r.Lease.Likely() || p.r.Incarnation() != p.chosenIn) {
		p.confirmLater(counter, sum)
		return
	}
	p.r.tell(p.sender, counter, sum)
}
