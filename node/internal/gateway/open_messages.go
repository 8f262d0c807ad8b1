package gateway

import (
	"sync/atomic"

	"imroute/mesh/wire"
)

// openMost limits the bytes of messages of one client that wait for their outcome. Without it, one
// client could use up the room of all. A tenant with limits gets twice as much on each node.
const (
	openMost = 16 << 20
	openCost = 256 // bytes that a message takes in addition to its payload
)

// underWay are the messages with one id that wait for their outcome. Usually there is one.
type underWay struct {
	bytes    int
	messages int32
	request  bool // the frame is no message, but waits like one
}

// openMessages has a session's messages that wait for their outcome, by their ids. Most sessions have one at a time,
// and then need no map. Session.mu guards it, but bytes may be read without.
//
// Invariant: bytes is the sum over all ids, it stays within the session's limit, and the tenant's count includes it.
type openMessages struct {
	bytes   atomic.Int64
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

// add notes that a message waits for its outcome, unless that exceeds most bytes. t may be nil.
func (o *openMessages) add(f *wire.Frame, most int64, t *tenant) bool {
	now := o.get(f.ID)
	if f.Ack == wire.AckNone && now.messages == 0 {
		return true
	}
	size := len(f.Payload) + len(f.Data) + wire.RefBytes(f.Refs) + openCost
	if o.bytes.Load()+int64(size) > most || t != nil && t.open.Load() > 2*most {
		return false
	}
	o.set(f.ID, underWay{now.bytes + size, now.messages + 1, f.Type != wire.TypeSend})
	o.count(size, t)
	return true
}

// remove undoes add for one message with that id, if there is any. It returns those that remain.
func (o *openMessages) remove(id uint64, t *tenant) underWay {
	now := o.get(id)
	if now.messages == 0 {
		return now
	}
	if now.messages--; now.messages == 0 {
		o.count(-now.bytes, t)
	}
	o.set(id, now)
	return now
}

func (o *openMessages) count(size int, t *tenant) {
	o.bytes.Add(int64(size))
	if t != nil {
		t.open.Add(int64(size))
	}
}

func (o *openMessages) empty() bool { return o.bytes.Load() == 0 }

// mayWait notes that a message waits for its outcome. It returns false if too many do, and the
// client has been told. A Go program of the cluster is trusted to count its messages itself.
func (r *reader) mayWait(f *wire.Frame) bool {
	s := r.s
	if f.Ack == wire.AckNone && s.open.empty() || s.role.program != nil && f.Type == wire.TypeSend {
		return true
	}
	most := int64(max(openMost, 2*s.g.cfg.MaxPayload)) // the largest message must not need an idle client
	s.mu.Lock()
	may := s.open.add(f, most, s.tenant)
	s.mu.Unlock()
	if !may {
		r.refuse(f, wire.Frame{Code: wire.Overloaded, Text: "too many messages of this client wait for their outcome"})
	}
	return may
}

// stopWaiting undoes mayWait, and returns the messages with that id that remain.
func (s *Session) stopWaiting(id uint64) underWay {
	if s.open.empty() {
		return underWay{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.open.remove(id, s.tenant)
}
