package store

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"imroute/mesh/wire"
)

// A revision is a change to a message that exists: see Traits.Revises. This file has what all of them
// share. They keep their attributes on the conversation's namespace, under a prefix for each message, so a
// recall or a deletion drops them as one range:
//
//	m seq s → State
//	m seq t             owns the last Edit
//	m seq r key 0 user  owns the React of a key that the user has set
//	m seq u key 0 user  owns the Unreact of one that the user has removed
//	m seq p offset → a piece of an open message; owns its Append
//	m seq x user        see stamps.go
//	m seq e             owns the End, Abandon or Stop
//	m seq b             owns the last Claim of an open message
//	m seq w             owns its Stall
//	m seq d → its data
//	m seq v             owns the last SetData
//
// The values of t, r and u name the frame that made the change: see overtaken.go.
const (
	attributeMessages = 'm'

	attributeState = 's'
	attributeEdit  = 't'
	attributeSet   = 'r'
	attributeUnset = 'u'
	attributePiece = 'p'
	attributeEnd   = 'e'

	attributeClaim   = 'b'
	attributeStall   = 'w'
	attributeData    = 'd'
	attributeSetData = 'v'
)

// messageKey returns the key of a message's attribute, or a prefix of such keys.
func messageKey(seq Seq, rest ...byte) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{attributeMessages}, uint64(seq)), rest...)
}

// State is what revisions have made of a message.
type State struct {
	Revised At `cbor:"1,keyasint,omitempty"` // the last revision

	// Rewritten is the last revision that replaced the payload, and Sum stands for what it left there.
	Rewritten At     `cbor:"2,keyasint,omitempty"`
	Sum       []byte `cbor:"3,keyasint,omitempty"`
	Edited    int64  `cbor:"4,keyasint,omitempty"` // the time of the last Edit, in milliseconds

	Reactions []wire.Reaction `cbor:"5,keyasint,omitempty"` // sorted by key
	// Reacted counts each key of each user once, also after it was removed. It never falls, because a
	// Retract leaves an attribute too.
	Reacted int `cbor:"11,keyasint,omitempty"`

	// Of a streamed message.
	Open       bool `cbor:"6,keyasint,omitempty"`
	Incomplete bool `cbor:"7,keyasint,omitempty"`
	Length     int  `cbor:"8,keyasint,omitempty"` // of the text that was streamed
	Pieces     int  `cbor:"9,keyasint,omitempty"`
	Ended      At   `cbor:"10,keyasint,omitempty"` // the change that ended it

	// Of a streamed message in Format7, see authors.go.
	Author      uint64 `cbor:"12,keyasint,omitempty"`
	Exclusive   bool   `cbor:"13,keyasint,omitempty"`
	Vacant      bool   `cbor:"14,keyasint,omitempty"` // a successor may begin the text again
	Restarted   bool   `cbor:"15,keyasint,omitempty"` // one has done so
	StoppableBy string `cbor:"16,keyasint,omitempty"`
	Stopped     bool   `cbor:"17,keyasint,omitempty"`
	Screened    bool   `cbor:"19,keyasint,omitempty"` // a stop needs the message hook's consent

	HasData bool `cbor:"18,keyasint,omitempty"`
}

func sumOf(payload []byte) []byte {
	sum := sha256.Sum256(payload)
	return sum[:16]
}

// stateOf reads the attribute of a State. n may be nil.
func stateOf(n *Attribute) (s State) {
	if n != nil {
		_ = wire.Unmarshal(n.Value, &s) // putState has written it, and the stores check what they read
	}
	return s
}

func (d *Txn[K]) state(seq Seq) State {
	return stateOf(d.attribute(d.conv, messageKey(seq, attributeState)))
}

func (d *Txn[K]) putState(seq Seq, s *State) {
	value, _ := wire.Marshal(s) // every field has a form in CBOR
	d.putAttribute(d.conv, Attribute{Key: messageKey(seq, attributeState), Value: value})
}

