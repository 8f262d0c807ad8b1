package embedded

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"slices"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/internal/base/recent"
	"imroute/node/internal/store"
)

// All ops wait while a deletion is applied. So the writer does most of a large one beforehand, in ops of kind
// Trim, which no device hears of. They leave enough for a repeated request to find what is left.

const (
	// trimRows is about how many rows one entry of the log deletes.
	trimRows = 2048
	// searchedPerRow is how many rows of an index can be searched in the time that a deletion takes.
	searchedPerRow = 16
	// renameRows is what taking the author from a recall and its message counts as.
	renameRows = 4
	// largeAtOnce is how many large deletions of a batch are sized, in search of small ones behind them.
	largeAtOnce = 3
)

// trimStep is the payload of a Trim. It has one of its last three fields.
type trimStep struct {
	Tenant       string     `cbor:"1,keyasint,omitempty"`
	Conversation hash       `cbor:"2,keyasint"`
	Before       store.Seq  `cbor:"3,keyasint,omitempty"` // earlier messages are deleted
	MarksBefore  store.At   `cbor:"4,keyasint,omitempty"` // some marks that lead up to this change are deleted
	Recalls      []indexRow `cbor:"5,keyasint,omitempty"` // they and their messages lose their author
}

func (step trimStep) op() store.Op {
	payload, _ := wire.Marshal(step) // every field has a form in CBOR
	return store.Op{Kind: store.Trim, Payload: payload}
}

// indexRow names a row in the index of a conversation.
type indexRow struct {
	Place store.Seq `cbor:"1,keyasint"`
	At    store.At  `cbor:"2,keyasint"`
}

// trimmer is what the writer remembers between two steps.
type trimmer struct {
	mu       sync.Mutex
	searched recent.Map[[2]hash, []byte] // by user and group: the key at which the search for recalls continues
	marksCut recent.Map[hash, store.Seq] // by conversation, see marksDue
}

// Screen implements store.Storage. After an error it defers nothing, and Append meets that again.
func (m *member) Screen(ops []store.Op) []error {
	if !slices.ContainsFunc(ops, func(o store.Op) bool { return store.TraitsOf(o.Kind).Bulk }) {
		return nil
	}
	verdicts, step, err := m.screen(ops)
	if err == nil && step != nil {
		err = store.AppendAndWait(m, *step)
	}
	if err != nil {
		return nil
	}
	return verdicts
}

func (m *member) screen(ops []store.Op) (verdicts []error, step *store.Op, err error) {
	if err := m.machine.enter(); err != nil {
		return nil, nil, err
	}
	defer m.machine.leave(&err)
	return m.machine.state.screen(ops)
}

// screen admits the first small deletions of a batch, and defers the others. step is a part of the first one
// that is too large by itself.
func (s *State) screen(ops []store.Op) (verdicts []error, step *store.Op, err error) {
	if s.now().format < store.Format7 {
		return nil, nil, nil
	}
	s.trimmer.mu.Lock()
	defer s.trimmer.mu.Unlock()
	verdicts = make([]error, len(ops))
	size, large := sizing{s: s}, 0
	for i := 0; i < len(ops) && size.err == nil; i++ {
		if !store.TraitsOf(ops[i].Kind).Bulk {
			continue
		}
		switch admitted := size.rows; {
		case admitted >= trimRows || large == largeAtOnce:
			verdicts[i] = store.ErrLater
		case !size.fits(&ops[i]):
			verdicts[i] = store.ErrLater
			size.rows = admitted // deferred ops keep their order, so a small one would wait for all steps
			large++
		}
	}
	return verdicts, size.step, size.err
}

// sizing counts the rows of the deletions in a batch. Its methods return false once one has trimRows of a kind.
type sizing struct {
	s    *State
	rows int
	step *store.Op
	err  error
}

func (z *sizing) fits(o *store.Op) bool {
	if e, is := store.ExpiryOf(o); is {
		return z.expiryFits(e)
	}
	z.rows += 8 // those that any deletion reads and writes
	user, conv := hashOfUser(o.Tenant, store.UserOf(o.From)), conversationOf(o)
	if o.Kind == store.Forget {
		return z.messagesFit(o, conv)
	}
	m, err := z.s.membership(user, conv)
	top, topErr := z.s.top(conv)
	if z.err = cmp.Or(err, topErr); o.To.Kind == wire.ToGroup { // see Txn.erase for when it takes effect
		return m != nil || z.spansFit(user, conv) && z.recallsFit(o, user, conv)
	}
	return z.messagesFit(o, conv) && (m == nil || o.Seq != top.Seq || z.marksFit(m.Changed))
}

func (z *sizing) trim(step trimStep) { z.step = cmp.Or(z.step, new(step.op())) }

func (z *sizing) expiryFits(e store.Expiry) bool {
	p, limit := z.s.now(), z.rows+trimRows
	if e.UpTo <= p.first || e.UpTo > p.last {
		return true
	}
	from, to := key(rowChange, nil, uint64(p.first)+1), key(rowChange, nil, uint64(e.UpTo))
	for k := range z.s.rows(from, to, false, &z.err) {
		if z.rows++; z.rows == limit {
			z.step = cmp.Or(z.step, new(store.Expiry{UpTo: store.At(number(k, 0))}.Op()))
			return false
		}
	}
	return true
}

