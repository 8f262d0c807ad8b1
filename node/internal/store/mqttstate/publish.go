package mqttstate

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
)

// publish stores a message. s is the publisher's session, or nil.
func (b *batch) publish(op *Op, s *session, c *Publish) Answer {
	m, err := mqttmsg.Decode(c.Message)
	if err != nil || c.PacketID != 0 && (s == nil || !s.Persistent) {
		return Answer{Code: wire.BadRequest}
	}
	if c.PacketID != 0 && s.inbound[c.PacketID] != 0 {
		return Answer{Code: wire.OK, At: s.inbound[c.PacketID], Found: true, Repeat: true}
	}
	if len(c.Only) > 0 { // an earlier Publish was allowed, and has retained it
		m.Retain = false
	} else if !b.maySpeak(op.Client, m.Topic) {
		return Answer{Code: wire.Forbidden}
	}
	to := b.recipients(op.Client.Tenant, m, len(c.Message), c)
	needsSpace := to.count() > 0 || m.Retain && len(m.Payload) > 0
	if needsSpace && !b.fits(op, RowBytes+len(c.Message)) {
		return Answer{Code: wire.Full}
	}
	if op.StoreFull && c.PacketID != 0 && !m.Retain { // the id is a row too. Deleting frees more than that
		return Answer{Code: wire.Full}
	}
	at := b.next()
	queued := b.store(op.Client.Tenant, at, m, c.Message, to)
	if m.Retain {
		b.recents.record(op, c, m, at)
	}
	if c.PacketID != 0 {
		s.recordInbound(c.PacketID, at)
		b.set(s.packetKey(partInbound, c.PacketID), at)
	}
	if c.PacketID != 0 && len(c.Pins) > 0 {
		s.recordPins(c.PacketID, pinned{s.Epoch, c.Pins})
		b.set(s.packetKey(partPins, c.PacketID), s.pins[c.PacketID])
	}
	return Answer{Code: wire.OK, At: at, Found: queued > 0, Dropped: queued < to.count(), Vacant: b.vacant(op, c)}
}

func (b *batch) vacant(op *Op, c *Publish) (bits uint64) {
	if len(c.Mixed) == 0 {
		return 0
	}
	x, listeners := b.tenants[op.Client.Tenant], b.listenersFor(op, c)
	for i, row := range c.Mixed[:min(len(c.Mixed), MaxMixed)] {
		if x == nil || x.shares[row] == nil || x.shares[row].choose(0, listeners) == nil {
			bits |= 1 << i
		}
	}
	return bits
}

// repeated answers an op that has taken effect before. Only a message with a packet id still knows
// its At. Any other has not gone to live subscribers yet, so a new number serves as well. Repeat
// matters only for pins.
func (b *batch) repeated(op *Op, c *Command) Answer {
	switch {
	case c.Subscribe != nil:
		return Answer{Code: wire.OK, At: b.sessions[op.Client].unqueued(c.Subscribe)}
	case c.Publish == nil:
		return Answer{Code: wire.OK}
	}
	a := Answer{Code: wire.OK, Found: true, Vacant: b.vacant(op, c.Publish)}
	if id := c.Publish.PacketID; id != 0 {
		s := b.sessions[op.Client]
		if !s.heldBy(c.Epoch) { // the next connection may have repeated and released the message
			return Answer{Code: wire.NotOwner}
		}
		first, hasPins := s.pins[id]
		a.At, a.Repeat = s.inbound[id], (hasPins || len(c.Publish.Pins) > 0) && first.Epoch != c.Epoch
	}
	if a.At == 0 {
		a.At = b.next()
		if b.replaced(op, c) {
			return Answer{Code: wire.Unknown}
		}
	}
	return a
}

// recipient is a session that gets a message with a QoS above 0.
type recipient struct {
	session *session
	how     mqttmsg.Match
	share   *share        // nil: the subscriptions are its own
	member  *subscription // of share
	group   string        // see entry.Group
}

// audiences yields those of the filters that match a topic.
func (l *State) audiences(tenant, topic string) iter.Seq2[string, *audience] {
	x := l.tenants[tenant]
	if x == nil || strings.HasPrefix(topic, inboxPrefix) {
		return func(func(string, *audience) bool) {}
	}
	return x.filters.Matching(topic)
}

// recipients returns each session once for all its own subscriptions, and then one member of each
// share. It passes over the sessions that have no access to the group.
func (b *batch) recipients(tenant string, m *mqttmsg.Message, size int, c *Publish) (to recipients) {
	if m.QoS == 0 {
		return to
	}
	var plain []*audience
	var shares []*share
	for _, a := range b.audiences(tenant, m.Topic) {
		if len(c.Only) == 0 {
			plain = append(plain, a)
		}
		for _, group := range a.shares {
			if c.isFor(group) {
				shares = append(shares, group)
			}
		}
	}
	private := b.privateGroup(tenant, m.Topic)
	listeners := b.listenersOf(tenant, m)
	to = b.subscribers(plain, m, b.readersOf(Topic{tenant, m.Topic}), listeners)
	slices.SortFunc(shares, func(x, y *share) int { return strings.Compare(x.row, y.row) })
	for _, group := range shares {
		r := recipient{share: group, member: group.choose(size, listeners), group: private}
		if r.member == nil {
			continue
		}
		r.session = r.member.session
		r.how.Add(r.member.options(), m, r.session.ID)
		to.single = append(to.single, r)
	}
	return to
}

