package persist

import (
	"slices"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/routing/purge"
	"imroute/node/internal/store/mqttstate"
	"imroute/node/internal/telemetry/trace"
)

// Receiver is the connection that gets a session's queue. Stored and Released are called one at a
// time, in the order of the queue. No method may block, and each may call the Session.
type Receiver interface {
	// Stored takes a message, or returns false if there is no space until Drained is closed. With dup, an
	// earlier connection may have got it, under the same packet id.
	Stored(m *mqttmsg.Message, how mqttmsg.Match, packetID uint16, dup bool) bool
	// Withholds precedes Stored, and reports whether the client must not get the message.
	Withholds(m *mqttmsg.Message) bool
	// Released is Stored for a PUBREL that must be sent again.
	Released(packetID uint16) bool
	Drained() <-chan struct{}
	// Lost says that the store no longer has the session for this connection.
	Lost(why *wire.Error)
}

// MaxPacketID is the highest packet id of a stored message. The others are for the Receiver's own use.
const MaxPacketID = 1<<15 - 1

// packetID is the same for every connection. mqttstate.Window keeps the ids in use apart.
func packetID(place uint64) uint16 { return uint16((place-1)%MaxPacketID) + 1 }

// Session is a connection's hold on a stored session. Its methods are safe for concurrent use. Without
// Persistent it has only a will, and Close is all that there is to do.
type Session struct {
	// Fixed once Open has returned.
	st           *Store
	client       wire.ClientID
	epoch        wire.Epoch
	owner        mqttstate.Owner
	to           Receiver
	number       uint64
	seen         uint64 // an earlier connection may have got the places up to here
	dropped      int64
	persistent   bool
	present      bool
	republishing bool   // whether Open has taken effect
	opened       uint64 // in microseconds since 1970

	behind behind

	handing sync.Mutex // held while the Receiver is given a list; take it before mu

	mu            sync.Mutex
	subscriptions []mqttmsg.Subscription
	started       bool // the client is welcome
	closed        bool
	fetching      bool              // the session waits for a part of its queue, or delivers one
	again         bool              // something has happened meanwhile
	fetched       uint64            // the last place that was dealt with
	written       uint64            // the last place that may have reached the client
	tail          uint64            // of the queue at the last fetch
	flights       map[uint16]flight // what the Receiver has
	withdrawn     []*purge.Set      // since the fetch began
	unsent, sent  acks
	acking        bool // unsent waits for its turn, or sent for its answer
	usesQoS2      bool // the client has finished such a message
}

// flight is a place that awaits the client's answer.
type flight struct {
	place  uint64
	qos    uint8
	shared bool        // see mqttstate.Item
	trace  *trace.Step // nil: the message is not traced
}

// acks are answers of the client on their way to the store.
type acks struct {
	mqttstate.Ack
	waiting []func(*wire.Error)
}

func (a acks) with(more acks) acks {
	return acks{
		mqttstate.Ack{
			Done: slices.Concat(a.Done, more.Done), Received: slices.Concat(a.Received, more.Received),
			Declined: slices.Concat(a.Declined, more.Declined),
		},
		slices.Concat(a.waiting, more.waiting),
	}
}

// Persistent reports whether the store keeps the session's subscriptions and messages.
func (s *Session) Persistent() bool { return s.persistent }

// Present reports whether the session was there before this connection.
func (s *Session) Present() bool { return s.present }

// Dropped returns how many messages the full queue had lost, in the whole life of the session, at Open.
func (s *Session) Dropped() int64 { return s.dropped }

// Subscriptions returns those that the session had at Open. Later calls return none.
func (s *Session) Subscriptions() []mqttmsg.Subscription {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.subscriptions
	s.subscriptions = nil
	return all
}

// Release frees the packet id of a QoS 2 message from the client. found says whether it was in use.
// done must not block.
func (s *Session) Release(packetID uint16, done func(found bool, why *wire.Error)) {
	c := mqttstate.Command{Epoch: s.epoch, Release: &packetID}
	s.st.add(&job{client: s.client, command: &c, done: func(a mqttstate.Answer, why *wire.Error) { done(a.Found, why) }})
}

// Writing records that a message is about to be written to the client. Until then it may expire, and is
// no duplicate for the next connection. After Close it returns false, and the message must not be
// written. It never calls the Receiver.
func (s *Session) Writing(packetID uint16) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.flights[packetID]
	s.written = max(s.written, f.place)
	s.traceEvent(f, admin.TraceWritten)
	return !s.closed
}

