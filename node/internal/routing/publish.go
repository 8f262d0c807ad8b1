package routing

import (
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ownership"
	"imroute/raftfsm"
)

// Publishing has the settings of one Publish. The zero value serves all shares and never waits.
type Publishing struct {
	// Serves reports whether the share with this row gets the message. Nil: all do.
	Serves func(share string) bool
	// SharesOnly leaves out all other subscribers.
	SharesOnly bool
	// Stored leaves out the members of shares that get the message from the store.
	Stored bool
	// Expected are rows of shares that the outcome names as missed also if they no longer exist.
	Expected []string
	// Pinned makes sure that all attempts at a message reach only one member of a share. It may be nil.
	Pinned *Pinned
	// MayWait reports whether Publish may go on waiting for room on the way. Nil: it may not.
	MayWait func() bool
}

// Limits of a publish. The time-out is longer than it takes to end a dead node's incarnation.
const (
	publishTimeout = 30 * time.Second
	roomTimeout    = time.Second
	roomPoll       = time.Millisecond
)

// published tells a publish from other messages to groups.
func published(m *wire.Forward) bool {
	return len(m.Props) > 0 && (m.Kind == wire.ToGroup || m.Kind == wire.ToTopic)
}

// Publish sends a message of kind ToGroup or ToTopic, which must have Props. m is valid only during
// the call. It differs from a group message of Send in these ways:
//
//   - It needs no linearizable read, because a subscription is confirmed only once all nodes know it.
//   - All messages with one m.Instance keep their order, whatever their topics. They must be
//     published one at a time.
//   - With an m.Ack, s learns when all nodes have offered the message to their sessions. It does not
//     wait for writes. A node that ends meanwhile is no failure, since its sessions end with it.
//   - With AckClient, a share's message that a node may have taken goes to no other one.
//   - The outcome's Missed names the shares that nobody served.
//
// Sessions here may get the message before Publish returns.
func (r *Router) Publish(s Sender, m *wire.Forward, how Publishing) {
	r.stats.Published.Add(1)
	if r.Trace.On() {
		s = r.Follow(s, m, false)
	}
	defer r.sending.begin().Add(-1)
	room := holdersPool.Get().(*someHolders)
	defer holdersPool.Put(room)
	to, shares := r.targets(m, room[:0])
	shares = how.choose(shares)
	if how.SharesOnly {
		to = nil
	}
	if m.Ack == wire.AckNone && len(shares) == 0 { // the fast path: nothing outlives the call
		r.withoutAck(s, m, to, how.MayWait)
		return
	}
	g := &groupMessage{sender: s, m: *m, publish: true, pinned: how.Pinned}
	if m.Ack != wire.AckNone {
		g.m.LeftMS, g.deadline = uint32(publishTimeout.Milliseconds()), clock.Now()+publishTimeout
	}
	r.toTargets(g, to, shares, how.MayWait)
}

// toNodeWaiting is toNode, but waits a moment for room if the message may. That slows a publisher
// down to the speed of the cluster.
func (r *Router) toNodeWaiting(m *wire.Forward, h raftfsm.Holder, mayWait func() bool) wire.Code {
	code := r.toNode(m, h)
	if code != wire.Overloaded || mayWait == nil {
		return code
	}
	end := clock.Now() + roomTimeout
	for code == wire.Overloaded && clock.Now() < end && r.near(h.Node) {
		if !clock.Sleep(r.ctx, roomPoll) || !mayWait() {
			break
		}
		code = r.toNode(m, h)
	}
	return code
}

// maxDirect is the largest audience that gets a publish without a queue.
const maxDirect = 16

// deliverDirectly gives a publish to a small audience at once, unless an earlier one of its sender
// is still queued. It reports whether it did.
func (r *Router) deliverDirectly(l *Incarnation, m *wire.Forward, via wire.NodeID, reply func(wire.Status), cork *ownership.Cork) bool {
	a := addressOf(m)
	all := r.audienceOf(l, a)
	if all.size() > maxDirect || r.guarded(a, all) || r.fanout.has(queueOf(m)) {
		return false
	}
	st := wire.Status{Ref: m.Ref, Code: wire.Offline}
	r.giveDirectly(all, m, via, cork, func(code wire.Code) {
		if code == wire.None {
			st.Index++
		}
		if code != wire.NotOwner && code != wire.Gone {
			st.Code = wire.Delivered
		}
	})
	r.stats.FanoutArrived.Add(1)
	r.stats.FanoutReached.Add(st.Index)
	if m.Ack != wire.AckNone && m.Ref != 0 {
		reply(st)
	}
	return true
}

// giveDirectly gives m to each session, and reports its code. A single session copies m itself, which
// is cheaper than a shared frame. But only that frame is traced by its recipient.
func (r *Router) giveDirectly(all audience, m *wire.Forward, via wire.NodeID, cork *ownership.Cork, report func(wire.Code)) {
	switch size := all.size(); {
	case size == 0:
	case size == 1 && !r.Trace.On():
		report(codeOf(all.only().Deliver(unawaited(m), nil, cork)))
	default:
		multicast := ownership.NewMulticast(unawaited(m), 0, nil)
		multicast.Via = via
		for s := range all.each {
			report(s.DeliverMulticast(multicast))
		}
	}
}

// unawaited returns a publish as sessions get it. Nobody waits for them, so it has no ack and no
// deadline. m stays as it is, because the offers to shares read it meanwhile.
func unawaited(m *wire.Forward) *wire.Forward {
	if m.Ack == wire.AckNone && m.LeftMS == 0 {
		return m
	}
	plain := *m
	plain.Ack, plain.LeftMS = wire.AckNone, 0
	return &plain
}

// ToFilters gives a stored message of a group to the sessions here that only a filter subscribes to
// it. message is called if there are any. ToFilters does not block.
func (r *Router) ToFilters(group wire.Topic, message func() *wire.Shared) {
	a, l := address{tenant: group.Tenant, to: group.Name, kind: wire.ToGroup}, r.Incarnation()
	if l == nil || r.filtersFor(a) == nil || len(r.audienceOf(l, a).filtered) == 0 {
		return
	}
	frame := message()
	a.tenant, a.to = strings.Clone(a.tenant), strings.Clone(a.to)
	size := frame.Size() + fanoutCost
	if r.fanout.reserve(a, size) {
		r.fanout.add(a, &fanoutMessage{r: r, incarnation: l, address: a, bytes: size, stored: true, multicast: &ownership.Multicast{Frame: frame}})
	}
}
