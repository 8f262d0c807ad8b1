package mqttstate

import (
	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
)

// Outgoing is a will that the store has published. It waits in the outbox until the writer has also
// brought it to the subscribers that the store does not know. The next writer may repeat that, and
// nodes recognise the repeat by its At.
type Outgoing struct {
	At      uint64   `cbor:"-"`
	Tenant  string   `cbor:"1,keyasint,omitempty"`
	Client  string   `cbor:"2,keyasint"`
	Message []byte   `cbor:"3,keyasint"`           // an encoded mqttmsg.Message, without its At
	Served  []string `cbor:"4,keyasint,omitempty"` // the shares of which a stored session has it
}

func (o *Outgoing) client() wire.ClientID { return wire.ClientID{Tenant: o.Tenant, ID: o.Client} }

// size is what a will counts against a quota. w may be nil.
func (w *Will) size() int {
	if w == nil {
		return 0
	}
	return len(w.Message)
}

func (w *Will) valid() bool {
	if w == nil {
		return true
	}
	_, err := mqttmsg.Decode(w.Message)
	return err == nil
}

// setWill replaces a session's will. w may be nil.
func (b *batch) setWill(s *session, w *Will) {
	b.count(s.Tenant, 0, w.size()-s.will.size())
	switch {
	case w != nil:
		b.set(s.key(partWill), w)
	case s.will != nil:
		b.delete(s.key(partWill))
	}
	s.will = w
}

// sendWill publishes a session's will, if it has one and the policy allows it.
func (b *batch) sendWill(s *session) {
	w := s.will
	if w == nil {
		return
	}
	b.touch(s)
	b.setWill(s, nil)
	m, err := mqttmsg.Decode(w.Message)
	if err != nil {
		b.err = ErrDamaged
		return
	}
	if !b.maySendWill(s, w, m) {
		b.recordRefusedWill(s, w, m.Topic)
		return
	}
	if w.Expiry != 0 {
		m.Expires = b.now + int64(w.Expiry)*1000
	}
	out := &Outgoing{At: b.next(), Tenant: s.Tenant, Client: s.ID, Message: m.Append(nil)}
	to := b.recipients(s.Tenant, m, len(out.Message), &Publish{})
	for _, r := range to.single {
		if r.share != nil {
			out.Served = append(out.Served, r.share.row)
		}
	}
	b.store(s.Tenant, out.At, m, out.Message, to)
	b.addOutgoing(out)
	b.set(key(rowOutgoing, out.At), out)
	b.wills = true
}

func (l *State) addOutgoing(out *Outgoing) {
	l.outbox[out.At] = out
	l.sending[out.client()]++
}

func (b *batch) removeOutgoing(at uint64) {
	out := b.outbox[at]
	if out == nil {
		return
	}
	delete(b.outbox, at)
	b.delete(key(rowOutgoing, at))
	b.sending[out.client()]--
	if b.sending[out.client()] == 0 {
		delete(b.sending, out.client())
	}
}
