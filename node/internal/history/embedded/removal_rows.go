package embedded

import (
	"bytes"
	"errors"
	"math"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
)

// The methods for removals, like forget, do not see the rows of their own batch.

// AddLeave implements history.Rows.
func (b *batch) AddLeave(c *history.Change, i int) error {
	conv, user := b.Places[i].Conversation, authorOf(c)
	b.delete(key(rowMember, []hash{conv, user}))
	left := history.Membership{To: history.Address{Kind: c.To.Kind | leftBit, Name: c.To.Name}, Changed: c.At}
	b.set(key(rowMembership, []hash{user, conv}), encodeMembership(&left))
	if span, ok := b.Ended[c.At]; ok {
		b.setSpan(user, conv, span)
	}
	return nil
}

// followLeave makes a join name the leave before it. Memberships that may read all history begin at the
// same message, so each one's span replaces the last, and only this chain leads eraseMarks to that one.
func (b *batch) followLeave(join *history.Change, conv hash) error {
	row, err := b.s.get(key(rowMembership, []hash{authorOf(join), conv}))
	if row == nil || err != nil {
		return err
	}
	left, err := decodeMembership(row)
	if err != nil {
		return err
	}
	history.SetPrevious(join, left.Changed)
	b.set(key(rowChange, nil, uint64(join.At)), history.AppendRow(nil, join))
	return nil
}

// AddForget implements history.Rows.
func (b *batch) AddForget(c *history.Change, i int) error {
	conv := b.Places[i].Conversation
	b.list(b.Places[i], c.At, indexValue(c.Kind, hash{}, 0))
	return errors.Join(b.forget(conv, c.Seq), b.noteDeletion(c, conv), b.clearSpans(c, conv))
}

// AddErase implements history.Rows.
func (b *batch) AddErase(c *history.Change, i int) error {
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

func (b *batch) noteDeletion(c *history.Change, conv hash) error {
	last, err := b.s.deletion(conv)
	if b.deleted == nil {
		b.deleted = map[hash]history.Seq{}
	}
	b.deleted[conv] = max(b.deleted[conv], last.Seq, c.Seq)
	b.set(key(rowDeletion, []hash{conv}), numbers(uint64(b.deleted[conv]), uint64(c.At)))
	return err
}

func (s *State) deletion(conv hash) (history.Deletion, error) {
	v, err := s.get(key(rowDeletion, []hash{conv})) // no row counts as zeros
	return decodeDeletion(v), err
}

func decodeDeletion(v []byte) history.Deletion {
	return history.Deletion{Seq: history.Seq(number(v, 1)), At: history.At(number(v, 0))}
}

func (b *batch) setSpan(user, conv hash, s history.Span) {
	v := append(numbers(uint64(s.Until), uint64(s.Left), uint64(s.Cleared)), s.Group...)
	b.set(key(rowSpan, []hash{user, conv}, uint64(s.Joined)), v)
	if history.IsOpen(&s) {
		b.set(openSpanKey(user, conv, s), numbers(uint64(s.Joined)))
	}
}

func openSpanKey(user, conv hash, s history.Span) []byte {
	return append(key(rowOpenSpan, []hash{conv}, uint64(s.Until)), user[:]...)
}

// spanNumbers is the length of the numbers in the value of a span.
const spanNumbers = 3 * 8

func decodeSpan(k, v []byte) (history.Span, error) {
	if len(v) <= spanNumbers {
		return history.Span{}, history.ErrDamaged
	}
	n := v[:spanNumbers]
	return history.Span{
		Group: string(v[spanNumbers:]), Joined: history.Seq(number(k, 0)),
		Until: history.Seq(number(n, 2)), Left: history.At(number(n, 1)), Cleared: history.At(number(n, 0)),
	}, nil
}

// clearSpans notes in which spans a deletion leaves no message. Their users need no news of later
// deletions.
func (b *batch) clearSpans(c *history.Change, conv hash) (err error) {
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
		if history.IsOpen(&span) && span.Until <= c.Seq { // otherwise a longer span has replaced it
			span.Cleared = c.At
			b.setSpan(user, conv, span)
		}
	}
	return err
}

// eraseSpans replaces the spans of a deleted user by one that is cleared. A later user of that name
// reads nothing through it.
func (b *batch) eraseSpans(c *history.Change, user, conv hash) (err error) {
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
	b.setSpan(user, conv, history.Span{Group: c.To.Name, Until: c.Seq, Cleared: c.At})
	return err
}

// eraseMarks deletes the marks and the join of a membership. Each of its changes names the one
// before.
func (b *batch) eraseMarks(at history.At) error {
	for at != 0 && !b.gone[at] {
		c, err := b.s.change(at)
		if c == nil || err != nil {
			return err
		}
		if c.Kind == history.Read || c.Kind == history.Join {
			b.gone[at] = true
			b.delete(key(rowChange, nil, uint64(at)))
		}
		at = history.Previous(c)
	}
	return nil
}

// eraseAuthor takes a user's name from recalls in a group, and from the recalled messages.
func (b *batch) eraseAuthor(erase *history.Change, user, conv hash) (err error) {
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
		c, err := b.s.change(history.At(number(k, 0)))
		switch {
		case err != nil:
			return err
		case c == nil || history.UserOf(c.From) != history.UserOf(erase.From): // the index has only part of the hash
		case c.Kind == history.Send:
			left = true
		case c.Kind == history.Recall:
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

func (b *batch) rename(c *history.Change) {
	if c == nil || b.gone[c.At] {
		return
	}
	c.From = history.Nobody
	b.set(key(rowChange, nil, uint64(c.At)), history.AppendRow(nil, c))
	b.renamed = append(b.renamed, c.At)
}
