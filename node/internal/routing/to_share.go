package routing

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/routing/ownership"
	"imroute/raftfsm"
)

// A share has two rows in the table: see filter.Stored. Between nodes, Forward.Share names the first
// row if only its members may take the message, and the second row if those of both may.

// shares is the state that offers share.
type shares struct {
	tasks   atomic.Int64 // offers that wait for the next round, or for the store
	kinds   turns        // clean and stored members
	nodes   turns
	members turns
	passed  SeenStored // messages for which this node is the pinned one
}

// rowsOfShare returns the rows whose members may take m. The second one may be zero.
func rowsOfShare(m *wire.Forward) (first, second wire.Topic) {
	name, both := filter.CutStored(m.Share)
	first = wire.Topic{Tenant: m.Tenant, Kind: wire.TopicShare, Name: name}
	if both {
		second = wire.Topic{Tenant: m.Tenant, Kind: wire.TopicShare, Name: m.Share}
	}
	return first, second
}

// LiveShares returns the rows of the shares that have members outside the store. Those in live are
// for Publish to serve. A share that has stored members too is in mixed when it is their turn,
// and is then for the store to serve. mixed has at most most rows.
func (r *Router) LiveShares(tenant string, kind wire.Kind, topic string, most int) (live, mixed []string) {
	_, rows := r.matches(address{tenant: tenant, to: topic, kind: kind}, nil)
	share := func(row string) wire.Topic { return wire.Topic{Tenant: tenant, Kind: wire.TopicShare, Name: row} }
	for _, row := range rows {
		switch _, stored := filter.CutStored(row); {
		case stored:
		case slices.Contains(rows, filter.Stored(row)) && len(mixed) < most && r.storesTurn(share(row), share(filter.Stored(row))):
			mixed = append(mixed, row)
		default:
			live = append(live, row)
		}
	}
	return live, mixed
}

// choose returns a Forward.Share for each share that gets a message. It reuses the list of rows.
func (how *Publishing) choose(rows []string) []string {
	rows = append(rows, how.Expected...)
	chosen := rows[:0]
	for _, row := range rows {
		share, _ := filter.CutStored(row)
		if how.Serves != nil && !how.Serves(share) || !how.Pinned.allows(share) {
			continue
		}
		if !how.Stored {
			share = filter.Stored(share)
		}
		chosen = append(chosen, share)
	}
	slices.Sort(chosen)
	return slices.Compact(chosen)
}

// offer is a message to a share, on the sender's node. The nodes with members get it in turn, until
// one takes it. If all are busy, a second round has Forward.Again, with which members use all the room
// that they have. Then both are repeated after a pause. A sender that wants no outcome gets only the
// first round. One goroutine at a time works on an offer.
type offer struct {
	charge   *charge // if owned
	r        *Router
	g        *groupMessage // gets the outcome if it wants one
	m        wire.Forward
	owned    bool // m is a copy, and its bytes are reserved
	deadline time.Duration

	pin    *raftfsm.Holder  // the only node to ask, until it has answered; see pin.go
	next   []raftfsm.Holder // that this round has not tried
	busy   bool             // a node of this round had members, or may have
	rounds int
}

func (r *Router) toShare(g *groupMessage, share string) {
	o := &offer{r: r, g: g, m: g.m, deadline: g.deadline}
	o.m.Kind, o.m.Share, o.m.Epoch, o.m.Ref, o.m.Again = wire.ToShare, share, 0, 0, 0
	if g.publish {
		o.m.Ack = wire.AckNone // the node answers as soon as a session has taken it
	}
	if o.pin = g.pinned.node(share); o.pin != nil {
		o.m.Re = g.pinned.At
	}
	o.round()
}

// nodesInTurn returns the nodes with members for m. The one whose turn it is comes first.
func (r *Router) nodesInTurn(m *wire.Forward) []raftfsm.Holder {
	first, second := rowsOfShare(m)
	clean, stored := r.Table.Holders(first, nil), r.Table.Holders(second, nil)
	if len(clean) <= 1 && len(stored) == 0 {
		return clean
	}
	var due raftfsm.Holder
	n := r.membersOf(first, clean)
	if turn := r.shares.nodes.next(first, n+r.membersOf(second, stored)); turn < n {
		due = clean[r.holderAt(first, clean, turn)]
	} else {
		due = stored[r.holderAt(second, stored, turn-n)]
	}
	nodes := distinct(append(clean, stored...))
	i := slices.Index(nodes, due)
	return slices.Concat(nodes[i:], nodes[:i])
}

