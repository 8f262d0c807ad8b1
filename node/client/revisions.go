package client

import (
	"context"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/work"
)

// Revision is a change to a stored message. Message.Apply carries it out.
type Revision struct {
	Kind RevisionKind
	With Address // the conversation
	Seq  uint64  // the message
	From string  // the client that made the change
	At   uint64  // number among all changes
	Time time.Time

	Payload    []byte // Edited, Restarted and Ended: the whole text. Appended: the piece, which may split a character
	Offset     int    // Appended: bytes of the message before the piece
	Incomplete bool   // Ended: the author fell silent or failed
	Stopped    bool   // Ended: by a stop
	Data       string // DataSet, Restarted and Ended: the data of the message

	// Of Reacted and Unreacted.
	Key   string
	Count int  // users who have set the key now
	Own   bool // From is a device of this user
}

// RevisionKind says what a Revision does. More kinds may be added.
type RevisionKind string

// Kinds of a Revision.
const (
	Edited    RevisionKind = "edit"   // the payload was replaced
	Appended  RevisionKind = "append" // an open message has grown
	Ended     RevisionKind = "end"    // it is complete
	Reacted   RevisionKind = "react"
	Unreacted RevisionKind = "unreact"
	DataSet   RevisionKind = "data"    // its data was replaced
	Restarted RevisionKind = "restart" // another author has started the text again, and it is open
)

// Edit replaces the payload of a message that this user sent. The former one is deleted.
func (c *Client) Edit(ctx context.Context, with Address, seq uint64, payload []byte) error {
	return c.ask(ctx, wire.Frame{Type: wire.TypeEdit, Kind: with.kind, To: with.to, Seq: seq, Payload: payload}, nil)
}

// Apply applies r to m, and reports whether m has changed. r must belong to m's conversation. r is ignored if it is for
// another message, or if m includes it already. Like append, it may use spare capacity of m.Payload.
func (m *Message) Apply(r *Revision) bool {
	if m.Seq != r.Seq || m.Recalled || r.At <= m.Revised {
		return false
	}
	switch r.Kind {
	case Edited:
		m.Payload, m.Edited = slices.Clip(r.Payload), r.Time
	case Appended:
		text, fits := extended(m.Payload, r)
		if !fits || !m.Open { // the end brings the whole text
			return false
		}
		m.Payload = text
	case Ended:
		m.Payload, m.Open, m.Incomplete = slices.Clip(r.Payload), false, r.Incomplete
		m.Stopped, m.Data = r.Stopped, r.Data
	case Restarted:
		m.Payload, m.Data, m.Open, m.Incomplete = slices.Clip(r.Payload), r.Data, true, false
	case DataSet:
		m.Data = r.Data
	case Reacted, Unreacted:
		m.Reactions = withReaction(m.Reactions, r)
	default:
		return false
	}
	m.Revised = r.At
	return true
}

// addState adds what revisions have made of a message.
func (m *Message) addState(f *wire.Frame) {
	m.Revised, m.Reactions, m.Open, m.Incomplete = f.Revised, f.Reactions, f.Open != 0, f.Incomplete != 0
	m.Stopped, m.Data = f.Stopped != 0, strings.Clone(f.Data)
	m.Payload = slices.Clip(m.Payload) // other messages may follow it in memory
	if f.Edited != 0 {
		m.Edited = time.UnixMilli(int64(f.Edited))
	}
}

// withdraw makes of m what a recall leaves.
func (m *Message) withdraw() {
	m.Payload, m.Refs, m.Recalled = nil, nil, true
	m.Edited, m.Reactions, m.Open, m.Incomplete = time.Time{}, nil, false, false
	m.Stopped, m.Data = false, ""
}

// revised handles the frame of a revision.
func (s *session) revised(f *wire.Frame) {
	c := s.c
	r := &Revision{
		Kind: RevisionKind(f.Type.String()), With: conversationWith(f), Seq: f.Seq, From: strings.Clone(f.From), At: f.At,
		Time: time.UnixMilli(int64(f.Time)), Payload: slices.Clone(f.Payload),
		Key: f.Key, Count: int(f.Count), Own: userOf(f.From) == userOf(c.cfg.Client),
		Offset: int(f.Offset), Incomplete: f.Incomplete != 0, Stopped: f.Stopped != 0, Data: strings.Clone(f.Data),
	}
	if f.End != 0 {
		r.Kind = Ended
	}
	if r.Kind == DataSet {
		r.Data, r.Payload = string(r.Payload), nil
	}
	c.mu.Lock()
	if c.page != nil {
		c.page.revisions = append(c.page.revisions, r)
	}
	c.mu.Unlock()
	s.report(waitingChange{revision: r})
}

// applyTo applies r to a message of any conversation of user.
func (r *Revision) applyTo(m *Message, user string) {
	if m.Seq == r.Seq && m.conversation(user).isConversation(r.With) {
		m.Apply(r)
	}
}

// revise applies the revisions that have come while the page was on its way.
func (p *page) revise(user string) {
	for _, r := range p.revisions {
		for i := range p.messages {
			r.applyTo(&p.messages[i], user)
		}
	}
}

// revise applies a revision to the messages that user has not received yet.
func (q *inbox) revise(r *Revision, user string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for b := q.first; b != nil; b = b.next {
		for i := b.from; i < b.to; i++ {
			m := &b.m[i]
			before := m.cost()
			r.applyTo(m, user)
			q.bytes.Add(m.cost() - before)
		}
	}
	work.Wake(q.room)
}
