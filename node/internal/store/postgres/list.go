package postgres

import (
	"cmp"
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"imroute/node/internal/store"
)

// These select memberships of user $1: all, or those in the conversations $4 and in any with a change
// after $5, up to $6.
const (
	allMemberships  = "select * from imroute.member where who = $1"
	someMemberships = `select one.*
		from (select unnest($4::text[]) collate "C"
			union select conversation from imroute.change where at > $5 and at <= $6) as short (name)
		cross join lateral (select * from imroute.member where who = $1 and conversation = short.name limit 1) as one`
)

// rank selects the names of the conversations of some memberships, and the store.Head.At of each. It
// leaves the first $3 below $2 in a setting that ends with the transaction, where listPage finds them.
func rank(memberships string) string {
	return `with ranked as materialized (
		select m.conversation as name, coalesce(latest.at, m.changed) as at, latest.at as message
		from (` + memberships + `) as m
		left join lateral (select at from imroute.change
			where conversation = m.conversation and place > m.joined and kind = 1 and ` + isShown + `
			order by place desc limit 1) as latest on true
		where latest.at is not null or m.` + isGroup + `
	), page as (select * from ranked where at < $2 order by at desc limit $3)
	select array_agg(name), array_agg(at), set_config('imroute.page', (select coalesce(json_agg(page), '[]')::text from page), true)
	from ranked`
}

const listPage = `json_to_recordset(current_setting('imroute.page')::json) as page (name text, at bigint, message bigint)`

// list answers a store.ListQuery. The database is known to have a change.
func (s *Store) list(ctx context.Context, q *store.ListQuery, known store.At) (store.Reply, error) {
	if q.With != (store.Address{}) {
		return s.listAmong(ctx, q, &store.Shortlist[string]{Conversations: []string{conversation(q.Tenant, q.User, q.With)}})
	}
	short, err := s.indexedShortlist(ctx, q)
	if err != nil {
		return store.Reply{}, err
	}
	if short == nil {
		short = s.orders.Shortlist(who(q.Tenant, q.User), q, max(known, s.Last()))
	}
	if short != nil {
		if r, err := s.listAmong(ctx, q, short); err != nil || short.Covers(&r) {
			return r, err
		}
	}
	return s.listAmong(ctx, q, nil)
}

// listAmong makes the page from a shortlist. Without one it reads the whole list, and remembers its order.
func (s *Store) listAmong(ctx context.Context, q *store.ListQuery, short *store.Shortlist[string]) (r store.Reply, err error) {
	me, until := who(q.Tenant, q.User), num(cmp.Or(q.Until, ^store.At(0)))
	most := q.Most + 1 // one more than the page has reports whether another page follows
	var rows []row
	var ranks []store.Rank[string]
	r.At, err = s.snapshot(ctx, func(b *pgx.Batch) {
		b.Queue(byKey)
		if short == nil {
			b.Queue(rank(allMemberships), me, until, most).QueryRow(intoRanks(&ranks))
		} else {
			b.Queue(rank(someMemberships), me, until, most, short.Conversations, num(short.Since), num(short.UpTo))
		}
		b.Queue(`select head.*, page.at from `+listPage+` cross join lateral (`+oneHead("page.name")+` limit 1) as head
			order by page.at desc`, me, q.User, -1).Query(into(&r.Heads, listedHeadOf(q.User)))
		b.Queue(some(`select at, size from imroute.change
			where at = any(array(select message from `+listPage+` order by page.at desc limit $1))`, "desc"), q.Most).
			Query(into(&rows, pgx.RowToStructByPos))
	})
	if err != nil {
		return r, err
	}
	s.orders.Put(me, r.At, ranks)
	found := len(r.Heads)
	r.Heads = r.Heads[:min(found, q.Most)]
	rows = fitting(rows)
	if n := len(rows); n > 0 && n < rows[0].Found {
		r.Heads = slices.DeleteFunc(r.Heads, func(h store.Head) bool { return h.At < rows[n-1].At })
	}
	r.Changes, r.More = changes(rows), len(r.Heads) < found
	return r, nil
}

// intoRanks returns a callback that reads the result of rank.
func intoRanks(ranks *[]store.Rank[string]) func(pgx.Row) error {
	return func(r pgx.Row) error {
		var names []string
		var ats []int64
		if err := r.Scan(&names, &ats, nil); err != nil {
			return err
		}
		for i, name := range names {
			*ranks = append(*ranks, store.Rank[string]{Conversation: name, At: store.At(ats[i])})
		}
		return nil
	}
}

// listedHeadOf is headOf for a row that ends with the head's At.
func listedHeadOf(user string) pgx.RowToFunc[store.Head] {
	return func(r pgx.CollectableRow) (h store.Head, err error) {
		var conv string
		err = r.Scan(&conv, &h.Seq, &h.Read, &h.Seen, &h.Unread, &h.At)
		_, h.To = address(conv, user)
		return h, err
	}
}
