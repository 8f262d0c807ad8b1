package history

import (
	"encoding/binary"
	"fmt"
	"time"

	"imroute/mesh/wire"
)

// A message with Op.Streamed is open until an End or Abandon. Meanwhile its row stays as it was sent, and
// each piece is a note. The end joins them once, so the work grows with the bytes.
//
// The ID of an Append or End is the offset of its Payload. The change of an End has the whole text, and
// the Sender and ID of its message.

// Limits of a stream.
const (
	MaxStream = 1 << 20 // bytes
	MaxPieces = 1 << 16 // one transaction deletes them all
	// StreamSilence is how long its author may say nothing.
	StreamSilence = 30 * time.Second
)

func pieceKey(seq Seq, offset int) []byte {
	return binary.BigEndian.AppendUint32(messageKey(seq, notePiece), uint32(offset))
}

func piecesOf(seq Seq) Keys { return Under(messageKey(seq, notePiece)) }

func joined(pieces []Note, length int) []byte {
	text := make([]byte, 0, length)
	for _, n := range pieces {
		text = append(text, n.Value...)
	}
	return text
}

// noteStreams begins the keys of the store's shelf that list the open messages.
const noteStreams = 'o'

// openStream is the value of such a note. It outlives a message that is recalled or deleted while it is
// open, until the Abandon.
type openStream struct {
	Shelf   Shelf  `cbor:"1,keyasint"`
	Seq     Seq    `cbor:"2,keyasint"`
	Touched uint64 `cbor:"3,keyasint"` // when its author was last heard, in milliseconds
}

func streamKey(o *Op) []byte {
	return fmt.Appendf([]byte{noteStreams}, "%s\x00%s\x00%d%s\x00%d", o.Tenant, UserOf(o.From), o.To.Kind, o.To.Name, o.Seq)
}

func streamOf(n *Note) (s openStream) {
	_ = wire.Unmarshal(n.Value, &s) // touch has written it, and the stores check what they read
	return s
}

// touch notes that the author of an open message was heard.
func (d *Draft[K]) touch(o *Op) {
	var store K
	value, _ := wire.Marshal(openStream{ShelfOf(o), o.Seq, uint64(d.Time.UnixMilli())}) // every field has a form in CBOR
	d.putNote(store, Note{Key: streamKey(o), Value: value})
}

// open follows the Send of a streamed message.
func (d *Draft[K]) open(c *Change) {
	if len(c.Payload) > 0 {
		d.putNote(d.conv, Note{Key: pieceKey(c.Seq, 0), Value: c.Payload})
	}
	d.putState(c.Seq, &State{Open: true, Length: len(c.Payload)})
	d.touch(&c.Op)
}

func checkPiece(o *Op) error {
	if o.ID > MaxStream || int(o.ID)+len(o.Payload) > MaxStream {
		return fmt.Errorf("a streamed message has at most %d bytes", MaxStream)
	}
	return nil
}

// needEnd also names the pieces, and the note that lists the message as open.
func (d *Draft[K]) needEnd(o *Op) {
	var store K
	d.needState(o)
	d.needNotes(d.conv, piecesOf(o.Seq))
	d.needNote(store, streamKey(o))
}

