package store

import "encoding/binary"

// An SDK repeats an edit or a reaction at another node if its connection ends. The first node may still
// have the op, and bring it to the writer after the client's next change. So the op has the Sender and
// the ID of its frame, and the attribute that owns the change keeps both. The change itself has neither: it
// goes to all devices, also to the one that made it. This orders the ops of clients that give no stamp.

// takeOrigin clears the Sender and ID of an op, and returns them as the value of an attribute. That is nil
// for a back end's op.
func takeOrigin(o *Op) (origin []byte) {
	if o.Sender != 0 {
		origin = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, o.Sender), o.ID)
	}
	o.Sender, o.ID = 0, 0
	return origin
}

// overtaken reports whether a later op of the same sender has written an attribute. n may be nil.
func overtaken(o *Op, n *Attribute) bool {
	if n == nil || len(n.Value) != 16 {
		return false
	}
	if o.Stamp.Caller == o.Sender { // the stamp has decided, and a repeat has a new ID
		return false
	}
	return binary.BigEndian.Uint64(n.Value) == o.Sender && binary.BigEndian.Uint64(n.Value[8:]) > o.ID
}
