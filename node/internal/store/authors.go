package store

import "imroute/mesh/wire"

// An exclusive message takes pieces only from the Author in its State. Once a Stall or an Abandon has
// made it vacant, a Claim replaces the author and the whole text in one step. So time decides only when
// a successor may begin, and never whose bytes are stored.

// Answers that the op's node deals with, so that no client sees them. A Txn names its rows before it
// reads any, so some ops take two steps.
const (
	// Reopens answers an open message that is stored already. The node follows it with a Claim.
	Reopens wire.Code = 1000 + iota
	// Overlaps answers a piece that has bytes below the stored length. The node compares those, and
	// brings the rest.
	Overlaps
	// Unreviewed answers a Stop of a text that the message hook has seen only in pieces. The node asks the
	// hook, and repeats the Stop as Screened, with the Author of the text and its length as the ID.
	Unreviewed
)

// ClaimOf returns what the answer to a Claim means for its sender, or "" if it is a refusal.
func ClaimOf(a Answer) string {
	switch a.Code {
	case wire.OK:
		return wire.ClaimWon
	case wire.NotAuthor:
		return wire.ClaimHeld
	case wire.Gone:
		return wire.ClaimEnded
	}
	return ""
}

// ReadsMessage reports whether the rule of a kind needs more of its maker's message than its existence.
func ReadsMessage(k Kind) bool {
	return kinds[k].Maker == Author || k == Abandon || k == Stall || k == CancelJob
}

// isAuthor reports whether an op may add to a streamed message.
func isAuthor(o *Op, s *State) bool {
	if o.Author == 0 {
		return !s.Exclusive
	}
	return o.Author == s.Author && (s.Open || !s.Vacant)
}

// stall lets a successor win a message whose author is silent.
func (d *Txn[K]) stall(o *Op) Answer {
	message, s := d.silentMessage(o)
	if message == nil || s.Vacant {
		return Answer{Code: wire.OK}
	}
	c := d.add(changeOf(Stall, message), Place[K]{Conversation: d.conv})
	d.putAttribute(d.conv, Attribute{Key: messageKey(o.Seq, attributeStall), At: c.At})
	d.list(o, o.ID, false)
	s.Vacant = true
	d.putState(o.Seq, &s)
	return Answer{wire.OK, o.Seq, c.At}
}

// occupy is the reverse of stall.
func (d *Txn[K]) occupy(seq Seq, s *State) {
	if s.Vacant {
		s.Vacant = false
		d.dropAttribute(d.conv, messageKey(seq, attributeStall))
		d.putState(seq, s)
	}
}

func (d *Txn[K]) needClaim(o *Op) {
	d.needState(o)
	d.needOpenCount(o)
}

// claim has the fields of the Send that was answered Reopens, and its Seq. See ClaimOf.
func (d *Txn[K]) claim(o *Op) Answer {
	message, s := d.revisable(o), d.state(o.Seq)
	switch {
	case message == nil:
		return Answer{Code: wire.Gone}
	case s.Open && s.Author == o.Author:
		d.occupy(o.Seq, &s)
		d.touch(o, &s)
		return Answer{Code: wire.OK}
	case s.Vacant && o.Exclusive && s.Edited == 0 && !blocked(o, message):
		return d.restart(o, message, &s)
	case s.Open:
		return Answer{Code: wire.NotAuthor}
	}
	return Answer{Code: wire.Gone}
}

// restart gives a vacant message to the author of a Claim. Only its reactions stay.
func (d *Txn[K]) restart(o *Op, message *Change, s *State) Answer {
	switch {
	case o.Data != "" && len(message.Refs) > 0:
		return Answer{Code: wire.BadRequest}
	case !s.Open && d.hasMostOpen(o):
		return Answer{Code: wire.RateLimited}
	case !d.take(o.Tenant, len(o.Payload)+len(o.Data)):
		return d.overQuota(o.Tenant)
	}
	d.dropPieces(o.Seq, s)
	d.dropAttribute(d.conv, messageKey(o.Seq, attributeEnd))
	d.rewrite(message.At, o.Payload)
	change := changeOf(Claim, message)
	change.Payload, change.Data = o.Payload, o.Data
	c := d.revise(change, message, s, Attribute{Key: messageKey(o.Seq, attributeClaim)})
	s.Restarted, s.Vacant, s.Incomplete, s.Screened = true, false, false, false
	s.Ended, s.Rewritten, s.Sum = 0, 0, nil
	d.begin(*o, o.Seq, s)
	return Answer{wire.OK, o.Seq, c.At}
}

func fillRestart(f *wire.Frame, c *Change) {
	fillRevision(f, c, wire.TypeRestart)
	f.Payload, f.Data = c.Payload, c.Data
}
