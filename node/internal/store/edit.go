package store

import (
	"bytes"

	"imroute/mesh/wire"
)

func (d *Txn[K]) needEdit(o *Op) {
	d.needState(o)
	d.needAttribute(d.conv, messageKey(o.Seq, attributeEdit))
	if o.To.Kind == wire.ToClient {
		d.needAttribute(d.conv, jobCopyKey(o.Seq))
	}
}

// edit replaces the payload of a message. The change has the new text too, and goes with the next one.
func (d *Txn[K]) edit(o *Op) Answer {
	message, s, sum := d.revisable(o), d.state(o.Seq), sumOf(o.Payload)
	switch {
	case message == nil:
		return Answer{Code: wire.Gone}
	case o.IfVersion != 0 && !hasTextOf(o.IfVersion, message, &s):
		return Answer{Code: wire.VersionMismatch}
	case bytes.Equal(sum, s.Sum), overtaken(o, d.attribute(d.conv, messageKey(o.Seq, attributeEdit))):
		return Answer{Code: wire.OK, Seq: o.Seq}
	case blocked(o, message):
		return Answer{Code: wire.Forbidden}
	case s.Open, message.HasProps: // the properties stand in its payload, and may confine it to a device
		return Answer{Code: wire.Refused}
	case !d.take(o.Tenant, len(o.Payload)):
		return d.overQuota(o.Tenant)
	}
	d.rewrite(message.At, o.Payload)
	d.editJobCopy(o)
	if s.Ended != 0 { // that change stays, because a push may still be due
		d.rewrite(s.Ended, o.Payload)
	}
	change := *o
	origin := takeOrigin(&change)
	c := d.revise(change, message, &s, Attribute{Key: messageKey(o.Seq, attributeEdit), Value: origin})
	s.Rewritten, s.Sum, s.Edited = c.At, sum, d.Time.UnixMilli()
	d.putState(o.Seq, &s)
	return Answer{wire.OK, o.Seq, c.At}
}

// VersionOf returns the last change that a message of a reply includes.
func VersionOf(c *Change) At {
	if c.State == nil {
		return c.At
	}
	return max(c.At, c.State.Revised)
}

// hasTextOf reports whether a message still has the text that it had at a version. Reactions raise the
// version too, and must not make an edit fail.
func hasTextOf(version At, message *Change, s *State) bool {
	return max(message.At, s.Rewritten) <= version && version <= max(message.At, s.Revised)
}

func fillEdit(f *wire.Frame, c *Change) {
	fillRevision(f, c, wire.TypeEdit)
	f.Payload = c.Payload
}
