package embedded

import (
	"bytes"
	"math"

	"imroute/node/internal/store"
)

// This file searches the index of one conversation for what a device has missed. A device reads a long backlog in
// many replies, so the search for one reply must not pass all the rest of it.

const (
	// mostOfOne bounds the changes of one conversation in a reply.
	mostOfOne = 2 * store.MaxPage
	// shortBacklog is the number of rows up to which one pass from the end of the index is the cheapest search.
	shortBacklog = mostOfOne / 4
)

// missed adds the latest changes of a conversation after q.Since, up to last. If there are too
// many for one reply, it adds the earliest, and lowers r.At. first is the earliest message.
func (s *State) missed(
	q *store.SyncQuery, user, conv hash, m *store.Membership, last store.At, r *store.Reply, list []store.At,
) (_ []store.At, first store.Seq, err error) {
	if q.Limit == 0 {
		return list, 0, nil
	}
	begin, walked, counted, since := len(list), 0, 0, max(q.Since, s.now().first)
	in := key(rowIndex, []hash{conv})
	for k, v := range s.rows(in, after(in), true, &err) {
		seq, at := store.Seq(number(k, 1)), store.At(number(k, 0))
		if at <= since || seq <= m.Joined {
			break
		}
		if walked++; walked > shortBacklog {
			break
		}
		if at > last || !isShown(v, user) {
			continue
		}
		if countsForLimit(q, at, v) {
			if counted++; counted > q.Limit {
				break
			}
		}
		list = append(list, at)
		if v[0] == byte(store.Send) {
			first = seq
		}
	}
	if walked <= shortBacklog || err != nil {
		return list, first, err
	}
	from, err := s.backlogStart(q, user, conv, m, last)
	if err != nil {
		return nil, 0, err
	}
	return s.earliestMissed(user, conv, from, last, r, list[:begin])
}

// isShown reports whether a row of the index is for a user. Kind 0 is a deleted change, see forget.
func isShown(v []byte, user hash) bool { return v[0] != 0 && !hiddenFrom(v, user) }

// countsForLimit is true only of messages. So a recall is left out only if a later message is, too.
func countsForLimit(q *store.SyncQuery, at store.At, v []byte) bool {
	return v[0] == byte(store.Send) && (q.Whole == 0 || at <= q.Whole)
}

// backlogStart returns the key of the index that follows both q.Since and the last message that q.Limit leaves out.
func (s *State) backlogStart(q *store.SyncQuery, user, conv hash, m *store.Membership, last store.At) (from []byte, err error) {
	since := max(q.Since, s.now().first)
	from, err = s.indexSince(conv, since, m.Joined)
	if err != nil || q.Whole != 0 && q.Whole <= since {
		return from, err
	}
	lowest, left := number(from, 1), uint64(q.Limit)
	for k, v := range s.rows(from, after(key(rowIndex, []hash{conv})), true, &err) {
		if number(k, 1)-lowest < left { // each place has one message at most, so the limit leaves none out
			break
		}
		if at := store.At(number(k, 0)); at > last || !isShown(v, user) || !countsForLimit(q, at, v) {
			continue
		}
		if left == 0 {
			from = append(bytes.Clone(k), 0)
			break
		}
		left--
	}
	return from, err
}

// earliestMissed is missed for a long backlog, which begins at the key from.
func (s *State) earliestMissed(
	user, conv hash, from []byte, last store.At, r *store.Reply, list []store.At,
) (_ []store.At, first store.Seq, err error) {
	begin := len(list)
	for k, v := range s.rows(from, after(key(rowIndex, []hash{conv})), false, &err) {
		at := store.At(number(k, 0))
		if at > last || at > r.At && first != 0 { // another conversation may have ended the reply
			break
		}
		if !isShown(v, user) {
			continue
		}
		if first == 0 && v[0] == byte(store.Send) {
			first = store.Seq(number(k, 1))
		}
		if list = append(list, at); len(list)-begin == mostOfOne {
			r.At, r.More = min(r.At, at), true
			break
		}
	}
	return list, first, err
}

// indexAfter returns a key of the index that follows all rows at a message's place.
func indexAfter(conv hash, seq store.Seq) []byte {
	return key(rowIndex, []hash{conv}, uint64(seq), math.MaxUint64)
}

// indexSince returns the key from which on the index has exactly the changes after since, at places above low.
// Places and changes rise together, so a binary search finds it.
func (s *State) indexSince(conv hash, since store.At, low store.Seq) (_ []byte, err error) {
	const nearby = 200 // rows; most devices have missed fewer
	in, high, walked := key(rowIndex, []hash{conv}), low, 0
	for k := range s.rows(indexAfter(conv, low), after(in), true, &err) {
		high = store.Seq(number(k, 1))
		if store.At(number(k, 0)) <= since {
			low = high - 1
			break
		}
		if walked++; walked == nearby {
			break
		}
	}
	for walked == nearby && high-low > 1 && err == nil {
		middle := low + (high-low)/2
		var k []byte // no row counts as zeros
		if k, _, err = s.row(in, indexAfter(conv, middle), true); store.At(number(k, 0)) <= since {
			low = middle
		} else {
			high = middle
		}
	}
	return key(rowIndex, []hash{conv}, uint64(low+1), uint64(since)+1), err
}