// needState names message Seq with its State, and the maker's membership.
func (d *Txn[K]) needState(o *Op) {
	d.needMessage(o)
	d.needAttribute(d.conv, messageKey(o.Seq, attributeState))
}

// revisable returns the message of a revision, or nil if it was recalled or deleted.
func (d *Txn[K]) revisable(o *Op) *Change {
	if c := d.Named[Place[K]{d.conv, o.Seq}]; c != nil && !c.Gone && o.Seq > d.forgotten[d.conv] {
		return c
	}
	return nil
}

// blocked reports whether the other user of a direct conversation has a message, and blocks the maker of
// its revision. Both users read the same row, so such a revision cannot be withheld, only refused.
func blocked(o *Op, message *Change) bool { return o.Withheld && !message.Withheld }

// revise makes o a change, which the attribute owns from then on. It leaves the State to be written.
func (d *Txn[K]) revise(o Op, message *Change, s *State, owner Attribute) *Change {
	o.Withheld = message.Withheld
	if o.Kind != React { // the others have a part of its text
		o.Uninvited, o.Relay = message.Uninvited, message.Relay
	}
	place := Place[K]{d.conv, d.Tops[d.conv].Seq}
	c := d.add(o, place)
	owner.At, owner.Place, s.Revised = c.At, place.Seq, c.At
	d.putAttribute(d.conv, owner)
	return c
}

// rewrite replaces the payload of a change.
func (d *Txn[K]) rewrite(at At, payload []byte) {
	if c := d.fresh(at); c != nil {
		c.Payload = payload
		return
	}
	if d.Rewritten == nil {
		d.Rewritten = map[At][]byte{}
	}
	d.Rewritten[at] = payload
}

// dropRevisions deletes the revisions of the messages from first to last.
func (d *Txn[K]) dropRevisions(first, last Seq) {
	d.dropAttributes(d.conv, AttributesOfMessages(first, last))
}

// AttributesOfMessages returns the keys of the attributes that go with the messages from first to last.
func AttributesOfMessages(first, last Seq) Keys {
	return Keys{messageKey(first), Under(messageKey(last)).To}
}

// WhyNot explains the refusal of a revision. It returns "" for other answers.
func WhyNot(kind Kind, a Answer) string {
	switch {
	case a.Code == wire.Gone:
		return "there is no such message: it was recalled, deleted or never stored, or is not for this user"
	case a.Code == wire.NotAuthor:
		return "this caller is not the author of the streamed message: it has not won it, or was silent for too long"
	case a.Code == wire.Stopped:
		return "the message was stopped"
	case a.Code == wire.Forbidden && kind == Stop:
		return "the author has not allowed this user to stop the message"
	case a.Code == wire.Refused && kind == Stop:
		return "the message was not streamed"
	case a.Code == wire.BadRequest && (kind == SetData || kind == End):
		return "a message that forwards others cannot have data"
	case a.Code == wire.VersionMismatch:
		return "the message does not have the text of this version: read it again"
	case a.Code == wire.Forbidden && kind == React:
		return "this user may not react to this message"
	case a.Code == wire.Refused && kind == React && a.Seq == MaxReacted:
		return fmt.Sprintf("a message takes at most %d reactions, including those that were removed", MaxReacted)
	case a.Code == wire.Refused && kind == React:
		return fmt.Sprintf("a message has at most %d different reactions", wire.MaxReactionKeys)
	case a.Code == wire.Forbidden:
		return "this user may not make this change: only its author changes the text of a message"
	case a.Code == wire.Refused && kind == Edit:
		return "a message cannot be edited while it is open, or if it has MQTT properties"
	case a.Code == wire.Refused:
		return fmt.Sprintf("the message is not open, or this end is too early: %d bytes were streamed", a.Seq)
	case a.Code == wire.OutOfOrder:
		return fmt.Sprintf("an earlier piece is missing: continue at offset %d", a.Seq)
	case a.Code == wire.TooLarge:
		return fmt.Sprintf("a streamed message has at most %d pieces: send the rest with its end", MaxPieces)
	}
	return ""
}