func (o *offer) round() {
	o.busy = false
	if o.pin != nil {
		o.next = []raftfsm.Holder{*o.pin}
	} else {
		o.next = o.r.nodesInTurn(&o.m)
	}
	o.attempt()
}

// attempt hands the message to the next node, until one takes it. It does not block.
func (o *offer) attempt() {
	for len(o.next) > 0 {
		h := o.next[0]
		o.next = o.next[1:]
		code, open := o.hand(h)
		if open || o.settle(code) {
			return
		}
	}
	switch {
	case !o.busy:
		o.end(wire.Offline)
	case o.g.m.Ack == wire.AckNone, clock.Now() >= o.deadline, !o.own():
		o.end(wire.Overloaded)
	case o.m.Again == 0 && o.pin == nil:
		o.m.Again = 1
		o.round()
	default:
		o.m.Again = 0
		if code := o.r.start(&o.r.shares.tasks, o.wait); code != wire.None {
			o.end(code)
		}
	}
}

// hand gives the message to one node. It returns that node's answer, or open if Ended will get it.
func (o *offer) hand(h raftfsm.Holder) (code wire.Code, open bool) {
	r := o.r
	switch {
	case o.pin != nil && r.incarnationOver(h.Node, h.Incarnation): // only a pin names such a node for long
		return wire.NotOwner, false
	case !r.near(h.Node):
		return wire.NotReady, false
	}
	o.m.Incarnation = h.Incarnation
	if h.Node == r.Self && o.m.Ack == wire.AckNone && !r.private(addressOfShare(&o.m)) {
		return r.giveToShare(&o.m, nil, nil, false), false
	}
	if !o.own() {
		return wire.Overloaded, false
	}
	f := r.awaitPart(o, &o.m, o.deadline)
	if f == nil {
		return wire.Overloaded, false
	}
	r.inFlight.sending(f, h.Node, h.Incarnation)
	m := o.m
	m.Ref, m.LeftMS = f.ref, uint32(max((o.deadline-clock.Now())/time.Millisecond, 1))
	switch {
	case h.Node == r.Self:
		code = r.receiveForShare(&m, r, nil)
	case r.incarnationOver(h.Node, h.Incarnation): // NodeEnded may have come before sending
		code = wire.NotOwner
	default:
		code, _, _ = r.sendToNode(h.Node, wire.ClientID{Tenant: m.Tenant, ID: m.From}, &m, nil)
	}
	return code, code == wire.None || r.inFlight.take(f.ref) == nil
}

// own makes the offer independent of the sender's memory. It returns false if there is no room.
func (o *offer) own() bool {
	if !o.owned {
		if o.charge, o.owned = o.r.inFlight.reserve(&o.m, o.m.Bytes()); o.owned {
			o.m = o.m.Clone()
		}
	}
	if o.deadline == 0 {
		o.deadline = clock.Now() + publishTimeout
	}
	return o.owned
}

// Ended takes the answer of the node that has the message.
func (o *offer) Ended(_ uint64, out wire.Outcome) {
	if !o.settle(out.Code) {
		o.attempt()
	}
}

// settle ends the offer unless an answer leaves it to other nodes.
func (o *offer) settle(code wire.Code) (ended bool) {
	if o.pin != nil {
		code = o.afterPin(code)
	}
	nodeEnded := code == wire.Unknown && len(o.m.Props) > 0 && o.r.ctx.Err() == nil
	switch {
	case code == wire.NotReady, code == wire.Overloaded, code == wire.Unavailable:
		o.busy = true
		return false
	case code == wire.Offline, code == wire.NotOwner, nodeEnded && o.g.m.Ack == wire.AckOwner:
		return false
	case nodeEnded:
		code = wire.Delivered // perhaps, and it must not be delivered twice
	}
	o.end(code)
	return true
}

func (o *offer) wait() {
	pauses := backoff.Policy{First: 5 * time.Millisecond, Max: 250 * time.Millisecond}
	if !o.r.waiting.Sleep(o.r.ctx, pauses, o.rounds) {
		o.end(wire.Unknown)
		return
	}
	o.rounds++
	o.round()
}

