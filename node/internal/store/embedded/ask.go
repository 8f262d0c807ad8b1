package embedded

import (
	"bytes"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// names returns the values of the rows that belong to a group or a user. most 0: all of them.
func (s *State) names(kind byte, of hash, most int) (names []string, err error) {
	in := key(kind, []hash{of})
	for _, name := range s.rows(in, after(in), false, &err) {
		if names = append(names, string(name)); len(names) == most {
			break
		}
	}
	return names, err
}

// message returns a message of a conversation, or nil if that was deleted or never stored.
func (s *State) message(conv hash, seq store.Seq) (*store.Change, error) {
	at, _, err := s.indexed(conv, seq)
	if at == 0 {
		return nil, err
	}
	return s.change(at)
}

// indexed returns the At and indexValue of a message. At is 0 if there is no such message.
func (s *State) indexed(conv hash, seq store.Seq) (store.At, []byte, error) {
	in := key(rowIndex, []hash{conv}, uint64(seq))
	k, v, err := s.row(in, after(in), false)
	if k == nil || err != nil || v[0] != byte(store.Send) {
		return 0, nil, err
	}
	return store.At(number(k, 0)), v, nil
}

// addHead adds the user's head of a conversation, and returns the membership. That is nil if the user
// is not in the conversation.
func (s *State) addHead(tenant, name string, with store.Address, r *store.Reply) (*store.Membership, error) {
	user, conv := hashOfUser(tenant, name), conversation(tenant, name, with)
	m, err := s.membership(user, conv)
	if m == nil {
		return nil, err
	}
	head, err := s.headFor(user, conv, m, r.At)
	r.Heads = []store.Head{head}
	return m, err
}

// page adds messages from a stretch of the conversation of q. With own, they are the user's own.
func (s *State) page(q store.PageQuery, of store.Stretch, own bool, r *store.Reply) (err error) {
	user, conv := hashOfUser(q.Tenant, q.User), conversation(q.Tenant, q.User, q.With)
	from, to, size := indexAfter(conv, of.After), after(key(rowIndex, []hash{conv})), 0
	if of.Before != 0 {
		to = key(rowIndex, []hash{conv}, uint64(of.Before))
	}
	for k, v := range s.rows(from, to, of.Backward, &err) {
		if len(r.Changes) == q.Limit || size >= store.MaxReply {
			break
		}
		at := store.At(number(k, 0))
		if v[0] != byte(store.Send) || at > r.At || hiddenFrom(v, user) || own && !bytes.Equal(v[1:5], user[:4]) {
			continue
		}
		c, err := s.change(at)
		if err != nil {
			return err
		}
		// The index has only part of the author's hash.
		if c != nil && (!own || store.UserOf(c.From) == q.User) {
			r.Changes = append(r.Changes, *c)
			size += store.Weight(c)
		}
	}
	if of.Backward {
		slices.Reverse(r.Changes)
	}
	return err
}

// refs adds the messages that a message passes on. Its sender could read them.
func (s *State) refs(q *store.RefsQuery, r *store.Reply) error {
	c, err := s.message(conversation(q.Tenant, q.User, q.With), q.Seq)
	if err != nil || c == nil || store.WithheldFrom(&c.Op, q.User) {
		return err
	}
	size := 0
	for _, ref := range c.Refs {
		if size >= store.MaxPassedOn {
			break
		}
		named, err := s.message(conversation(c.Tenant, store.UserOf(c.From), store.Address{Kind: ref.Kind, Name: ref.To}), store.Seq(ref.Seq))
		if err != nil {
			return err
		}
		if named != nil {
			size += len(named.Payload)
			r.Changes = append(r.Changes, *named)
		}
	}
	return nil
}

// catchUp answers what is new for a user.
func (s *State) catchUp(q *store.SyncQuery, r *store.Reply) (err error) {
	user := hashOfUser(q.Tenant, q.User)
	if q.Summed {
		if listed, err := s.isListed(user); err != nil {
			return err
		} else if listed {
			return s.sumUnread(user, r)
		}
	}
	var missed []store.At
	last := r.At // missed may lower r.At
	in := key(rowMembership, []hash{user})
	for k, v := range s.rows(in, after(in), false, &err) {
		if v[32]&leftBit != 0 {
			if q.Since > 0 && store.At(number(v[:32], 0)) > q.Since {
				r.Heads = append(r.Heads, store.Head{To: store.Address{Kind: wire.ToGroup, Name: string(v[33:])}, Left: true})
			}
			continue
		}
		if q.Groups && wire.Kind(v[32]) == wire.ToGroup {
			group := string(v[33:])
			if r.Members = append(r.Members, group); q.Joined {
				r.Memberships = append(r.Memberships, store.Span{Group: group, Joined: store.Seq(number(v[:32], 3))})
			}
		}
		conv := hash(k[17:33])
		top, lately, back := s.heads.get(conv)
		if !lately && q.Since < back { // otherwise nothing was said behind q.Since
			if top, err = s.findHead(conv); err != nil {
				return err
			}
		}
		if max(top.At, store.At(number(v[:32], 0))) <= q.Since {
			continue
		}
		m, err := decodeMembership(v)
		if err != nil {
			return err
		}
		head := store.Head{To: m.To, Seq: top.Seq, Read: max(m.Read, m.Joined), Seen: m.Seen}
		if allRead := top.Seq != 0 && top.Seq <= head.Read && top.At <= last; !allRead {
			if head, err = s.headFor(user, conv, m, last); err != nil {
				return err
			}
		}
		if missed, head.First, err = s.missed(q, user, conv, m, last, r, missed); err != nil {
			return err
		}
		if store.IsErased(m, head.Seq) {
			continue
		}
		if r.Heads = append(r.Heads, head); len(r.Heads) == q.Most {
			break
		}
	}
	if err != nil {
		return err
	}
	if q.Backlog {
		store.SetBacklog(r, missed)
		return nil
	}
	defer r.SetFirst(q.User)
	return s.collect(missed, r)
}

// collect reads the missed changes in their order, until the reply is full.
func (s *State) collect(missed []store.At, r *store.Reply) (err error) {
	slices.Sort(missed)
	changes := changeReader{s: s}
	defer changes.close(&err)
	size := 0
	for _, at := range missed {
		if at > r.At {
			break
		}
		c, err := changes.read(at)
		if err != nil {
			return err
		}
		if c.Kind == 0 {
			continue
		}
		if size >= store.MaxReply {
			r.At, r.More = r.Changes[len(r.Changes)-1].At, true
			return nil
		}
		size += store.Weight(&c)
		r.Changes = append(r.Changes, c)
	}
	return nil
}

// headFor describes a conversation for one of its users.
func (s *State) headFor(user, conv hash, m *store.Membership, last store.At) (h store.Head, err error) {
	h = store.Head{To: m.To, Read: max(m.Read, m.Joined), Seen: m.Seen}
	expired := s.now().first
	lastShown, topHidden := h.Read, false
	for k, v := range s.unreadRows(conv, last, &err) { // a user's own messages are not counted
		seq, at := store.Seq(number(k, 1)), store.At(number(k, 0))
		h.Seq = max(h.Seq, seq)
		if seq <= h.Read || at <= expired || h.Unread == store.MaxUnread {
			break
		}
		if v[0] != byte(store.Send) {
			continue
		}
		if hiddenFrom(v, user) {
			topHidden = topHidden || seq == h.Seq
			continue
		}
		lastShown = max(lastShown, seq)
		if !bytes.Equal(v[1:5], user[:4]) && !neverUnread(v) {
			h.Unread++
		}
	}
	if topHidden {
		h.Seq = lastShown
	}
	return h, err
}

// Feed returns changes in their order, see store.Reading.
func (s *State) Feed(after store.At) ([]store.Change, error) {
	some, fromDisk, err := s.changesAfter(after)
	if err == nil && fromDisk {
		err = s.addData(some)
	}
	return some, err
}

// changesAfter reads the tail, or else the disk. Changes from the disk lack their messages' data.
func (s *State) changesAfter(after store.At) (some []store.Change, fromDisk bool, err error) {
	s.mu.RLock()
	last, some := s.last, s.tail.After(after)
	s.mu.RUnlock()
	if len(some) > 0 || after >= last {
		return some, false, nil
	}
	some, err = s.between(after, last)
	return some, true, err
}

// between reads changes behind after, up to last, from the disk.
func (s *State) between(after, last store.At) (some []store.Change, err error) {
	size := 0
	for k, v := range s.rows(key(rowChange, nil, uint64(after)+1), key(rowChange, nil, uint64(last)+1), false, &err) {
		if len(some) == store.MaxFeed || size >= store.MaxReply {
			return some, err
		}
		c := store.Change{}
		if err := store.DecodeChange(&c, bytes.Clone(v)); err != nil {
			return nil, err
		}
		c.At = store.At(number(k, 0))
		some = append(some, c)
		size += store.Size(&c)
	}
	if len(some) == 0 || some[len(some)-1].At < last {
		some = append(some, store.Change{At: last}) // the others were deleted
	}
	return some, err
}