// newBytes returns the part of an Append or End that the message lacks. Unless the answer is zero, the op
// changes nothing. The Seq of a refusal is the length of the text.
func (d *Draft[K]) newBytes(o *Op, message *Change, s *State) (piece []byte, a Answer) {
	offset, end := int(o.ID), int(o.ID)+len(o.Payload)
	repeats := o.Kind == Append && end <= s.Length || end == s.Length && !s.Incomplete
	switch {
	case message == nil:
		return nil, Answer{Code: wire.Gone}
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

func (d *Draft[K]) append(o *Op) Answer {
	message, s := d.revisable(o), d.state(o.Seq)
	piece, a := d.newBytes(o, message, &s)
	if a.Code != wire.None {
		return a
	}
	if d.touch(o); len(piece) == 0 {
		return Answer{Code: wire.OK, Seq: o.Seq}
	}
	change := *o
	change.ID, change.Payload = uint64(s.Length), piece
	c := d.revise(change, message, &s, Note{Key: pieceKey(o.Seq, s.Length), Value: piece, Size: MessageBytes + len(piece)})
	s.Length, s.Pieces = s.Length+len(piece), s.Pieces+1
	d.putState(o.Seq, &s)
	return Answer{wire.OK, o.Seq, c.At}
}

func (d *Draft[K]) end(o *Op) Answer {
	message, s := d.revisable(o), d.state(o.Seq)
	piece, a := d.newBytes(o, message, &s)
	if a.Code != wire.None {
		return a
	}
	return d.close(*o, message, &s, piece)
}

// abandon ends a message whose author has not been heard since the time in ID.
func (d *Draft[K]) abandon(o *Op) Answer {
	var store K
	if listed := d.note(store, streamKey(o)); listed == nil || streamOf(listed).Touched != o.ID {
		return Answer{Code: wire.OK}
	}
	message, s := d.revisable(o), d.state(o.Seq)
	if message == nil || !s.Open {
		d.dropNote(store, streamKey(o))
		return Answer{Code: wire.OK}
	}
	s.Incomplete = true
	return d.close(*o, message, &s, nil)
}

// close gives a message its whole text, and deletes the pieces.
func (d *Draft[K]) close(o Op, message *Change, s *State, last []byte) Answer {
	var store K
	text := append(joined(d.notes(d.conv, piecesOf(o.Seq)), s.Length+len(last)), last...)
	d.dropNotes(d.conv, piecesOf(o.Seq))
	d.dropNote(store, streamKey(&o))
	d.rewrite(message.At, text)
	o.From, o.Sender, o.ID, o.Payload = message.From, message.Sender, message.ID, text
	c := d.revise(o, message, s, Note{Key: messageKey(o.Seq, noteEnd)})
	s.Open, s.Length, s.Pieces, s.Ended, s.Rewritten, s.Sum = false, len(text), 0, c.At, c.At, sumOf(text)
	d.putState(o.Seq, s)
	return Answer{wire.OK, o.Seq, c.At}
}

// Ends tells whether a kind ends a stream.
func Ends(k Kind) bool { return k == End || k == Abandon }

// Announces tells whether a change is the one for which users who are away are told of a message.
func Announces(c *Change) bool { return c.Kind == Send && !c.Streamed && !c.Imported || Ends(c.Kind) }

// IsStreaming tells whether a message is open, as far as c shows.
func IsStreaming(c *Change) bool { return c.Streamed && !c.Gone && (c.State == nil || c.State.Open) }

// WholeMessage returns the end of a stream as a new message, for readers that know no revisions.
func WholeMessage(end *Change) *Change {
	m := *end
	m.Kind, m.State = Send, &State{Revised: end.At, Incomplete: end.Kind == Abandon}
	return &m
}

func tellAppend(f *wire.Frame, c *Change) {
	tellRevision(f, c, wire.TypeAppend)
	f.Offset, f.Payload = uint32(c.ID), c.Payload
}

func tellEnd(f *wire.Frame, c *Change) {
	tellRevision(f, c, wire.TypeAppend)
	if f.End, f.Payload = 1, c.Payload; c.Kind == Abandon {
		f.Incomplete = 1
	}
}

// Silence finds the open messages whose authors have fallen silent. It goes by the caller's clock, and
// only by what it has seen itself. So after an outage, a new one gives each author the whole time again.
// The zero value is ready.
type Silence struct {
	heard map[openStream]time.Duration // when each note was first seen
}

// Look reads the list of open messages, and returns the ops that abandon some. After an error, it has
// forgotten all.
func (s *Silence) Look(ask Asking, now time.Duration) (ops []Op, _ error) {
	before, heard := s.heard, map[openStream]time.Duration{}
	s.heard = nil
	for keys := Under([]byte{noteStreams}); ; {
		r, err := ask(NotesQuery{Ranges: []NoteRange{{Keys: keys, Most: MaxPage}}})
		if err != nil {
			return nil, err
		}
		for _, n := range r.Notes[0] {
			open := streamOf(&n)
			since, known := before[open]
			if !known {
				since = now
			}
			if heard[open] = since; now-since >= StreamSilence {
				in := open.Shelf
				ops = append(ops, Op{Kind: Abandon, Tenant: in.Tenant, From: in.User, To: in.With, Seq: open.Seq, ID: open.Touched})
			}
			keys.From = Only(n.Key).To
		}
		if len(r.Notes[0]) < MaxPage {
			s.heard = heard
			return ops, nil
		}
	}
}
