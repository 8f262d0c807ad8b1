package gateway

import "imroute/mesh/wire"

// openMost limits the bytes of messages of one client that wait for their outcome. Without it, one
// client could use up the room of all. A tenant with limits gets twice as much on each node.
const (
	openMost = 16 << 20
	openCost = 256 // bytes that a message takes in addition to its payload

	// All calls of a Go program share one session. Its SDK gives what is beyond openMost only to recipients with
	// few open messages, so that a slow one holds up nobody else. The SDK stops at twice openMost. The node
	// allows more than that, because openCost is higher than what the SDK counts for a message.
	openTimesForProgram = 3
)

// underWay are the messages with one id that wait for their outcome. Usually there is one.
type underWay struct {
	bytes    int
	messages int32
	request  bool // the frame is no message, but waits like one
}

// openMessages has a session's messages that wait for their outcome, by their ids. Most sessions have one at a time,
// and then need no map. Guarded by Session.mu.
type openMessages struct {
	firstID uint64
	first   underWay // without messages, it is free
	more    map[uint64]underWay
}

func (o *openMessages) isFirst(id uint64) bool { return o.first.messages > 0 && o.firstID == id }

// get returns the zero value for an id without messages.
func (o *openMessages) get(id uint64) underWay {
	if o.isFirst(id) {
		return o.first
	}
	return o.more[id]
}

// set removes the id if u has no messages.
func (o *openMessages) set(id uint64, u underWay) {
	switch {
	case o.isFirst(id):
		o.first = u
	case u.messages == 0:
		delete(o.more, id)
	case o.first.messages == 0 && len(o.more) == 0:
		o.firstID, o.first = id, u
	case o.more == nil:
		o.more = map[uint64]underWay{id: u}
	default:
		o.more[id] = u
	}
}

// mayWait notes that a message waits for its outcome. It returns false if too many do, and the
// client has been told.
func (s *Session) mayWait(f *wire.Frame) bool {
	if f.Ack == wire.AckNone && s.openBytes.Load() == 0 {
		return true
	}
	size := len(f.Payload) + len(f.Data) + wire.RefBytes(f.Refs) + openCost
	s.mu.Lock()
	now := s.open.get(f.ID)
	if f.Ack == wire.AckNone && now.messages == 0 {
		s.mu.Unlock()
		return true
	}
	most := s.role.mostOpen
	may := s.openBytes.Load()+int64(size) <= most && (s.tenant == nil || s.tenant.open.Load() <= 2*most)
	if may {
		s.open.set(f.ID, underWay{now.bytes + size, now.messages + 1, f.Type != wire.TypeSend})
		s.waits(size)
	}
	s.mu.Unlock()
	if !may {
		s.refuse(f, wire.Frame{Code: wire.Overloaded, Text: "too many messages of this client wait for their outcome"})
	}
	return may
}

// stopWaiting undoes mayWait for one message with that id, if there is any. It returns those that remain.
func (s *Session) stopWaiting(id uint64) underWay {
	if s.openBytes.Load() == 0 {
		return underWay{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.open.get(id)
	if now.messages == 0 {
		return now
	}
	if now.messages--; now.messages == 0 {
		s.waits(-now.bytes)
	}
	s.open.set(id, now)
	return now
}

func (s *Session) waits(size int) {
	s.openBytes.Add(int64(size))
	if s.tenant != nil {
		s.tenant.open.Add(int64(size))
	}
}
