package store

import (
	"slices"

	"imroute/mesh/wire"
)

// The data of a message is an attribute, so it is counted, recalled and deleted with the message's other attributes.
// A fresh change has a copy. Whoever reads a change from the disk adds the present data.

func checkTerms(o *Op) error {
	t := wire.Terms{Data: o.Data, Author: o.Author, Exclusive: o.Exclusive, StoppableBy: o.StoppableBy}
	return t.Check(o.Streamed, o.Refs)
}

func checkData(o *Op) error { return wire.CheckMessageData(string(o.Payload)) }

func (d *Txn[K]) needData(o *Op) {
	d.needState(o)
	d.needAttribute(d.conv, messageKey(o.Seq, attributeData))
	d.needAttribute(d.conv, messageKey(o.Seq, attributeSetData))
}

func (d *Txn[K]) data(seq Seq) string {
	if n := d.attribute(d.conv, messageKey(seq, attributeData)); n != nil {
		return string(n.Value)
	}
	return ""
}

// putData also deletes the change that brought the former data. It leaves the State to be written.
func (d *Txn[K]) putData(seq Seq, s *State, data string) {
	if s.HasData {
		d.dropAttribute(d.conv, messageKey(seq, attributeData))
		d.dropAttribute(d.conv, messageKey(seq, attributeSetData))
	}
	if s.HasData = data != ""; s.HasData {
		d.putAttribute(d.conv, Attribute{Key: messageKey(seq, attributeData), Value: []byte(data), Size: len(data)})
	}
}

// replaceData is putData for a message that exists. Unless the answer is zero, it changes nothing.
func (d *Txn[K]) replaceData(o *Op, message *Change, s *State, data string) Answer {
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
func (d *Txn[K]) setData(o *Op) Answer {
	message, s, owner := d.revisable(o), d.state(o.Seq), messageKey(o.Seq, attributeSetData)
	switch {
	case message == nil:
		return Answer{Code: wire.Gone}
	case (s.Open || o.Author != 0) && !isAuthor(o, &s):
		return Answer{Code: wire.NotAuthor}
	case string(o.Payload) == d.data(o.Seq), overtaken(o, d.attribute(d.conv, owner)):
		return Answer{Code: wire.OK, Seq: o.Seq}
	}
	if a := d.replaceData(o, message, &s, string(o.Payload)); a.Code != wire.None {
		return a
	}
	change := *o
	origin := takeOrigin(&change)
	c := d.revise(change, message, &s, Attribute{Key: owner, Value: origin})
	d.putState(o.Seq, &s)
	return Answer{wire.OK, o.Seq, c.At}
}

func fillData(f *wire.Frame, c *Change) {
	fillRevision(f, c, wire.TypeData)
	f.Payload = c.Payload
}

// AddData gives changes the present data of their messages.
func AddData(read func(AttributesQuery) (Reply, error), changes []Change) error {
	ask := func(q Query) (Reply, error) { return read(q.(AttributesQuery)) }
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
		var attributes lookups
		for _, c := range some {
			attributes.add(c, Only(messageKey(c.Seq, attributeData)), func(found []Attribute) {
				if len(found) > 0 {
					c.Data = string(found[0].Value)
				}
			})
		}
		if err := attributes.ask(ask); err != nil {
			return err
		}
	}
	return nil
}
