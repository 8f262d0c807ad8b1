package store

import (
	"encoding/binary"
	"fmt"
	"time"

	"imroute/mesh/wire"
)

// A message with Op.Streamed is open until an End, Abandon or Stop. Meanwhile its row stays as it was sent, and
// each piece is an attribute. The end joins them once, so the work grows with the bytes.
//
// The ID of an Append or End is the offset of its Payload. The change of an End has the whole text, and
// the Sender and ID of its message.

// Limits of a stream.
const (
	MaxStream = 1 << 20 // bytes
	MaxPieces = 1 << 16 // one transaction deletes them all
	// StreamSilence is how long its author may say nothing.
	StreamSilence = 30 * time.Second
	// AuthorSilence is how long an exclusive author may say nothing before a successor can win.
	AuthorSilence = 7 * time.Second
)

func pieceKey(seq Seq, offset int) []byte {
	return binary.BigEndian.AppendUint32(messageKey(seq, attributePiece), uint32(offset))
}

func piecesOf(seq Seq) Keys { return Under(messageKey(seq, attributePiece)) }

func joined(pieces []Attribute, length int) []byte {
	text := make([]byte, 0, length)
	for _, n := range pieces {
		text = append(text, n.Value...)
	}
	return text
}

// begin writes the attributes that a Send or a Claim gives its message.
func (d *Txn[K]) begin(o Op, seq Seq, s *State) {
	o.Seq = seq
	d.putData(seq, s, o.Data)
	if o.Streamed {
		if len(o.Payload) > 0 {
			d.putAttribute(d.conv, Attribute{Key: pieceKey(seq, 0), Value: o.Payload})
		}
		s.Open, s.Length, s.Pieces = true, len(o.Payload), 0
		s.Author, s.Exclusive, s.StoppableBy = o.Author, o.Exclusive, o.StoppableBy
		d.touch(&o, s)
	}
	d.putState(seq, s)
}

func checkPiece(o *Op) error {
	if o.ID > MaxStream || int(o.ID)+len(o.Payload) > MaxStream {
		return fmt.Errorf("a streamed message has at most %d bytes", MaxStream)
	}
	return wire.CheckMessageData(o.Data)
}

// needEnd also names the pieces and the data, which the change of an end has.
func (d *Txn[K]) needEnd(o *Op) {
	d.needListed(o)
	d.needAttributes(d.conv, piecesOf(o.Seq))
	d.needAttribute(d.conv, messageKey(o.Seq, attributeData))
}

// newBytes returns the part of an Append or End that the message lacks. Unless the answer is zero, the op
// changes nothing. The Seq of a refusal is the length of the text.
func (d *Txn[K]) newBytes(o *Op, message *Change, s *State) (piece []byte, a Answer) {
	offset, end := int(o.ID), int(o.ID)+len(o.Payload)
	repeats := o.Kind == Append && end <= s.Length || end == s.Length && s.Incomplete == o.Failed
	switch {
	case message == nil:
		if o.Strict { // so that it no longer counts as open
			d.unlist(o)
		}
		return nil, Answer{Code: wire.Gone}
	case !isAuthor(o, s):
		return nil, Answer{Code: wire.NotAuthor}
	case s.Stopped:
		return nil, Answer{Code: wire.Stopped}
	case o.Strict && len(o.Payload) > 0 && offset < s.Length && s.Edited == 0 && (s.Open || repeats):
		return nil, Answer{Code: Overlaps}
	case message.Streamed && !s.Open && repeats:
		return nil, Answer{Code: wire.OK, Seq: o.Seq}
	case !s.Open, o.Kind == End && end < s.Length:
		return nil, Answer{Code: wire.Refused, Seq: Seq(s.Length)}
	case offset > s.Length:
		return nil, Answer{Code: wire.OutOfOrder, Seq: Seq(s.Length)}
	case end <= s.Length:
		return nil, Answer{}
	case blocked(o, message):
		return nil, Answer{Code: wire.Forbidden}
	case o.Kind == Append && s.Pieces == MaxPieces:
		return nil, Answer{Code: wire.TooLarge}
	case !d.take(o.Tenant, MessageBytes+end-s.Length):
		return nil, d.overQuota(o.Tenant)
	}
	return o.Payload[s.Length-offset:], Answer{}
}

func (d *Txn[K]) append(o *Op) Answer {
	message, s := d.revisable(o), d.state(o.Seq)
	piece, a := d.newBytes(o, message, &s)
	if a.Code != wire.None {
		return a
	}
	d.occupy(o.Seq, &s)
	if d.touch(o, &s); len(piece) == 0 {
		return Answer{Code: wire.OK, Seq: o.Seq}
	}
	change := *o
	change.ID, change.Payload = uint64(s.Length), piece
	if s.Restarted {
		change.Kind = Reappend
	}
	c := d.revise(change, message, &s, Attribute{Key: pieceKey(o.Seq, s.Length), Value: piece, Size: MessageBytes + len(piece)})
	s.Length, s.Pieces = s.Length+len(piece), s.Pieces+1
	s.Screened = s.Screened || o.Screened
	d.putState(o.Seq, &s)
	return Answer{wire.OK, o.Seq, c.At}
}

