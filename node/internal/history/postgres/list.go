package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"imroute/node/internal/history"
)

// listPage names the first $6 conversations of user $1 whose history.Head.At is below $5. With $4,
// it names only that one.
const listPage = `
	with page as (
		select m.conversation as name, coalesce(latest.at, m.changed) as at, latest.at as message
		from imroute.member m
		left join lateral (select at from imroute.change
			where conversation = m.conversation and place > m.joined and kind = 1 and ` + isShown + `
			order by place desc limit 1) as latest on true
		where m.who = $1 and $4::text in ('', m.conversation) and coalesce(latest.at, m.changed) < $5
			and (latest.at is not null or m.` + isGroup + `)
			and $2::text is not null and $3::bigint is not null -- these belong to heads, but each query must use them
		order by 2 desc limit $6
	)`

// list answers a history.ListQuery.
func (s *Store) list(ctx context.Context, q *history.ListQuery) (r history.Reply, err error) {
	only, until := "", q.Until
	if q.With != (history.Address{}) {
		only = conversation(q.Tenant, q.User, q.With)
	}
	if until == 0 {
		until = ^history.At(0)
	}
	args := func(most int) []any { return []any{who(q.Tenant, q.User), q.User, -1, only, num(until), most} }
	var rows []row
	r.At, err = s.snapshot(ctx, func(b *pgx.Batch) {
		// One more than the page has tells whether another page follows.
		b.Queue(listPage+` select head.*, page.at from page cross join lateral (`+heads+` and m.conversation = page.name) as head
			order by page.at desc`, args(q.Most+1)...).Query(into(&r.Heads, listedHeadOf(q.User)))
		b.Queue(listPage+some("select at, size from imroute.change where at in (select message from page)", "desc"), args(q.Most)...).
			Query(into(&rows, pgx.RowToStructByPos))
	})
	if err != nil {
		return r, err
	}
	found := len(r.Heads)
	r.Heads = r.Heads[:min(found, q.Most)]
	rows = fitting(rows)
	if n := len(rows); n > 0 && n < rows[0].Found {
		r.Heads = slices.DeleteFunc(r.Heads, func(h history.Head) bool { return h.At < rows[n-1].At })
	}
	r.Changes, r.More = changes(rows), len(r.Heads) < found
	return r, nil
}

// listedHeadOf is headOf for a row that ends with the head's At.
func listedHeadOf(user string) pgx.RowToFunc[history.Head] {
	return func(r pgx.CollectableRow) (h history.Head, err error) {
		var conv string
		err = r.Scan(&conv, &h.Seq, &h.Read, &h.Seen, &h.Unread, &h.At)
		_, h.To = address(conv, user)
		return h, err
	}
}
