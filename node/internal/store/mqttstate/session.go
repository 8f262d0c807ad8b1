package mqttstate

import (
	"encoding/binary"
	"math"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
)

// record is the row of a session. Times are in milliseconds since 1970.
type record struct {
	Tenant  string     `cbor:"1,keyasint,omitempty"`
	ID      string     `cbor:"2,keyasint"`
	Cluster uint64     `cbor:"3,keyasint"`
	Epoch   wire.Epoch `cbor:"4,keyasint"`
	Owner   Owner      `cbor:"5,keyasint,omitzero"`
	// Without Persistent, the session has only a will, and ends with its connection.
	Persistent bool   `cbor:"6,keyasint,omitempty"`
	Resumed    bool   `cbor:"7,keyasint,omitempty"` // by the connection of Epoch
	Expiry     uint32 `cbor:"8,keyasint,omitempty"`
	Left       int64  `cbor:"9,keyasint,omitempty"` // when the connection ended

	// The places of the queue count from 1. It has those after Mark, up to Tail.
	Mark  uint64 `cbor:"10,keyasint,omitempty"`
	Tail  uint64 `cbor:"11,keyasint,omitempty"`
	Sent  uint64 `cbor:"12,keyasint,omitempty"` // an earlier connection may have got the places up to here
	Steps []Step `cbor:"13,keyasint,omitempty"` // of the first places after Mark
	Bytes int64  `cbor:"14,keyasint,omitempty"`
	Limit int64  `cbor:"15,keyasint,omitempty"` // of Bytes
	// Soonest is when to look for expired messages in the queue. 0: never.
	Soonest int64 `cbor:"16,keyasint,omitempty"`
	Dropped int64 `cbor:"17,keyasint,omitempty"` // messages for which the queue had no space
	// Losing says that the queue has dropped a message, and has not been half empty since.
	Losing bool `cbor:"18,keyasint,omitempty"`
	// Broadcast is the number of the last one that the fields above include.
	Broadcast uint64 `cbor:"19,keyasint,omitempty"`
	// Grant is that of the latest login.
	Grant mqttmsg.Grant `cbor:"20,keyasint,omitempty"`
}

// session is a record with its parts.
type session struct {
	record
	number        uint64
	will          *Will
	former        *formerWill
	subscriptions map[string]*subscription // by name
	inbound       map[uint16]uint64        // the At of each QoS 2 message that awaits its PUBREL
	pins          map[uint16]pinned        // of those that have any

	grown uint64 // the last batch that has added to the queue
	due   int64  // see heap of deadlines
	slot  int    // in the heap of deadlines, from 1 on; 0: nothing is due

	before   growth
	deferred *deferral // only while the session is absent

	// For the batch in progress.
	touched bool
	over    bool    // the session has ended
	freed   uint64  // Mark before the batch
	fresh   []entry // the last places of the queue, which no row has yet
	match   mqttmsg.Match
	matched bool
}

// pinned has the Publish.Pins of a message, and the connection that published it first.
type pinned struct {
	Epoch wire.Epoch   `cbor:"1,keyasint"`
	Pins  []filter.Pin `cbor:"2,keyasint"`
}

func (s *session) client() wire.ClientID { return wire.ClientID{Tenant: s.Tenant, ID: s.ID} }

func (s *session) connected() bool { return s.Owner != Owner{} }

// heldBy reports whether the connection with this epoch has the session. s may be nil.
func (s *session) heldBy(epoch wire.Epoch) bool { return s != nil && s.connected() && s.Epoch == epoch }

func (s *session) key(part byte, rest ...byte) []byte {
	return append(append(key(rowSession, s.number), part), rest...)
}

func (s *session) packetKey(part byte, packetID uint16) []byte {
	return binary.BigEndian.AppendUint16(s.key(part), packetID)
}

// loadPart takes a row that belongs to a session. part is the rest of its key.
func (l *State) loadPart(s *session, part, value []byte) error {
	switch {
	case part[0] == partWill:
		return decode(value, &s.will)
	case part[0] == partFormer:
		return decode(value, &s.former)
	case part[0] == partSubscription:
		sub := &subscription{session: s}
		if err := decode(value, sub); err != nil {
			return err
		}
		l.addSubscription(sub)
		return nil
	case part[0] == partInbound && len(part) == 3:
		var at uint64
		err := decode(value, &at)
		s.recordInbound(binary.BigEndian.Uint16(part[1:]), at)
		return err
	case part[0] == partPins && len(part) == 3:
		var p pinned
		err := decode(value, &p)
		s.recordPins(binary.BigEndian.Uint16(part[1:]), p)
		return err
	}
	return ErrDamaged
}

func (s *session) recordInbound(packetID uint16, at uint64) {
	if s.inbound == nil {
		s.inbound = map[uint16]uint64{}
	}
	s.inbound[packetID] = at
}

func (s *session) recordPins(packetID uint16, p pinned) {
	if s.pins == nil {
		s.pins = map[uint16]pinned{}
	}
	s.pins[packetID] = p
}

// release frees the packet id of a QoS 2 message, and reports whether it was in use.
func (b *batch) release(s *session, packetID uint16) bool {
	_, found := s.inbound[packetID]
	if found {
		delete(s.inbound, packetID)
		b.delete(s.packetKey(partInbound, packetID))
	}
	if _, has := s.pins[packetID]; has {
		delete(s.pins, packetID)
		b.delete(s.packetKey(partPins, packetID))
	}
	return found
}

