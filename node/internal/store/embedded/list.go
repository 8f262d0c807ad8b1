package embedded

import (
	"bytes"
	"cmp"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// listed is a conversation on its way into a list.
type listed struct {
	conv    hash
	member  *store.Membership
	at      store.At // see Head.At
	message bool     // at is that of a message
}

// list answers a store.ListQuery. Without a shortlist, it reads one row of each of the user's conversations.
func (s *State) list(q *store.ListQuery, r *store.Reply) error {
	user := hashOfUser(q.Tenant, q.User)
	if q.With != (store.Address{}) {
		return s.listAmong(q, user, []hash{conversation(q.Tenant, q.User, q.With)}, r)
	}
	short, err := s.indexedShortlist(user, q, r)
	if err != nil {
		return err
	}
	if short == nil {
		short = s.orders.Shortlist(user, q, r.At)
	}
	if short != nil {
		if changed, known := s.changedFor(q, short.Since, r.At); known {
			if err := s.listAmong(q, user, append(changed, short.Conversations...), r); err != nil || short.Covers(r) {
				return err
			}
			*r = store.Reply{At: r.At}
		}
	}
	all, err := s.addCandidates(nil, user, key(rowMembership, []hash{user}), r.At)
	if err != nil {
		return err
	}
	ranks := make([]store.Rank[hash], len(all))
	for i, l := range all {
		ranks[i] = store.Rank[hash]{Conversation: l.conv, At: l.at}
	}
	s.orders.Put(user, r.At, ranks)
	return s.fillPage(q, user, all, r)
}

// changedFor returns the conversations that changed after since, up to last, and that may be the user's.
// They are known if the tail has all those changes.
func (s *State) changedFor(q *store.ListQuery, since, last store.At) (changed []hash, known bool) {
	seen := map[store.Address]bool{}
	s.mu.RLock()
	defer s.mu.RUnlock()
	for at := since + 1; at <= last; at++ {
		c := s.tail.Find(at)
		if c == nil {
			return nil, false
		}
		concerns := c.Tenant == q.Tenant && (c.To.Kind == wire.ToGroup || c.To.Name == q.User || store.UserOf(c.From) == q.User)
		if with := c.Seen(q.User); concerns && !seen[with] {
			seen[with] = true
			changed = append(changed, conversation(q.Tenant, q.User, with))
		}
	}
	return changed, true
}

// listAmong makes the page from some conversations. They may repeat, and need not be the user's.
func (s *State) listAmong(q *store.ListQuery, user hash, among []hash, r *store.Reply) (err error) {
	slices.SortFunc(among, func(a, b hash) int { return bytes.Compare(a[:], b[:]) })
	var all []listed
	for _, conv := range slices.Compact(among) {
		if all, err = s.addCandidates(all, user, key(rowMembership, []hash{user, conv}), r.At); err != nil {
			return err
		}
	}
	return s.fillPage(q, user, all, r)
}

// fillPage chooses the conversations of the page, and counts unread messages only for those.
func (s *State) fillPage(q *store.ListQuery, user hash, all []listed, r *store.Reply) error {
	all = slices.DeleteFunc(all, func(l listed) bool { return q.Until != 0 && l.at >= q.Until })
	slices.SortFunc(all, func(a, b listed) int { return cmp.Compare(b.at, a.at) })
	size := 0
	for _, l := range all {
		if len(r.Heads) == q.Most || size >= store.MaxReply {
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
			size += store.Weight(c)
		}
	}
	return nil
}

// addCandidates adds the conversations of the user's list whose memberships have keys that begin with in.
func (s *State) addCandidates(all []listed, user hash, in []byte, last store.At) (_ []listed, err error) {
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
		if l.at != 0 {
			all = append(all, l)
		}
	}
	return all, err
}

// lastMessage returns the last message up to last that a member may read, or 0.
func (s *State) lastMessage(user, conv hash, m *store.Membership, last store.At) (_ store.At, err error) {
	expired := s.now().first
	in := key(rowIndex, []hash{conv})
	for k, v := range s.rows(in, after(in), true, &err) {
		at := store.At(number(k, 0))
		if store.Seq(number(k, 1)) <= m.Joined || at <= expired {
			break
		}
		if at <= last && v[0] == byte(store.Send) && !hiddenFrom(v, user) {
			return at, nil
		}
	}
	return 0, err
}
