package postgres

import (
	"unicode/utf8"

	"github.com/jackc/pgx/v5"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// roster selects the first $3 members of conversation $1 after $2. Their names begin at position $4.
const roster = "select substr(who, $4), joined, read from imroute.member where conversation = $1 and who > $2 order by who limit $3"

// Roster implements store.Answerer.
func (a *answerer) Roster(q store.RosterQuery) (r store.Reply, err error) {
	conv := conversation(q.Tenant, "", store.AddressOf(wire.ToGroup, q.Group))
	r.At, err = a.s.snapshot(a.ctx, func(b *pgx.Batch) {
		b.Queue(roster, conv, who(q.Tenant, q.After), q.Limit, utf8.RuneCountInString(q.Tenant)+2).Query(into(&r.Roster, pgx.RowToStructByPos))
		if q.Count {
			b.Queue("select count(*) from imroute.member where conversation = $1", conv).QueryRow(func(row pgx.Row) error { return row.Scan(&r.Total) })
		}
	})
	return a.current(r, err)
}

// rooms selects the first $3 conversations between $1 and $2 that have members or messages. Their names
// begin at position $4.
const rooms = `
	select substr(name, $4), (select count(*) from imroute.member where conversation = name) from (
		(select distinct conversation as name from imroute.member where conversation > $1 and conversation < $2 order by 1 limit $3)
		union
		(select name from imroute.conversation
			cross join lateral (select 1 from imroute.change where conversation = name and place > 0 and kind = 1 limit 1) as message
			where name > $1 and name < $2 order by name limit $3)
	) as found order by name limit $3`

// Rooms implements store.Answerer.
func (a *answerer) Rooms(q store.RoomsQuery) (r store.Reply, err error) {
	after, end := conversation(q.Tenant, "", store.AddressOf(wire.ToGroup, q.After)), q.Tenant+string(rune(':'+1))
	r.At, err = a.s.snapshot(a.ctx, func(b *pgx.Batch) {
		b.Queue(rooms, after, end, q.Limit, utf8.RuneCountInString(q.Tenant)+2).Query(into(&r.Rooms, pgx.RowToStructByPos))
	})
	return a.current(r, err)
}