// Acked records that the client needs a message no more. It ignores an unknown id, and never calls the
// Receiver.
func (s *Session) Acked(packetID uint16) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f, known := s.flights[packetID]; known {
		delete(s.flights, packetID)
		s.usesQoS2 = s.usesQoS2 || f.qos == 2
		s.doneLocked(f.place)
		if f.place <= s.written { // otherwise the Receiver has left the message out
			s.traceEvent(f, admin.TraceAcknowledged)
		}
	}
}

// Decline is Acked for a message of this topic that the client must not get. If it is for a share, another
// member gets it.
func (s *Session) Decline(packetID uint16, topic string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f, known := s.flights[packetID]; known {
		delete(s.flights, packetID)
		s.declineLocked(f.place, f.shared, topic)
	}
}

func (s *Session) declineLocked(place uint64, shared bool, topic string) {
	if !shared {
		s.doneLocked(place)
		return
	}
	d := mqttstate.Declined{Place: place}
	if filter.IsGroup(topic) {
		d.Group = topic
	}
	s.unsent.Declined = append(s.unsent.Declined, d)
	s.ackLocked()
}

func (s *Session) doneLocked(place uint64) {
	if s.usesQoS2 && len(s.unsent.Received) == 0 {
		// The next PUBREL waits for this op, so the writer must not hold it: see mqttstate.CanWait.
		s.unsent.Received = append(s.unsent.Received, place)
	}
	s.unsent.Done = append(s.unsent.Done, place)
	s.ackLocked()
}

// Received records a PUBREC. The PUBREL must wait for done, or the message could come again after the
// client has forgotten its id. done must not block, and may never be called after Close. Received
// returns false if no QoS 2 message has the id, or if the client repeats its PUBREC without end.
func (s *Session) Received(packetID uint16, done func(*wire.Error)) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.flights[packetID]
	if f.qos != 2 || len(s.unsent.Received) > mqttstate.Window {
		return false
	}
	s.unsent.Received, s.unsent.waiting = append(s.unsent.Received, f.place), append(s.unsent.waiting, done)
	s.ackLocked()
	return true
}

// ackLocked schedules the op that stores the acknowledgements in unsent. One op is in flight while the next one fills.
func (s *Session) ackLocked() {
	if !s.acking && !s.closed && len(s.unsent.Done)+len(s.unsent.Received)+len(s.unsent.Declined) > 0 {
		s.acking = s.st.acks.Add(s) == nil
	}
}

func sendAcks(sessions []*Session) {
	for _, s := range sessions {
		s.sendAcks()
	}
}

func (s *Session) sendAcks() {
	s.mu.Lock()
	s.sent, s.unsent = s.sent.with(s.unsent), acks{}
	c, closed := mqttstate.Command{Epoch: s.epoch, Ack: new(s.sent.Ack)}, s.closed
	s.mu.Unlock()
	if !closed {
		s.st.send(mqttstate.Op{Client: s.client, Command: c.Encode()}, s.acked)
	}
}

func (s *Session) acked(a mqttstate.Answer, why *wire.Error) {
	if a.Code == wire.None {
		s.st.later(s.sendAcks)
		return
	}
	s.mu.Lock()
	waiting := s.sent.waiting
	s.sent, s.acking = acks{}, false
	s.ackLocked()
	if s.fetching || s.fetched < s.tail { // the window has moved
		s.fetchLocked()
	}
	s.mu.Unlock()
	for _, done := range waiting {
		done(why)
	}
	if why != nil {
		s.lost(why)
	}
}

func (s *Session) lost(why *wire.Error) {
	if !s.isClosed() {
		s.to.Lost(why)
	}
}

func (s *Session) isClosed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closed
}

// Close records the end of the connection. It must follow the connection's last Publish, and does not
// block. expiry replaces that of Open. Before Start, the client counts as refused. Only the first call counts.
func (s *Session) Close(sendWill bool, expiry uint32) {
	s.mu.Lock()
	closed := s.closed
	c := &mqttstate.Close{SendWill: sendWill, Expiry: expiry, Sent: s.written, Ack: s.sent.with(s.unsent).Ack}
	c.Refused = !s.started
	s.closed, s.flights = true, nil
	s.mu.Unlock()
	if closed {
		return
	}
	s.st.forget(s)
	s.st.closing.Add(1)
	s.sendClose(&mqttstate.Command{Epoch: s.epoch, Close: c})
}

// sendClose tries until the store answers, or the writer can tell from the table that the connection
// is gone.
func (s *Session) sendClose(c *mqttstate.Command) {
	s.st.add(&job{client: s.client, command: c, done: func(a mqttstate.Answer, _ *wire.Error) {
		if a.Code == wire.None && s.st.cfg.Cluster.Alive(s.owner) {
			s.st.later(func() { s.sendClose(c) })
			return
		}
		s.st.closing.Add(-1)
	}})
}