func (o *offer) end(code wire.Code) {
	if o.owned {
		o.r.inFlight.release(o.charge, o.m.Bytes())
	}
	out := wire.Outcome{Code: code}
	switch {
	case code == wire.Delivered:
		o.r.stats.SharedTaken.Add(1)
		out.Count = 1
	case code != wire.Offline:
		o.r.stats.SharedRefused.Add(1)
	case len(o.m.Props) > 0:
		row, _ := rowsOfShare(&o.m)
		o.g.missShare(row.Name)
	}
	if o.g.m.Ack != wire.AckNone {
		groupPart{o.r, o.g}.end(o.m.Counter, out)
	}
}

// addressOfShare returns the address to which a share's message was sent.
func addressOfShare(m *wire.Forward) address {
	a := address{tenant: m.Tenant, to: m.To, kind: wire.ToTopic}
	if filter.IsGroup(m.To) {
		a.kind = wire.ToGroup
	}
	return a
}

// receiveForShare offers a message to the members of a share here. If it returns None, to gets the
// outcome. It does not block.
func (r *Router) receiveForShare(m *wire.Forward, to ownership.Receipt, cork *ownership.Cork) wire.Code {
	answer := func(m *wire.Forward, code wire.Code) {
		if code != wire.None { // otherwise the session answers
			to.Receipt(wire.ClientID{}, m.Ref, code)
		}
	}
	switch {
	case !valid(m):
		return wire.BadRequest
	case !r.private(addressOfShare(m)):
		answer(m, r.giveToShare(m, to, cork, false))
		return wire.None
	}
	charge, ok := r.inFlight.reserve(m, m.Bytes())
	if !ok {
		return wire.Overloaded
	}
	kept := m.Clone()
	code := r.start(&r.shares.tasks, func() {
		defer r.inFlight.release(charge, kept.Bytes())
		answer(&kept, r.giveToShare(&kept, to, nil, true))
	})
	if code != wire.None {
		r.inFlight.release(charge, kept.Bytes())
	}
	return code
}

// giveToShare gives m to the next member here that takes it. It returns Delivered, or None if that
// member's receipt will follow. In a private group it may wait for the store.
func (r *Router) giveToShare(m *wire.Forward, to ownership.Receipt, cork *ownership.Cork, private bool) wire.Code {
	l := r.Incarnation()
	switch {
	case l == nil || l.Number() != m.Incarnation:
		return wire.NotOwner
	case !r.Lease.Likely():
		return wire.NotReady
	case isPinned(m):
		return r.givePinned(m, func(m *wire.Forward) wire.Code { return r.giveToMember(l, m, to, cork, private) })
	}
	return r.giveToMember(l, m, to, cork, private)
}

func (r *Router) giveToMember(l *Incarnation, m *wire.Forward, to ownership.Receipt, cork *ownership.Cork, private bool) wire.Code {
	first, second := rowsOfShare(m)
	members := l.Topics.Members(first)
	if more := l.Topics.Members(second); len(more) > 0 {
		members = slices.Concat(members, more)
	}
	if len(members) == 0 {
		return wire.Offline
	}
	one := *m
	one.Share = first.Name
	if m.Ack == wire.AckNone {
		one.LeftMS = 0 // nobody waits for the session
	}
	ctx := r.ctx
	if private {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, admitTimeout)
		defer cancel()
	}
	refusal, start := wire.Offline, r.shares.members.next(first, len(members))
	for i := range members {
		s := members[(start+i)%len(members)]
		var code wire.Code
		if private {
			code = s.deliverPrivately(ctx, &one, to)
		} else {
			code, _ = s.Deliver(&one, to, cork)
		}
		switch {
		case code == wire.None && m.Ack == wire.AckNone:
			return wire.Delivered
		case code == wire.None:
			return wire.None
		case code == wire.Overloaded, code == wire.Unavailable:
			refusal = code
		}
	}
	return refusal
}

// deliverPrivately gives a message of a private group to a session that may read it.
func (m *Member) deliverPrivately(ctx context.Context, f *wire.Forward, to ownership.Receipt) (code wire.Code) {
	why := m.ifAdmitted(ctx, f.To, func() { code, _ = m.Deliver(f, to, nil) })
	if why != nil {
		return why.Code
	}
	return code
}
