package store

import (
	"fmt"
	"time"

	"imroute/mesh/wire"
)

// attributeStreams begins the keys of the store's namespace that list the open messages.
const attributeStreams = 'o'

// openStream is the value of such an attribute. It outlives a message that is recalled or deleted while it is
// open, until its author sends the next piece or falls silent.
type openStream struct {
	Namespace Namespace `cbor:"1,keyasint"`
	Seq       Seq       `cbor:"2,keyasint"`
	Touched   uint64    `cbor:"3,keyasint"` // when its author was last heard, in milliseconds
	// MayStall says that it is exclusive, and that no Stall has come since then.
	MayStall bool `cbor:"4,keyasint,omitempty"`
}

func (s openStream) op(kind Kind) Op {
	return Op{Kind: kind, Tenant: s.Namespace.Tenant, From: s.Namespace.User, To: s.Namespace.With, Seq: s.Seq, ID: s.Touched}
}

func streamsOfUser(o *Op) []byte {
	return fmt.Appendf([]byte{attributeStreams}, "%s\x00%s\x00", o.Tenant, UserOf(o.From))
}

func streamKey(o *Op) []byte {
	return fmt.Appendf(streamsOfUser(o), "%d%s\x00%d", o.To.Kind, o.To.Name, o.Seq)
}

func streamOf(n *Attribute) (s openStream) {
	_ = wire.Unmarshal(n.Value, &s) // list has written it, and the stores check what they read
	return s
}

// touch records that the author of an open message was heard.
func (d *Txn[K]) touch(o *Op, s *State) { d.list(o, uint64(d.Time.UnixMilli()), s.Exclusive) }

func (d *Txn[K]) list(o *Op, touched uint64, mayStall bool) {
	var store K
	entry := openStream{Namespace: NamespaceOf(o), Seq: o.Seq, Touched: touched, MayStall: mayStall}
	value, _ := wire.Marshal(entry) // every field has a form in CBOR
	d.putAttribute(store, Attribute{Key: streamKey(o), Value: value})
}

func (d *Txn[K]) unlist(o *Op) {
	var store K
	d.dropAttribute(store, streamKey(o))
}

// needListed names message Seq with its State, and its entry in the list.
func (d *Txn[K]) needListed(o *Op) {
	var store K
	d.needState(o)
	d.needAttribute(store, streamKey(o))
}

// stillSilent reports whether the author of an open message has not been heard since the time in ID.
func (d *Txn[K]) stillSilent(o *Op) bool {
	var store K
	listed := d.attribute(store, streamKey(o))
	return listed != nil && streamOf(listed).Touched == o.ID
}

func (d *Txn[K]) needOpenCount(o *Op) {
	var store K
	if o.MostOpen != 0 {
		d.needAttributes(store, Under(streamsOfUser(o)))
	}
}

// hasMostOpen reports whether the user may open no further message.
func (d *Txn[K]) hasMostOpen(o *Op) bool {
	var store K
	return o.MostOpen != 0 && len(d.attributes(store, Under(streamsOfUser(o)))) >= int(o.MostOpen)
}

// Silence finds the open messages whose authors have fallen silent. It goes by the caller's clock, and
// only by what it has seen itself. So after an outage, a new one gives each author the whole time again.
// The zero value is ready.
type Silence struct {
	heard map[openStream]time.Duration // when each attribute was first seen
}

// Look reads the list of open messages, and returns the ops that stall or abandon some. After an error, it has
// forgotten all.
func (s *Silence) Look(ask Asking, now time.Duration) (ops []Op, _ error) {
	before, heard := s.heard, map[openStream]time.Duration{}
	s.heard = nil
	for keys := Under([]byte{attributeStreams}); ; {
		r, err := ask(AttributesQuery{Ranges: []AttributeRange{{Keys: keys, Most: MaxPage}}})
		if err != nil {
			return nil, err
		}
		for _, n := range r.Attributes[0] {
			open := streamOf(&n)
			mayStall := open.MayStall
			open.MayStall = false // a Stall does not end the silence
			since, known := before[open]
			if !known {
				since = now
			}
			heard[open] = since
			switch {
			case now-since >= StreamSilence:
				ops = append(ops, open.op(Abandon))
			case now-since >= AuthorSilence && mayStall:
				ops = append(ops, open.op(Stall))
			}
			keys.From = Only(n.Key).To
		}
		if len(r.Attributes[0]) < MaxPage {
			s.heard = heard
			return ops, nil
		}
	}
}
