package embedded

import (
	"math"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// reach says which messages of a conversation are or were for a user.
type reach struct {
	to     store.Address
	member *store.Membership // nil: the user has left
	spans  []store.Span      // those that are open
}

func (r *reach) inSpan(seq store.Seq) bool {
	return slices.ContainsFunc(r.spans, func(s store.Span) bool { return seq > s.Joined && seq <= s.Until })
}

func (r *reach) has(seq store.Seq) bool {
	return r.member != nil && seq > r.member.Joined || r.inSpan(seq)
}

// begin returns the last message before any of the user's.
func (r *reach) begin() store.Seq {
	seq := store.Seq(math.MaxUint64)
	if r.member != nil {
		seq = r.member.Joined
	}
	for _, s := range r.spans {
		seq = min(seq, s.Joined)
	}
	return seq
}

// past answers a store.PastQuery.
func (s *State) past(q *store.PastQuery, r *store.Reply) error {
	changed, err := s.reaches(q, r)
	if err != nil {
		return err
	}
	var missed []store.At
	for conv, of := range changed {
		if err := s.addDeletion(q, conv, of, r); err != nil {
			return err
		}
		if q.Limit == 0 {
			continue
		}
		if missed, err = s.missedOf(q, conv, of, r, missed); err != nil {
			return err
		}
	}
	err = s.collect(missed, r)
	r.Changes = slices.DeleteFunc(r.Changes, func(c store.Change) bool {
		return !changed[conversationOf(&c.Op)].has(c.Seq)
	})
	return err
}

// reaches returns the user's present and former conversations that changed after q.Since. It adds
// all spans to r.
func (s *State) reaches(q *store.PastQuery, r *store.Reply) (all map[hash]*reach, err error) {
	all = map[hash]*reach{}
	find := func(k []byte, to store.Address) (*reach, error) {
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
		if !store.IsOpen(&span) {
			continue
		}
		of, err := find(k, store.Address{Kind: wire.ToGroup, Name: span.Group})
		if err != nil {
			return nil, err
		}
		of.spans = append(of.spans, span)
	}
	return all, err
}

// changedSince reports whether a message was stored, recalled or deleted after a change.
func (s *State) changedSince(conv hash, since store.At) (bool, error) {
	top, lately, back := s.heads.get(conv)
	if lately || since >= back {
		return top.At > since, nil
	}
	top, err := s.findHead(conv)
	return top.At > since, err
}

func (s *State) addDeletion(q *store.PastQuery, conv hash, of *reach, r *store.Reply) error {
	last, err := s.deletion(conv)
	if err != nil || last.At <= q.Since {
		return err
	}
	top, err := s.findHead(conv)
	last.To, last.Erased = of.to, of.member != nil && store.IsErased(of.member, top.Seq)
	r.Deletions = append(r.Deletions, last)
	return err
}

// mostInReply is more changes than fit into a reply.
const mostInReply = store.MaxReply/100 + 2

// missedOf adds the recalls and revisions of a conversation after q.Since, and the messages of its
// spans. It reads only the index. If there are more than fit, it adds the first ones and ends r there.
func (s *State) missedOf(q *store.PastQuery, conv hash, of *reach, r *store.Reply, list []store.At) ([]store.At, error) {
	user := hashOfUser(q.Tenant, q.User)
	from, err := s.indexSince(conv, q.Since, of.begin())
	if err != nil {
		return nil, err
	}
	found := 0
	for k, v := range s.rows(from, after(key(rowIndex, []hash{conv})), false, &err) {
		seq, at := store.Seq(number(k, 1)), store.At(number(k, 0))
		if at > r.At || q.Until != 0 && at > q.Until {
			break
		}
		kind := store.Kind(v[0])
		missed := (kind == store.Recall || store.TraitsOf(kind).Revises) && !hiddenFrom(v, user) || kind == store.Send && of.inSpan(seq)
		if at <= q.Since || !missed {
			continue
		}
		if found++; found > mostInReply {
			r.At, r.More = list[len(list)-1], true
			break
		}
		list = append(list, at)
	}
	return list, err
}