func (d *Txn[K]) end(o *Op) Answer {
	message, s := d.revisable(o), d.state(o.Seq)
	piece, a := d.newBytes(o, message, &s)
	if a.Code != wire.None {
		return a
	}
	if o.Data != "" {
		if a := d.replaceData(o, message, &s, o.Data); a.Code != wire.None {
			return a
		}
	}
	return d.close(*o, message, &s, piece)
}

// abandon ends a message whose author is silent.
func (d *Txn[K]) abandon(o *Op) Answer {
	message, s := d.silentMessage(o)
	if message == nil {
		return Answer{Code: wire.OK}
	}
	return d.close(*o, message, &s, nil)
}

// silentMessage returns the open message of an Abandon or Stall, or nil if the op is outdated.
func (d *Txn[K]) silentMessage(o *Op) (*Change, State) {
	if !d.stillSilent(o) {
		return nil, State{}
	}
	message, s := d.revisable(o), d.state(o.Seq)
	if message == nil || !s.Open {
		d.unlist(o)
		return nil, State{}
	}
	return message, s
}

// stop ends a message for its sender, or for a reader whom the author has named.
func (d *Txn[K]) stop(o *Op) Answer {
	message, s := d.revisable(o), d.state(o.Seq)
	refusal := d.refusal(o, Author)
	switch {
	case message == nil, refusal == wire.Gone:
		return Answer{Code: wire.Gone}
	case refusal != wire.None && s.StoppableBy != wire.AnyReader && s.StoppableBy != UserOf(o.From):
		return Answer{Code: wire.Forbidden}
	case !message.Streamed:
		return Answer{Code: wire.Refused}
	case s.Open && o.Screened && o.Author != s.Author, s.Open && s.Screened && !o.Screened:
		return Answer{Code: Unreviewed}
	case s.Open:
		return d.close(*o, message, &s, nil)
	}
	d.occupy(o.Seq, &s) // an abandoned one stays as it is
	return Answer{Code: wire.OK}
}

// close gives a message its whole text, and deletes the pieces.
func (d *Txn[K]) close(o Op, message *Change, s *State, last []byte) Answer {
	text := append(joined(d.attributes(d.conv, piecesOf(o.Seq)), s.Length+len(last)), last...)
	if o.Kind == Stop && o.Screened { // without what has come during the review
		text = text[:min(uint64(len(text)), o.ID)]
	}
	d.dropPieces(o.Seq, s)
	d.rewrite(message.At, text)
	s.Vacant = o.Kind == Abandon && s.Author != 0 // an earlier format has neither
	if o.Failed {
		o.Kind = Abandon
	}
	s.Incomplete, s.Stopped = o.Kind == Abandon, o.Kind == Stop
	change := changeOf(o.Kind, message)
	change.Payload, change.Data = text, d.data(o.Seq)
	d.unlist(&change)
	c := d.revise(change, message, s, Attribute{Key: messageKey(o.Seq, attributeEnd)})
	s.Open, s.Length, s.Pieces, s.Ended, s.Rewritten, s.Sum = false, len(text), 0, c.At, c.At, sumOf(text)
	d.putState(o.Seq, s)
	return Answer{wire.OK, o.Seq, c.At}
}

// dropPieces deletes all that lasts only as long as one author writes.
func (d *Txn[K]) dropPieces(seq Seq, s *State) {
	d.dropAttributes(d.conv, piecesOf(seq))
	if s.Exclusive {
		d.dropAttribute(d.conv, messageKey(seq, attributeClaim))
		d.dropAttribute(d.conv, messageKey(seq, attributeStall))
	}
}

// changeOf returns a change that has the sender and the id of its message.
func changeOf(kind Kind, m *Change) Op {
	return Op{
		Kind: kind, Tenant: m.Tenant, From: m.From, To: m.To,
		Sender: m.Sender, ID: m.ID, Seq: m.Seq, Withheld: m.Withheld, Uninvited: m.Uninvited, Relay: m.Relay,
	}
}

// Ends reports whether a kind ends a stream.
func Ends(k Kind) bool { return k == End || k == Abandon || k == Stop }

// Announces reports whether a change is the one for which users who are away are told of a message.
func Announces(c *Change) bool { return c.Kind == Send && !c.Streamed && !c.Imported || Ends(c.Kind) }

// IsStreaming reports whether a message is open, as far as c shows.
func IsStreaming(c *Change) bool { return c.Streamed && !c.Gone && (c.State == nil || c.State.Open) }

// WholeMessage returns the end of a stream as a new message, for readers that know no revisions.
func WholeMessage(end *Change) *Change {
	m := *end
	m.Kind, m.State = Send, &State{Revised: end.At, Incomplete: end.Kind == Abandon, Stopped: end.Kind == Stop}
	return &m
}

func fillAppend(f *wire.Frame, c *Change) {
	fillRevision(f, c, wire.TypeAppend)
	f.Offset, f.Payload = uint32(c.ID), c.Payload
}

func fillEnd(f *wire.Frame, c *Change) {
	fillRevision(f, c, wire.TypeAppend)
	f.End, f.Payload, f.Data = 1, c.Payload, c.Data
	switch c.Kind {
	case Abandon:
		f.Incomplete = 1
	case Stop:
		f.Stopped = 1
	}
}