// subscribers returns the sessions whose plain subscriptions in some audiences queue a message.
func (b *batch) subscribers(in []*audience, m *mqttmsg.Message, readers, listeners eligible) (to recipients) {
	if len(in) == 0 {
		return to
	}
	slices.SortFunc(in, func(x, y *audience) int { return len(y.plain) - len(x.plain) })
	if to.expected = len(in[0].plain); b.defers && to.expected*len(in) >= minBroadcast {
		to.byMatch = map[string]*cohort{}
	}
	eachMatch(in[0], in[1:], m, func(s *session, how mqttmsg.Match) {
		if how.QoS > 0 && readers.has(s) && listeners.has(s) {
			to.add(s, how)
		}
	})
	to.finishCohorts()
	return to
}

func (c *Publish) isFor(group *share) bool {
	if len(c.Only) > 0 {
		return slices.Contains(c.Only, group.row)
	}
	return !slices.Contains(c.Served, group.row)
}

// match adds the plain subscriptions to the matches of their sessions, and new sessions to a list.
func (a *audience) match(sessions []*session, m *mqttmsg.Message) []*session {
	for _, sub := range a.plain {
		s := sub.session
		if s.match.Add(sub.options(), m, s.ID) && !s.matched {
			s.matched, sessions = true, append(sessions, s)
		}
	}
	return sessions
}

// choose returns the member whose turn it is, or nil if none is eligible. Those with space in their queues
// come first, and among them the connected ones.
func (g *share) choose(size int, among eligible) (best *subscription) {
	rank := func(sub *subscription) int {
		switch s := sub.session; {
		case !s.hasCapacity(size):
			return 2
		case !s.connected():
			return 1
		}
		return 0
	}
	for sub := range g.members {
		if !among.has(sub.session) {
			continue
		}
		if best == nil || cmp.Or(
			cmp.Compare(rank(sub), rank(best)), cmp.Compare(sub.Turn, best.Turn), cmp.Compare(sub.session.number, best.session.number),
		) < 0 {
			best = sub
		}
	}
	return best
}

// turn sends a member of a share to the end of the line. It precedes the entry that the member gets.
func (b *batch) turn(member *subscription) {
	member.Turn, member.Last = b.next(), member.session.Tail+1
	b.turned[member] = struct{}{}
}

// give queues a message for a recipient, or returns false. e lacks what depends on the recipient.
func (b *batch) give(r recipient, e entry) bool {
	e.QoS, e.Retain, e.IDs = r.how.QoS, r.how.Retain, r.how.IDs
	if r.share != nil {
		e.Share, e.Group = r.share.row, r.group
		b.turn(r.member)
	}
	return b.enqueue(r.session, e)
}

// held is a message whose references change in this batch.
type held struct {
	tenant  string
	size    int
	encoded []byte // of a new message; nil: a row has it
	change  int
}

// hold adds references to a message, or with a negative number removes some.
func (b *batch) hold(tenant string, at uint64, size, references int) {
	h := b.held[at]
	if h == nil {
		h = &held{tenant: tenant, size: size}
		b.held[at] = h
	}
	h.change += references
}

// store writes a message once, however many sessions get it. It returns how many had space.
func (b *batch) store(tenant string, at uint64, m *mqttmsg.Message, encoded []byte, to recipients) (queued int) {
	b.held[at] = &held{tenant: tenant, size: len(encoded), encoded: encoded}
	queued = b.giveAll(to, entry{At: at, Size: len(encoded), Expires: m.Expires})
	if m.Retain && !strings.HasPrefix(m.Topic, inboxPrefix) {
		b.retain(tenant, at, m, len(encoded))
	}
	return queued
}

// finishMessages writes the messages that something refers to, and deletes the others.
func (b *batch) finishMessages() error {
	var old []uint64
	var keys [][]byte
	for at, h := range b.held {
		switch {
		case h.change == 0:
		case h.encoded == nil:
			old, keys = append(old, at), append(keys, key(rowReferences, at))
		default:
			b.writes[string(key(rowMessage, at))] = h.encoded
			b.count(h.tenant, 1, RowBytes+h.size)
			b.setReferences(at, 1, h.change)
		}
	}
	if len(old) == 0 {
		return nil
	}
	values, err := b.rows.Get(keys)
	if err != nil {
		return err
	}
	for i, at := range old {
		h, before := b.held[at], 1
		if values[i] != nil {
			if err := decode(values[i], &before); err != nil {
				return err
			}
		}
		b.setReferences(at, before, before+h.change)
		if before+h.change <= 0 {
			b.delete(key(rowMessage, at))
			b.count(h.tenant, -1, -RowBytes-h.size)
		}
	}
	return nil
}

// setReferences records how many there are. Most messages have one, which needs no row.
func (b *batch) setReferences(at uint64, before, now int) {
	switch {
	case now > 1:
		b.set(key(rowReferences, at), now)
	case before > 1:
		b.delete(key(rowReferences, at))
	}
}
