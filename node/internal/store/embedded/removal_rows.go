package embedded

import (
	"bytes"
	"errors"
	"math"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// The methods for removals, like forget, do not see the rows of their own batch.

// AddLeave implements store.Rows.
func (b *batch) AddLeave(c *store.Change, i int) error {
	conv, user := b.Places[i].Conversation, authorOf(c)
	b.delete(key(rowMember, []hash{conv, user}))
	b.memberChanges = append(b.memberChanges, memberChange{conv, store.UserOf(c.From), false})
	left := store.Membership{To: store.Address{Kind: c.To.Kind | leftBit, Name: c.To.Name}, Changed: c.At}
	b.set(key(rowMembership, []hash{user, conv}), encodeMembership(&left))
	if span, ok := b.Ended[c.At]; ok {
		b.setSpan(user, conv, span)
	}
	return nil
}

// followLeave makes a join name the leave before it. Memberships that may read all history begin at the
// same message, so each one's span replaces the last, and only this chain leads eraseMarks to that one.
func (b *batch) followLeave(join *store.Change, conv hash) error {
	row, err := b.s.get(key(rowMembership, []hash{authorOf(join), conv}))
	if row == nil || err != nil {
		return err
	}
	left, err := decodeMembership(row)
	if err != nil {
		return err
	}
	store.SetPrevious(join, left.Changed)
	b.set(key(rowChange, nil, uint64(join.At)), store.AppendRow(nil, join))
	return nil
}

// AddForget implements store.Rows.
func (b *batch) AddForget(c *store.Change, i int) error {
	conv := b.Places[i].Conversation
	b.list(b.Places[i], c.At, indexValue(c.Kind, hash{}, 0))
	return errors.Join(b.forget(conv, c.Seq), b.recordDeletion(c, conv), b.clearSpans(c, conv))
}

// AddErase implements store.Rows.
func (b *batch) AddErase(c *store.Change, i int) error {
	conv, user := b.Places[i].Conversation, authorOf(c)
	if c.To.Kind == wire.ToGroup {
		return errors.Join(b.eraseSpans(c, user, conv), b.eraseAuthor(c, user, conv))
	}
	m, err := b.s.membership(user, conv)
	if m != nil {
		err = b.eraseMarks(m.Changed)
	}
	if err != nil {
		return err
	}
	return b.AddForget(c, i)
}

func (b *batch) recordDeletion(c *store.Change, conv hash) error {
	last, err := b.s.deletion(conv)
	if b.deleted == nil {
		b.deleted = map[hash]store.Seq{}
	}
	b.deleted[conv] = max(b.deleted[conv], last.Seq, c.Seq)
	b.set(key(rowDeletion, []hash{conv}), numbers(uint64(b.deleted[conv]), uint64(c.At)))
	return err
}

func (s *State) deletion(conv hash) (store.Deletion, error) {
	v, err := s.get(key(rowDeletion, []hash{conv})) // no row counts as zeros
	return decodeDeletion(v), err
}

func decodeDeletion(v []byte) store.Deletion {
	return store.Deletion{Seq: store.Seq(number(v, 1)), At: store.At(number(v, 0))}
}

func (b *batch) setSpan(user, conv hash, s store.Span) {
	v := append(numbers(uint64(s.Until), uint64(s.Left), uint64(s.Cleared)), s.Group...)
	b.set(key(rowSpan, []hash{user, conv}, uint64(s.Joined)), v)
	if store.IsOpen(&s) {
		b.set(openSpanKey(user, conv, s), numbers(uint64(s.Joined)))
	}
}

func openSpanKey(user, conv hash, s store.Span) []byte {
	return append(key(rowOpenSpan, []hash{conv}, uint64(s.Until)), user[:]...)
}

// spanNumbers is the length of the numbers in the value of a span.
const spanNumbers = 3 * 8

func decodeSpan(k, v []byte) (store.Span, error) {
	if len(v) <= spanNumbers {
		return store.Span{}, store.ErrDamaged
	}
	n := v[:spanNumbers]
	return store.Span{
		Group: string(v[spanNumbers:]), Joined: store.Seq(number(k, 0)),
		Until: store.Seq(number(n, 2)), Left: store.At(number(n, 1)), Cleared: store.At(number(n, 0)),
	}, nil
}

// clearSpans records in which spans a deletion leaves no message. Their users need no news of later
// deletions.
func (b *batch) clearSpans(c *store.Change, conv hash) (err error) {
	end := after(key(rowOpenSpan, []hash{conv}, uint64(c.Seq)))
	for k, joined := range b.s.rows(key(rowOpenSpan, []hash{conv}), end, false, &err) {
		user := hash(k[len(k)-len(hash{}):])
		row := key(rowSpan, []hash{user, conv}, number(joined, 0))
		v, err := b.s.get(row)
		if err != nil {
			return err
		}
		b.delete(k)
		if v == nil { // the user was deleted in the batch that ended the span
			continue
		}
		span, err := decodeSpan(row, v)
		if err != nil {
			return err
		}
		if store.IsOpen(&span) && span.Until <= c.Seq { // otherwise a longer span has replaced it
			span.Cleared = c.At
			b.setSpan(user, conv, span)
		}
	}
	return err
}

// eraseSpans replaces the spans of a deleted user by one that is cleared. A later user of that name
// reads nothing through it.
func (b *batch) eraseSpans(c *store.Change, user, conv hash) (err error) {
	in := key(rowSpan, []hash{user, conv})
	for k, v := range b.s.rows(in, after(in), false, &err) {
		span, err := decodeSpan(k, v)
		if err == nil {
			err = b.eraseMarks(span.Left)
		}
		if err != nil {
			return err
		}
		b.delete(k)
		b.delete(openSpanKey(user, conv, span))
	}
	b.setSpan(user, conv, store.Span{Group: c.To.Name, Until: c.Seq, Cleared: c.At})
	return err
}

// eraseMarks deletes the marks and the join of a membership. Each of its changes names the one
// before.
func (b *batch) eraseMarks(at store.At) error {
	for at != 0 && !b.gone[at] {
		c, err := b.s.change(at)
		if c == nil || err != nil {
			return err
		}
		if c.Kind == store.Read || c.Kind == store.Join {
			b.gone[at] = true
			b.delete(key(rowChange, nil, uint64(at)))
		}
		at = store.Previous(c)
	}
	return nil
}

// eraseAuthor takes a user's name from recalls in a group, and from the recalled messages.
func (b *batch) eraseAuthor(erase *store.Change, user, conv hash) (err error) {
	written := key(rowWritten, []hash{user, conv})
	if v, err := b.s.get(written); v == nil || err != nil {
		return err
	}
	left := false // a message has come since the recalls
	end := key(rowIndex, []hash{conv}, uint64(erase.Seq), math.MaxUint64)
	for k, v := range b.s.rows(key(rowIndex, []hash{conv}), end, false, &err) {
		if !bytes.Equal(v[1:5], user[:4]) {
			continue
		}
		c, err := b.s.change(store.At(number(k, 0)))
		switch {
		case err != nil:
			return err
		case c == nil || store.UserOf(c.From) != store.UserOf(erase.From): // the index has only part of the hash
		case c.Kind == store.Send:
			left = true
		case c.Kind == store.Recall:
			message, err := b.s.message(conv, c.Seq)
			if err != nil {
				return err
			}
			b.rename(c)
			b.rename(message)
		}
	}
	if !left {
		b.delete(written)
	}
	return err
}

func (b *batch) rename(c *store.Change) {
	if c == nil || b.gone[c.At] {
		return
	}
	c.From, c.Trace = store.Nobody, ""
	b.set(key(rowChange, nil, uint64(c.At)), store.AppendRow(nil, c))
	b.renamed = append(b.renamed, c.At)
}
