package embedded

import (
	"cmp"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
)

// listed is a conversation on its way into a list.
type listed struct {
	conv    hash
	member  *history.Membership
	at      history.At // see Head.At
	message bool       // at is that of a message
}

// list answers a history.ListQuery. It reads one row of each of the user's conversations, and
// counts unread messages only for those of the page.
func (s *State) list(q *history.ListQuery, r *history.Reply) error {
	user := hashOfUser(q.Tenant, q.User)
	all, err := s.candidates(q, user, r.At)
	if err != nil {
		return err
	}
	slices.SortFunc(all, func(a, b listed) int { return cmp.Compare(b.at, a.at) })
	size := 0
	for _, l := range all {
		if len(r.Heads) == q.Most || size >= history.MaxReply {
			r.More = true
			break
		}
		head, err := s.headFor(user, l.conv, l.member, r.At)
		if err != nil {
			return err
		}
		head.At = l.at
		r.Heads = append(r.Heads, head)
		if !l.message {
			continue
		}
		c, err := s.change(l.at)
		if err != nil {
			return err
		}
		if c != nil {
			r.Changes = append(r.Changes, *c)
			size += history.Weight(c)
		}
	}
	return nil
}

// candidates returns the conversations that may be on the page, in any order.
func (s *State) candidates(q *history.ListQuery, user hash, last history.At) (all []listed, err error) {
	in := key(rowMembership, []hash{user})
	if q.With != (history.Address{}) {
		in = key(rowMembership, []hash{user, conversation(q.Tenant, q.User, q.With)})
	}
	for k, v := range s.rows(in, after(in), false, &err) {
		if v[32]&leftBit != 0 {
			continue
		}
		m, err := decodeMembership(v)
		if err != nil {
			return nil, err
		}
		l := listed{conv: hash(k[17:33]), member: m}
		if l.at, err = s.lastMessage(user, l.conv, m, last); err != nil {
			return nil, err
		}
		l.message = l.at != 0
		if !l.message && m.To.Kind == wire.ToGroup {
			l.at = m.Changed
		}
		if l.at != 0 && (q.Until == 0 || l.at < q.Until) {
			all = append(all, l)
		}
	}
	return all, err
}

// lastMessage returns the last message up to last that a member may read, or 0.
func (s *State) lastMessage(user, conv hash, m *history.Membership, last history.At) (_ history.At, err error) {
	expired := s.now().first
	in := key(rowIndex, []hash{conv})
	for k, v := range s.rows(in, after(in), true, &err) {
		at := history.At(number(k, 0))
		if history.Seq(number(k, 1)) <= m.Joined || at <= expired {
			break
		}
		if at <= last && v[0] == byte(history.Send) && !hiddenFrom(v, user) {
			return at, nil
		}
	}
	return 0, err
}
