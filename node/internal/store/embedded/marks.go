package embedded

import (
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// No index has the marks, but each change of a membership names the one before. A Trim deletes the marks that
// lead up to such a change, so the last one of each membership stays. A Prune does the same for all that
// precedes a leave.

// DropMarks implements store.Storage.
func (m *member) DropMarks(ctx context.Context, old []store.OldMarks) error {
	var ends []store.At
	err := m.withState(func(s *State) (err error) {
		ends, err = s.endsOfMarks(old)
		return err
	})
	for len(ends) > 0 && err == nil {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		var ops []store.Op
		err = m.withState(func(s *State) (err error) {
			ops, ends, err = s.stepForMarks(ends)
			return err
		})
		if err == nil && len(ops) > 0 {
			err = store.AppendAndWait(m, ops...)
		}
	}
	return err
}

// endsOfMarks returns the changes whose earlier marks can be deleted. They are sorted, because a Trim rewrites
// its change, and so must not follow one in its batch that deletes it.
func (s *State) endsOfMarks(old []store.OldMarks) (ends []store.At, err error) {
	if s.now().format < store.Format7 {
		return nil, nil
	}
	for i := range old {
		if ends = append(ends, old[i].Latest...); old[i].UpTo != 0 {
			continue
		}
		if ends, err = s.addEndsFor(ends, &old[i].Of); err != nil {
			return nil, err
		}
	}
	slices.Sort(ends)
	return slices.Compact(ends), nil
}

// addEndsFor adds the ends for a Forget that is yet to be applied.
func (s *State) addEndsFor(ends []store.At, forget *store.Op) (_ []store.At, err error) {
	conv := conversationOf(forget)
	for k, joined := range s.rows(key(rowOpenSpan, []hash{conv}), after(key(rowOpenSpan, []hash{conv}, uint64(forget.Seq))), false, &err) {
		row := key(rowSpan, []hash{hash(k[len(k)-len(hash{}):]), conv}, number(joined, 0))
		v, err := s.get(row)
		if err != nil {
			return nil, err
		}
		if span, err := decodeSpan(row, v); err == nil && span.Until <= forget.Seq { // see clearSpans
			ends = append(ends, span.Left)
		}
	}
	if err != nil {
		return nil, err
	}
	top, err := s.findHead(conv)
	if err != nil || !s.trimmer.marksDue(conv, forget.Seq, top.Seq) {
		return ends, err
	}
	horizon, users := top.At, []string{store.UserOf(forget.From), forget.To.Name}
	for k, v := range s.rows(indexAfter(conv, forget.Seq), after(key(rowIndex, []hash{conv})), false, &err) {
		if v[0] == byte(store.Send) {
			horizon = store.At(number(k, 0))
			break
		}
	}
	if err == nil && forget.To.Kind == wire.ToGroup {
		users, err = s.names(rowMember, conv, 0)
	}
	for i := 0; i < len(users) && err == nil; i++ {
		var end store.At
		if end, err = s.firstNeeded(hashOfUser(forget.Tenant, users[i]), conv, horizon); end != 0 {
			ends = append(ends, end)
		}
	}
	return ends, err
}

// marksDue reports whether to search the marks of a conversation whose messages are deleted up to cut. A search
// passes all marks that stay. So the next one waits until a quarter of the remaining messages are deleted.
func (t *trimmer) marksDue(conv hash, cut, top store.Seq) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if last, _ := t.marksCut.Get(conv); last != 0 && last < cut && cut-last < (top-cut)/4 {
		return false
	}
	t.marksCut.Put(conv, cut)
	return true
}

// firstNeeded returns the change of a membership that follows its last mark before horizon, or else its last
// change. It returns 0 if there are no such marks.
func (s *State) firstNeeded(user, conv hash, horizon store.At) (store.At, error) {
	m, err := s.membership(user, conv)
	if m == nil {
		return 0, err
	}
	for at := m.Changed; ; {
		c, err := s.change(at)
		if c == nil || c.Kind != store.Read || store.Previous(c) == 0 {
			return 0, err
		}
		if store.Previous(c) < horizon {
			return at, nil
		}
		at = store.Previous(c)
	}
}

// stepForMarks returns the ops for one entry of the log, and the ends that are left after it.
func (s *State) stepForMarks(ends []store.At) (ops []store.Op, left []store.At, err error) {
	for rows := 0; len(ends) > 0 && rows < trimRows; ends = ends[1:] {
		end, err := s.change(ends[0])
		if err != nil {
			return nil, nil, err
		}
		op, inChain := trimStep{MarksBefore: ends[0]}.op(), isMark
		if end != nil && end.Kind == store.Leave {
			op, inChain = store.Pruning{Leave: end.At}.Op(), ofMemberships
		}
		marks, _, err := s.chainBefore(ends[0], inChain)
		if err != nil {
			return nil, nil, err
		}
		if rows += 1 + len(marks); len(marks) > 0 || op.Kind == store.Prune {
			ops = append(ops, op)
		}
		if len(marks) == trimRows {
			break
		}
	}
	return ops, ends, nil
}
