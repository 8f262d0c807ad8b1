// Package purge takes texts that were recalled or deleted out of all that waits at a node.
//
// The store forgets a text at once, but a slow client's queue may have a copy. A node that hears of a
// removal looks through its sessions, so a message that is never removed pays nothing for this.
package purge

import (
	"iter"
	"maps"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
)

// Notice names texts that are gone.
type Notice struct {
	Tenant string `cbor:"1,keyasint,omitempty"`
	User   string `cbor:"2,keyasint,omitempty"`
	// With is the other user of a conversation, or its group. Empty: User was deleted.
	With    string `cbor:"3,keyasint,omitempty"`
	Group   bool   `cbor:"4,keyasint,omitempty"`
	Seq     uint64 `cbor:"5,keyasint,omitempty"`
	Earlier bool   `cbor:"6,keyasint,omitempty"` // the messages before Seq are gone, too
	// Edit is the text that message Seq has instead; nil: it has none. It stays on its node.
	Edit *[]byte `cbor:"-"`
}

// conversation has its two users in order, or only b for a group.
type conversation struct{ tenant, a, b string }

func conversationOf(tenant, user, with string, group bool) conversation {
	if group {
		return conversation{tenant: tenant, b: with}
	}
	return conversation{tenant, min(user, with), max(user, with)}
}

type place struct {
	conversation
	seq uint64
}

// Set has some notices. It does not change once a Sweeper has handed it out.
type Set struct {
	users    map[wire.ClientID]bool
	recalled map[place]bool
	upTo     map[conversation]uint64
	edited   map[place][]byte
	bytes    int // of those texts
	tenants  map[string]*reach
}

// reach sums up the notices of one tenant over all its conversations.
type reach struct {
	users bool
	upTo  uint64
	seqs  map[uint64]bool
}

// mostEdited is the size of the new texts in a Set at which its sweep waits no longer.
const mostEdited = 16 << 20

// SetOf returns the set of these notices.
func SetOf(notices ...Notice) *Set {
	s := &Set{users: map[wire.ClientID]bool{}, recalled: map[place]bool{}, upTo: map[conversation]uint64{}, edited: map[place][]byte{}}
	s.tenants = map[string]*reach{}
	for _, n := range notices {
		s.add(n)
	}
	return s
}

func (s *Set) add(n Notice) {
	in := conversationOf(n.Tenant, n.User, n.With, n.Group)
	r := s.tenants[n.Tenant]
	if r == nil {
		r = &reach{seqs: map[uint64]bool{}}
		s.tenants[n.Tenant] = r
	}
	r.seqs[n.Seq] = true
	switch {
	case n.With == "":
		s.users[wire.ClientID{Tenant: n.Tenant, ID: n.User}], r.users = true, true
	case n.Edit != nil:
		at := place{in, n.Seq}
		s.bytes += len(*n.Edit) - len(s.edited[at])
		s.edited[at] = *n.Edit
	case n.Earlier:
		s.upTo[in], r.upTo = max(s.upTo[in], n.Seq), max(r.upTo, n.Seq)
	default:
		s.recalled[place{in, n.Seq}] = true
	}
}

// HasTenant reports whether any notice concerns a tenant.
func (s *Set) HasTenant(tenant string) bool { return s.tenants[tenant] != nil }

// MayHave reports whether a message with this number can be gone or edited. seq is 0 for a live message.
func (s *Set) MayHave(tenant string, seq uint64) bool {
	r := s.tenants[tenant]
	return r != nil && (r.users || seq != 0 && (seq <= r.upTo || r.seqs[seq]))
}

// HasUsers reports whether a user was deleted. Nothing else concerns messages outside conversations.
func (s *Set) HasUsers() bool { return len(s.users) > 0 }

// Users returns the users who were deleted.
func (s *Set) Users() iter.Seq[wire.ClientID] { return maps.Keys(s.users) }

// has takes the ids of clients or users. seq is 0 for a message outside conversations.
func (s *Set) has(tenant, from, to string, group bool, seq uint64) bool {
	author := wire.ClientID{ID: from}.User()
	if s.users[wire.ClientID{Tenant: tenant, ID: author}] {
		return true
	}
	if seq == 0 {
		return false
	}
	if !group {
		to = wire.ClientID{ID: to}.User()
	}
	in := conversationOf(tenant, author, to, group)
	return seq <= s.upTo[in] || s.recalled[place{in, seq}]
}

// HasFrame reports whether the text of a deliver frame is gone.
func (s *Set) HasFrame(tenant string, f *wire.Frame) bool {
	return s.has(tenant, f.From, f.To, f.Kind == wire.ToGroup, f.Seq)
}

// EditOf returns the text that an edit has given the message of a deliver frame.
func (s *Set) EditOf(tenant string, f *wire.Frame) (text []byte, edited bool) {
	if len(s.edited) == 0 || f.Code == wire.Gone {
		return nil, false
	}
	text, edited = s.edited[place{conversationOf(tenant, wire.ClientID{ID: f.From}.User(), f.To, f.Kind == wire.ToGroup), f.Seq}]
	return text, edited
}

// Remainder returns what is left of a message or of another change of a conversation: f, a copy with the text of an
// edit, or nil.
func (s *Set) Remainder(tenant string, f *wire.Frame) *wire.Frame {
	if f.Type == wire.TypeRecall || f.Type == wire.TypeRoom {
		return f
	}
	switch text, edited := s.EditOf(tenant, f); {
	case s.HasFrame(tenant, f):
		return nil
	case !edited:
	case f.Type == wire.TypeDeliver, f.Type == wire.TypeEdit, f.End != 0:
		current := *f
		current.Payload = text
		return &current
	case f.Type == wire.TypeAppend, f.Type == wire.TypeRestart:
		return nil
	}
	return f
}

// HasMessage is HasFrame for a message to an MQTT client.
func (s *Set) HasMessage(to wire.ClientID, m *mqttmsg.Message) bool {
	if strings.HasPrefix(m.Topic, mqttmsg.DirectPrefix) {
		return s.has(to.Tenant, m.From, to.ID, false, m.Seq)
	}
	return s.has(to.Tenant, m.From, m.Topic, true, m.Seq)
}

// Current returns what an MQTT client may still get of a message: m, a copy with the text of an edit, or
// nil if the text is gone. m may be nil.
func Current(s *Set, to wire.ClientID, m *mqttmsg.Message) *mqttmsg.Message {
	if m == nil || s.HasMessage(to, m) {
		return nil
	}
	in := conversationOf(to.Tenant, "", m.Topic, true)
	if strings.HasPrefix(m.Topic, mqttmsg.DirectPrefix) {
		in = conversationOf(to.Tenant, wire.ClientID{ID: m.From}.User(), to.User(), false)
	}
	text, edited := s.edited[place{in, m.Seq}]
	if !edited {
		return m
	}
	current := *m
	current.Payload = text
	return &current
}