func (z *sizing) messagesFit(o *store.Op, conv hash) bool {
	limit, end := z.rows+trimRows, key(rowIndex, []hash{conv}, uint64(o.Seq), math.MaxUint64)
	for k, v := range z.s.rows(key(rowIndex, []hash{conv}), end, false, &z.err) {
		if z.rows++; z.rows > limit && v[0] == byte(store.Send) {
			z.trim(trimStep{Tenant: o.Tenant, Conversation: conv, Before: store.Seq(number(k, 1))})
			return false
		}
	}
	return true
}

func (z *sizing) spansFit(user, conv hash) bool {
	in := key(rowSpan, []hash{user, conv})
	for k, v := range z.s.rows(in, after(in), false, &z.err) {
		if span, err := decodeSpan(k, v); err == nil && !z.marksFit(span.Left) {
			return false
		}
	}
	return true
}

func (z *sizing) marksFit(last store.At) bool {
	marks, _, err := z.s.chainBefore(last, isMark)
	z.rows, z.err = z.rows+len(marks), cmp.Or(z.err, err)
	if len(marks) == trimRows {
		z.trim(trimStep{MarksBefore: last})
	}
	return len(marks) < trimRows
}

func (z *sizing) recallsFit(o *store.Op, user, conv hash) bool {
	if written, err := z.s.get(key(rowWritten, []hash{user, conv})); written == nil {
		z.err = cmp.Or(z.err, err)
		return true
	}
	in, step, searched := key(rowIndex, []hash{conv}), trimStep{Conversation: conv}, 0
	from, _ := z.s.trimmer.searched.Get([2]hash{user, conv})
	if from == nil {
		from = in
	}
	defer func() { z.rows += searched / searchedPerRow }()
	for k, v := range z.s.rows(from, after(in), false, &z.err) {
		if searched++; searched > trimRows*searchedPerRow {
			if z.step == nil {
				z.s.trimmer.searched.Put([2]hash{user, conv}, bytes.Clone(k))
				z.trim(step)
			}
			return false
		}
		if v[0] != byte(store.Recall) || !bytes.Equal(v[1:5], user[:4]) {
			continue
		}
		c, err := z.s.change(store.At(number(k, 0)))
		if z.err = cmp.Or(z.err, err); c != nil && store.UserOf(c.From) == store.UserOf(o.From) {
			step.Recalls = append(step.Recalls, indexRow{Place: store.Seq(number(k, 1)), At: c.At})
			searched += renameRows * searchedPerRow
		}
	}
	return true
}

func isMark(k store.Kind) bool { return k == store.Read }

// chainBefore returns up to trimRows changes of some kinds that lead up to a change of a membership, and the change
// before them.
func (s *State) chainBefore(last store.At, inChain func(store.Kind) bool) (marks []store.At, rest store.At, _ error) {
	c, err := s.change(last)
	for c != nil && err == nil {
		rest = store.Previous(c)
		if c, err = s.change(rest); c == nil || !inChain(c.Kind) || len(marks) == trimRows {
			break
		}
		marks = append(marks, rest)
	}
	return marks, rest, err
}

// Trim implements store.Upkeep.
func (b *batch) Trim(o *store.Op) error {
	var step trimStep
	switch err := wire.UnmarshalLong(o.Payload, &step); {
	case err != nil:
		return nil //nolint:nilerr // every copy skips it
	case step.Before != 0:
		return b.trimMessages(&step)
	case step.MarksBefore != 0:
		return b.trimChain(step.MarksBefore, isMark)
	}
	return b.trimAuthor(&step)
}

func (b *batch) trimMessages(step *trimStep) (err error) {
	conv := step.Conversation
	from, to := key(rowIndex, []hash{conv}), key(rowIndex, []hash{conv}, uint64(step.Before))
	for k, v := range b.s.rows(from, to, false, &err) {
		b.deleteIndexed(conv, k, v)
	}
	_ = b.b.DeleteRange(from, to, nil) // the next step would have to pass a tombstone for each row
	store.DropAttributesBefore(b.Txn, step.Tenant, conv, step.Before)
	return err
}

func (b *batch) trimChain(last store.At, inChain func(store.Kind) bool) error {
	marks, rest, err := b.s.chainBefore(last, inChain)
	c, lastErr := b.s.change(last)
	if err := errors.Join(err, lastErr); err != nil || c == nil {
		return err
	}
	for _, at := range marks {
		b.gone[at] = true
		b.delete(key(rowChange, nil, uint64(at)))
	}
	store.SetPrevious(c, rest)
	b.set(key(rowChange, nil, uint64(last)), store.AppendRow(nil, c))
	b.relinked = append(b.relinked, c)
	return nil
}

func (b *batch) trimAuthor(step *trimStep) error {
	for _, recall := range step.Recalls {
		c, err := b.s.change(recall.At)
		var message *store.Change
		if c != nil && err == nil {
			message, err = b.s.message(step.Conversation, c.Seq)
			// Without its author in the index, the Erase need not read it again.
			k := key(rowIndex, []hash{step.Conversation}, uint64(recall.Place), uint64(c.At))
			b.set(k, indexValue(c.Kind, hash{}, 0))
		}
		if err != nil {
			return err
		}
		b.rename(c)
		b.rename(message)
	}
	return nil
}
