package store

import (
	"slices"

	"imroute/mesh/wire"
)

// The data of a message is a note, so it is counted, recalled and deleted with the message's other notes.
// A fresh change has a copy. Whoever reads a change from the disk adds the present data.

func checkTerms(o *Op) error {
	t := wire.Terms{Data: o.Data, Author: o.Author, Exclusive: o.Exclusive, StoppableBy: o.StoppableBy}
	return t.Check(o.Streamed, o.Refs)
}

func checkData(o *Op) error { return wire.CheckMessageData(string(o.Payload)) }

func (d *Draft[K]) needData(o *Op) {
	d.needState(o)
	d.needNote(d.conv, messageKey(o.Seq, noteData))
	d.needNote(d.conv, messageKey(o.Seq, noteSetData))
}

func (d *Draft[K]) data(seq Seq) string {
	if n := d.note(d.conv, messageKey(seq, noteData)); n != nil {
		return string(n.Value)
	}
	return ""
}

// putData also deletes the change that brought the former data. It leaves the State to be written.
func (d *Draft[K]) putData(seq Seq, s *State, data string) {
	if s.HasData {
		d.dropNote(d.conv, messageKey(seq, noteData))
		d.dropNote(d.conv, messageKey(seq, noteSetData))
	}
	if s.HasData = data != ""; s.HasData {
		d.putNote(d.conv, Note{Key: messageKey(seq, noteData), Value: []byte(data), Size: len(data)})
	}
}

// replaceData is putData for a message that exists. Unless the answer is zero, it changes nothing.
func (d *Draft[K]) replaceData(o *Op, message *Change, s *State, data string) Answer {
	switch {
	case blocked(o, message):
		return Answer{Code: wire.Forbidden}
	case len(message.Refs) > 0:
		return Answer{Code: wire.BadRequest}
	case data != "" && !d.take(o.Tenant, len(data)):
		return d.overQuota(o.Tenant)
	}
	d.putData(o.Seq, s, data)
	return Answer{}
}

// setData makes the op's Payload the data of a message.
func (d *Draft[K]) setData(o *Op) Answer {
	message, s, owner := d.revisable(o), d.state(o.Seq), messageKey(o.Seq, noteSetData)
	switch {
	case message == nil:
		return Answer{Code: wire.Gone}
	case (s.Open || o.Author != 0) && !isAuthor(o, &s):
		return Answer{Code: wire.NotAuthor}
	case string(o.Payload) == d.data(o.Seq), overtaken(o, d.note(d.conv, owner)):
		return Answer{Code: wire.OK, Seq: o.Seq}
	}
	if a := d.replaceData(o, message, &s, string(o.Payload)); a.Code != wire.None {
		return a
	}
	change := *o
	origin := takeOrigin(&change)
	c := d.revise(change, message, &s, Note{Key: owner, Value: origin})
	d.putState(o.Seq, &s)
	return Answer{wire.OK, o.Seq, c.At}
}

func tellData(f *wire.Frame, c *Change) {
	tellRevision(f, c, wire.TypeData)
	f.Payload = c.Payload
}

// AddData gives changes the present data of their messages.
func AddData(read func(NotesQuery) (Reply, error), changes []Change) error {
	ask := func(q Query) (Reply, error) { return read(q.(NotesQuery)) }
	return addData(ask, changes, func(*Change) bool { return true })
}

// AddDataToReply is AddData for a reply to a user, whose messages have their State. It is left to the
// node that asked, because a page with all its data may exceed an answer between nodes.
func AddDataToReply(ask Asking, q Query, r *Reply) error {
	if _, hasIt := q.(FeedQuery); hasIt {
		return nil
	}
	return addData(ask, r.Changes, func(message *Change) bool { return message.State != nil && message.State.HasData })
}

func addData(ask Asking, changes []Change, mayHaveData func(message *Change) bool) error {
	var wanted []*Change
	for i := range changes {
		c := &changes[i]
		c.Data = ""
		if !c.Gone && (c.Kind == Send && mayHaveData(c) || Ends(c.Kind) || c.Kind == Claim || c.Kind == Stall) {
			wanted = append(wanted, c)
		}
	}
	for some := range slices.Chunk(wanted, MaxReply/wire.MaxMessageData) {
		var notes lookups
		for _, c := range some {
			notes.add(c, Only(messageKey(c.Seq, noteData)), func(found []Note) {
				if len(found) > 0 {
					c.Data = string(found[0].Value)
				}
			})
		}
		if err := notes.ask(ask); err != nil {
			return err
		}
	}
	return nil
}
