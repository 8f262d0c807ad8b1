package store

import (
	"cmp"
	"slices"

	"imroute/mesh/wire"
)

// complete turns the reply to the SyncQuery into that to q.
//
// The two queries need not see the same state. The second one sees the later state, and what that
// has beyond the first reply is left to the next sync.
func (q DeviceQuery) complete(r Reply, ask func(PastQuery) (Reply, error)) (Reply, error) {
	r.Changes = withoutDeletions(r.Changes)
	second, needed := PastOf(&q)
	if !needed {
		return r, nil
	}
	since := second.Since
	if r.More { // each part of a long sync would otherwise search all the rest
		second.Until = r.At
	}
	past, err := ask(second)
	if err != nil {
		return Reply{}, err
	}
	if past.More && past.At < r.At {
		r.At, r.More = past.At, true
	}
	left := map[Address]bool{}
	for _, span := range past.Spans {
		if span.Left > since {
			left[Address{wire.ToGroup, span.Group}] = true
		}
		// The first reply may be older than the change that cleared the span.
		if span.Until > span.Joined && (span.Cleared == 0 || span.Cleared > r.At) {
			r.Spans = append(r.Spans, span)
		}
	}
	r.Heads = slices.DeleteFunc(r.Heads, func(h Head) bool { return h.Left && left[h.To] })
	r.merge(slices.Concat(past.Changes, q.notices(&past, since)))
	return r, nil
}

// PastOf returns the second step of a DeviceQuery, and whether that is needed.
func PastOf(q *DeviceQuery) (_ PastQuery, needed bool) {
	return PastQuery{Tenant: q.Tenant, User: q.User, Since: max(q.Since, q.Begun), Limit: q.Limit}, q.Begun != NotBegun
}

// withoutDeletions drops the changes for which notices stand, because a later deletion may take them away.
func withoutDeletions(changes []Change) []Change {
	return slices.DeleteFunc(changes, func(c Change) bool { return kinds[c.Kind].Removes == EarlierMessages })
}

// notices returns the changes after since for which deletions and spans stand.
func (q DeviceQuery) notices(past *Reply, since At) (list []Change) {
	add := func(kind Kind, to Address, seq Seq, at At) {
		if at > since {
			list = append(list, Change{At: at, Kind: kind, Tenant: q.Tenant, From: q.User, To: to, Seq: seq})
		}
	}
	for _, f := range past.Deletions {
		kind := Forget
		if f.Erased {
			kind = Erase
		}
		add(kind, f.To, f.Seq, f.At)
	}
	for _, s := range past.Spans {
		group := Address{wire.ToGroup, s.Group}
		add(Leave, group, s.Until, s.Left)
		if s.Until > 0 {
			add(Forget, group, s.Until, s.Cleared)
		}
	}
	return list
}

// merge adds changes up to r.At. The reply ends earlier if they make it too large.
func (r *Reply) merge(more []Change) {
	all := slices.DeleteFunc(append(r.Changes, more...), func(c Change) bool { return c.At > r.At })
	// One deletion can clear several spans. The notice with the highest number covers them all.
	slices.SortStableFunc(all, func(a, b Change) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(b.Seq, a.Seq)) })
	r.Changes = slices.CompactFunc(all, func(a, b Change) bool { return a.At == b.At })
	size := 0
	for i := range r.Changes {
		if size += Size(&r.Changes[i]); size > MaxReply && i > 0 {
			r.Changes, r.At, r.More = r.Changes[:i], r.Changes[i-1].At, true
			return
		}
	}
}
