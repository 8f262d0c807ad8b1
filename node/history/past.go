package history

import (
	"math"
	"slices"

	"imroute/mesh/wire"
)

// reach says which messages of a conversation are or were for a user.
type reach struct {
	to     Address
	member *Membership // nil: the user has left
	spans  []Span      // those that are open
}

func (r *reach) inSpan(seq Seq) bool {
	return slices.ContainsFunc(r.spans, func(s Span) bool { return seq > s.Joined && seq <= s.Until })
}

func (r *reach) has(seq Seq) bool {
	return r.member != nil && seq > r.member.Joined || r.inSpan(seq)
}

// begin returns the last message before any of the user's.
func (r *reach) begin() Seq {
	seq := Seq(math.MaxUint64)
	if r.member != nil {
		seq = r.member.Joined
	}
	for _, s := range r.spans {
		seq = min(seq, s.Joined)
	}
	return seq
}

// past answers a question with Past.
func (s *State) past(q *Question, r *Reply) error {
	changed, err := s.reaches(q, r)
	if err != nil {
		return err
	}
	var missed []At
	for conv, of := range changed {
		if err := s.addDeletion(q, conv, of, r); err != nil {
			return err
		}
		if q.Limit == 0 {
			continue
		}
		if missed, err = s.missedOf(q, conv, of, missed); err != nil {
			return err
		}
	}
	err = s.collect(missed, r)
	r.Changes = slices.DeleteFunc(r.Changes, func(c Change) bool {
		return !changed[c.conversation()].has(c.Seq)
	})
	return err
}

// reaches returns the user's present and former conversations that changed after q.Since. It adds
// all spans to r.
func (s *State) reaches(q *Question, r *Reply) (all map[hash]*reach, err error) {
	all = map[hash]*reach{}
	find := func(k []byte, to Address) (*reach, error) {
		conv := hash(k[17:33])
		if changed, err := s.changedSince(conv, q.Since); !changed || err != nil {
			return &reach{}, err
		}
		if all[conv] == nil {
			all[conv] = &reach{to: to}
		}
		return all[conv], nil
	}
	// Memberships come first. One that ends meanwhile is then found as a span, at least.
	user := []hash{hashOfUser(q.Tenant, q.User)}
	in := key(rowMembership, user)
	for k, v := range s.rows(in, after(in), false, &err) {
		m, err := decodeMembership(v)
		if err != nil {
			return nil, err
		}
		if m.To.Kind&leftBit != 0 {
			continue
		}
		of, err := find(k, m.To)
		if err != nil {
			return nil, err
		}
		of.member = m
	}
	in = key(rowSpan, user)
	for k, v := range s.rows(in, after(in), false, &err) {
		span, err := decodeSpan(k, v)
		if err != nil {
			return nil, err
		}
		r.Spans = append(r.Spans, span)
		if !span.open() {
			continue
		}
		of, err := find(k, Address{wire.ToGroup, span.Group})
		if err != nil {
			return nil, err
		}
		of.spans = append(of.spans, span)
	}
	return all, err
}

// changedSince tells whether a message was stored, recalled or deleted after a change.
func (s *State) changedSince(conv hash, since At) (bool, error) {
	top, lately, back := s.heads.get(conv)
	if lately || since >= back {
		return top.At > since, nil
	}
	top, err := s.findHead(conv)
	return top.At > since, err
}

func (s *State) addDeletion(q *Question, conv hash, of *reach, r *Reply) error {
	last, err := s.deletion(conv)
	if err != nil || last.At <= q.Since {
		return err
	}
	top, err := s.findHead(conv)
	last.To, last.Erased = of.to, of.member != nil && of.member.erased(top.Seq)
	r.Deletions = append(r.Deletions, last)
	return err
}

// missedOf adds the recalls of a conversation after q.Since, and the messages of its spans. It
// reads only the index.
func (s *State) missedOf(q *Question, conv hash, of *reach, list []At) (_ []At, err error) {
	in, begin, user := key(rowIndex, []hash{conv}), of.begin(), hashOfUser(q.Tenant, q.User)
	for k, v := range s.rows(in, after(in), true, &err) {
		seq, at := Seq(number(k, 1)), At(number(k, 0))
		if at <= q.Since || seq <= begin {
			break
		}
		if Kind(v[0]) == Recall && !hiddenFrom(v, user) || Kind(v[0]) == Send && of.inSpan(seq) {
			list = append(list, at)
		}
	}
	return list, err
}