func (b *batch) open(op *Op, epoch wire.Epoch, c *Open) Answer {
	s := b.sessions[op.Client]
	if s != nil && s.Cluster == c.Cluster && s.Epoch >= epoch {
		if !s.heldBy(epoch) {
			return Answer{Code: wire.NotOwner}
		}
		return Answer{Code: wire.OK, At: s.number, Found: s.Resumed}
	}
	if epoch == 0 || c.Owner == (Owner{}) || !c.Will.valid() {
		return Answer{Code: wire.BadRequest}
	}
	from := &Connection{Cluster: c.Cluster, Epoch: epoch}
	if f := b.fences.latest[fenceName(op.Client)]; f.shutsOut(from) || c.Will != nil && b.hasOpened(f, from) {
		return Answer{Code: wire.NotOwner}
	}
	s = b.takeOver(s, c.CleanStart)
	resumed, will := s != nil, c.Will
	switch {
	case resumed: // even if the store is full: only the client can empty its queue
		will = b.admitWill(op, s, will)
		b.cancelWill(s)
	case c.Expiry == 0 && c.Will == nil:
		return Answer{Code: wire.OK}
	case !b.mayAddSession(op.Client), !b.fits(op, RowBytes+c.Will.size()):
		return Answer{Code: wire.Full}
	default:
		s = &session{number: b.next(), Tenant: op.Client.Tenant, ID: op.Client.ID, Persistent: c.Expiry > 0}
		b.sessions[op.Client], b.numbered[s.number] = s, s
		b.countUser(op.Client, 1, 0)
		b.count(s.Tenant, 0, RowBytes)
	}
	b.touch(s)
	s.Cluster, s.Epoch, s.Owner, s.Resumed = c.Cluster, epoch, c.Owner, resumed
	s.Expiry, s.Left, s.Limit, s.Grant = c.Expiry, 0, c.QueueBytes, c.Grant
	b.setWill(s, will)
	b.attach(s)
	if will != nil && b.revised() { // the will must come last too
		b.raise(fenceName(op.Client), from, false)
	}
	return Answer{Code: wire.OK, At: s.number, Found: resumed, Dropped: will == nil && c.Will != nil}
}

// takeOver settles what the former connection has left. It returns the session if that goes on.
func (b *batch) takeOver(s *session, cleanStart bool) *session {
	switch {
	case s == nil:
		return nil
	case s.connected():
		b.close(s, &Close{Unseen: true})
	default:
		b.keepDeadlines(s) // the writer's maintenance may be late
	}
	if cleanStart && !s.over {
		b.end(s)
	}
	if s.over {
		return nil
	}
	return s
}

func (b *batch) close(s *session, c *Close) {
	b.touch(s)
	if c.Unseen {
		s.Sent = max(s.Sent, s.reach())
	} else {
		s.Sent, s.Expiry = max(s.Sent, min(c.Sent, s.reach())), c.Expiry
		b.ack(s, &c.Ack)
	}
	if !c.Unseen && !c.SendWill {
		b.setWill(s, nil)
	}
	b.settleFormerWill(s, c.Refused)
	b.detach(s)
	s.Owner, s.Left = Owner{}, b.now
	b.keepDeadlines(s)
}

// never is after every time.
const never = math.MaxInt64

// willTime and endTime are for a session without a connection.

func (s *session) willTime() int64 {
	if s.will == nil {
		return never
	}
	return s.Left + int64(s.will.Delay)*1000
}

func (s *session) endTime() int64 {
	switch {
	case !s.Persistent:
		return s.Left
	case s.Expiry == Never:
		return never
	}
	return s.Left + int64(s.Expiry)*1000
}

// keepDeadlines sends the will of an absent session, and ends the session, if their times have come.
// Nobody knows how long ago a client left if the time was wrong then, so those times count from its
// correction.
func (b *batch) keepDeadlines(s *session) {
	if corrected := b.corrections.Restart(s.Left); s.Left < corrected {
		b.touch(s)
		s.Left = max(s.Left, min(corrected, b.now))
	}
	switch {
	case b.now >= s.endTime():
		b.end(s)
	case b.now >= s.willTime():
		b.sendWill(s)
	}
}

func (b *batch) expire(s *session) {
	if s == nil || s.connected() {
		return
	}
	b.keepDeadlines(s)
	if !s.over && s.Soonest != 0 && b.now >= s.Soonest {
		b.dropExpired(s)
	}
}

// discard looks at all sessions for those of a user, because that is rare.
func (b *batch) discard(whose wire.ClientID, c *Discard) {
	if c.Exact {
		if s := b.sessions[whose]; s != nil && (c.Number == 0 || c.Number == s.number) {
			b.endAtOnce(s)
		}
		return
	}
	b.delete(givenKey(whose.Tenant, whose.ID))
	b.recents.forget(whose)
	for client, s := range b.sessions {
		if client.Tenant == whose.Tenant && client.User() == whose.ID {
			b.endAtOnce(s)
		}
	}
}

// endAtOnce deletes a session without its will, also if it is connected.
func (b *batch) endAtOnce(s *session) {
	b.setWill(s, nil)
	if s.connected() {
		b.robbed = append(b.robbed, s.Owner)
		b.close(s, &Close{Unseen: true})
	}
	if !s.over {
		b.end(s)
	}
}

// end deletes an absent session. finish passes its queue on to later sweeps.
func (b *batch) end(s *session) {
	b.touch(s)
	for name := range s.subscriptions {
		b.unsubscribe(s, name)
	}
	for packetID := range s.inbound {
		b.release(s, packetID)
	}
	b.sendWill(s)
	s.over = true
	b.deadlines.remove(s)
	delete(b.losing, s)
	delete(b.sessions, s.client())
	delete(b.numbered, s.number)
	b.countUser(s.client(), -1, 0)
	b.delete(key(rowSession, s.number))
	b.count(s.Tenant, 0, -RowBytes)
}
