package embedded

import (
	"bytes"
	"cmp"
	"math"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// This file keeps and reads the indexes of long lists, see store.IndexedList.

// listEntry is a direct conversation in such an index. The zero value is none.
type listEntry struct {
	at     store.At // see store.Head.At
	unread int
	muted  bool
}

func (e listEntry) encode() []byte {
	var muted uint64
	if e.muted {
		muted = 1
	}
	return numbers(uint64(e.at), uint64(e.unread), muted)
}

func decodeListEntry(v []byte) listEntry { // no row counts as zeros
	return listEntry{at: store.At(number(v, 2)), unread: int(number(v, 1)), muted: number(v, 0) != 0}
}

// counted is the entry's part of the total.
func (e listEntry) counted() int {
	if e.muted {
		return 0
	}
	return e.unread
}

// rankKey puts the latest conversation first.
func rankKey(user hash, at store.At) []byte { return key(rowRank, []hash{user}, ^uint64(at)) }

// loadLongLists reads which users have an index.
func (s *State) loadLongLists() (err error) {
	s.longLists = map[hash]bool{}
	for k := range s.rows([]byte{rowList}, []byte{rowList + 1}, false, &err) {
		s.longLists[hash(k[1:])] = true
	}
	return err
}

func (x *indexer) hasList(user hash) bool {
	_, changed := x.totals[user]
	return changed || x.b.s.longLists[user]
}

// plan records an update for writeLists.
func (x *indexer) plan(user, conv hash, u store.ListUpdate) {
	x.totals[user] += 0
	x.updates[[2]hash{user, conv}] = u.Merge(x.updates[[2]hash{user, conv}])
}

// followLists plans what the ops of the batch mean for direct conversations.
func (x *indexer) followLists() error {
	grown := map[hash]bool{}
	for in, u := range store.ListUpdates(x.b.Txn) {
		if len(x.b.s.longLists) == 0 && !u.Grown {
			continue
		}
		if user := hashOfUser(in.Tenant, in.User); x.hasList(user) {
			x.plan(user, conversation(in.Tenant, in.User, in.With), u)
		} else if u.Grown {
			grown[user] = true
		}
	}
	for user := range grown {
		if err := x.beginList(user); err != nil {
			return err
		}
	}
	return nil
}

// beginList indexes a list that has just become long, unless an op of kind Index will come to it.
func (x *indexer) beginList(user hash) error {
	in := key(rowMembership, []hash{user})
	cursor, err := x.b.s.get([]byte{rowIndexed})
	if err != nil || bytes.Compare(cursor, after(in)) < 0 {
		return err
	}
	s := x.result()
	if long, err := s.isLong(user); !long {
		return err
	}
	for k := range s.rows(in, after(in), false, &err) {
		x.plan(user, hash(k[17:33]), store.ListUpdate{Recount: true})
	}
	return err
}

func (s *State) isLong(user hash) (long bool, err error) {
	in, n := key(rowMembership, []hash{user}), 0
	for range s.rows(in, after(in), false, &err) {
		if n++; n == store.IndexedList {
			return true, nil
		}
	}
	return false, err
}

// writeLists carries out the planned updates.
func (x *indexer) writeLists() error {
	for k, u := range x.updates {
		if err := x.writeEntry(k[0], k[1], u); err != nil {
			return err
		}
	}
	for user, more := range x.totals {
		if more == 0 && x.b.s.longLists[user] {
			continue
		}
		k := key(rowList, []hash{user})
		v, err := x.b.s.get(k)
		if err != nil {
			return err
		}
		x.b.set(k, numbers(number(v, 0)+uint64(more)))
		x.b.lists = append(x.b.lists, user)
	}
	return nil
}

func (x *indexer) writeEntry(user, conv hash, u store.ListUpdate) error {
	k := key(rowListEntry, []hash{user, conv})
	v, err := x.b.cachedRow(k)
	old := decodeListEntry(v)
	e := listEntry{at: u.Last, unread: min(old.unread+u.Unread, store.MaxUnread), muted: old.muted}
	if err == nil && (u.Recount || v == nil) {
		e, err = x.recount(user, conv)
	}
	if err != nil || e == old {
		return err
	}
	x.totals[user] += e.counted() - old.counted()
	if old.at != 0 && old.at != e.at {
		x.b.delete(rankKey(user, old.at))
	}
	if e.at == 0 {
		x.b.delete(k)
		return nil
	}
	x.b.set(k, e.encode())
	x.b.set(rankKey(user, e.at), conv[:])
	return nil
}

// recount reads the entry of a conversation. A group has none, and is only noted as one of the user's.
func (x *indexer) recount(user, conv hash) (e listEntry, _ error) {
	s := x.result()
	m, err := s.membership(user, conv)
	switch {
	case m == nil:
		x.b.delete(key(rowListGroup, []hash{user, conv}))
		return e, err
	case m.To.Kind == wire.ToGroup:
		x.b.set(key(rowListGroup, []hash{user, conv}), nil)
		return e, nil
	}
	if e.at, err = s.lastMessage(user, conv, m, x.b.Last); e.at == 0 {
		return e, err
	}
	head, err := s.headFor(user, conv, m, x.b.Last)
	if err != nil {
		return e, err
	}
	k, muted := store.MutedAttribute(m.To)
	attribute, err := s.get(attributeKey(user, k))
	e.unread, e.muted = head.Unread, len(attribute) > attributeNumbers && attribute[attributeNumbers] == muted
	return e, err
}

// isListed reports whether a user's list has a complete index.
func (s *State) isListed(user hash) (bool, error) {
	if total, err := s.get(key(rowList, []hash{user})); total == nil {
		return false, err
	}
	return s.indexesBuilt()
}

func (s *State) listedGroups(user hash) (groups []hash, err error) {
	in := key(rowListGroup, []hash{user})
	for k := range s.rows(in, after(in), false, &err) {
		groups = append(groups, hash(k[17:]))
	}
	return groups, err
}

// indexedShortlist returns nil if the index is of no use. It may raise r.At.
func (s *State) indexedShortlist(user hash, q *store.ListQuery, r *store.Reply) (*store.Shortlist[hash], error) {
	if listed, err := s.isListed(user); !listed {
		return nil, err
	}
	groups, err := s.listedGroups(user)
	var ranks []store.Rank[hash]
	from, to := rankKey(user, cmp.Or(q.Until, math.MaxUint64)-1), after(key(rowRank, []hash{user}))
	for k, conv := range s.rows(from, to, false, &err) {
		ranks = append(ranks, store.Rank[hash]{Conversation: hash(conv), At: store.At(^number(k, 0))})
		if len(ranks) == store.RanksFor(q) {
			break
		}
	}
	short := store.ShortlistOf(q, r.At, ranks, groups)
	s.publishing.Lock() // the rows may be those of a batch that Last does not cover yet
	defer s.publishing.Unlock()
	r.At = s.Last()
	return short, err
}

// sumUnread answers a store.SyncQuery with Summed for a user who isListed.
func (s *State) sumUnread(user hash, r *store.Reply) error {
	s.publishing.Lock()
	total, err := s.get(key(rowList, []hash{user}))
	r.At = s.Last()
	s.publishing.Unlock()
	if err != nil {
		return err
	}
	r.Heads = []store.Head{{Unread: int(number(total, 0))}}
	groups, err := s.listedGroups(user)
	for i := 0; i < len(groups) && err == nil; i++ {
		var m *store.Membership
		if m, err = s.membership(user, groups[i]); m != nil {
			var head store.Head
			head, err = s.headFor(user, groups[i], m, r.At)
			r.Heads = append(r.Heads, head)
		}
	}
	return err
}
