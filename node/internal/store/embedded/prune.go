package embedded

import (
	"bytes"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// Prune implements store.Upkeep. Like a Trim, it deletes a bounded part of the chain that leads up to the leave.
func (b *batch) Prune(p store.Pruning) error {
	leave, err := b.s.change(p.Leave)
	if leave == nil || leave.Kind != store.Leave || leave.To.Kind != wire.ToGroup || b.gone[p.Leave] {
		return err
	}
	if err := b.trimChain(p.Leave, ofMemberships); err != nil {
		return err
	}
	return b.dropSpans(leave)
}

// ofMemberships reports whether a change belongs to the chain of a user's memberships.
func ofMemberships(k store.Kind) bool {
	return k == store.Read || k == store.Join || k == store.Leave
}

// covers reports whether a span tells a device all that an old one does. The order of the rows does not show that:
// in a room that shows all history, the latest span begins at 0.
func covers(s, old *store.Span) bool {
	return s.Left > old.Left && s.Until >= old.Until && s.Cleared >= old.Cleared
}

// dropSpans deletes those of a user's spans up to a leave that tell a device nothing beyond a later one. A span
// stays while its leave does, because eraseSpans finds the user's marks through it.
func (b *batch) dropSpans(leave *store.Change) (err error) {
	type row struct {
		key  []byte
		span store.Span
	}
	drop := func(r *row, next *store.Span) error {
		if r.key == nil || !covers(next, &r.span) {
			return nil
		}
		c, err := b.s.change(r.span.Left)
		if err == nil && (c == nil || b.gone[r.span.Left]) {
			b.delete(r.key)
		}
		*r = row{}
		return err
	}
	var empty, cleared row // the last span of each sort, until a later one covers it
	in, seen := key(rowSpan, []hash{authorOf(leave), conversationOf(&leave.Op)}), 0
	for k, v := range b.s.rows(in, after(in), false, &err) {
		span, err := decodeSpan(k, v)
		if seen++; err != nil || span.Left > leave.At || seen > trimRows {
			return err
		}
		if err := drop(&empty, &span); err != nil {
			return err
		}
		switch {
		case span.Cleared != 0:
			if err := drop(&cleared, &span); err != nil {
				return err
			}
			cleared = row{bytes.Clone(k), span}
		case !store.IsOpen(&span):
			empty = row{bytes.Clone(k), span}
		}
	}
	return err
}
