package postgres

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"

	"imroute/node/internal/store"
)

// The author of a change with store.Op.Withheld has a third part, which no client id has:
// bob/phone/withheld, or bob//withheld. The index of a conversation includes the author, so unread
// messages are still counted without reading the table.
//
// With store.Op.HasProps it has a fourth part: bob/phone//props, or bob//withheld/props. So it has
// with store.Op.Streamed or store.Op.Imported. No message has two of these.
const (
	withheldPart = "withheld"
	propsPart    = "props"
	streamedPart = "streamed"
	importedPart = "imported"
)

// authorOf returns the column author of a change.
func authorOf(c *store.Change) string {
	if !c.Withheld && !c.HasProps && !c.Streamed && !c.Imported {
		return c.From
	}
	user, device, _ := strings.Cut(c.From, "/")
	parts := []string{user, device, ""}
	if c.Withheld {
		parts[2] = withheldPart
	}
	switch {
	case c.HasProps:
		parts = append(parts, propsPart)
	case c.Streamed:
		parts = append(parts, streamedPart)
	case c.Imported:
		parts = append(parts, importedPart)
	}
	return strings.Join(parts, "/")
}

// parseAuthor is the reverse of authorOf.
func parseAuthor(author string) (from string, withheld, hasProps, streamed bool) {
	if strings.Count(author, "/") < 2 {
		return author, false, false, false
	}
	parts := strings.Split(author, "/")
	fourth := strings.Join(parts[3:], "/")
	return strings.TrimSuffix(parts[0]+"/"+parts[1], "/"), parts[2] == withheldPart, fourth == propsPart, fourth == streamedPart
}

// isImported reports whether the column author is that of an imported message.
func isImported(author string) bool {
	return strings.Count(author, "/") == 3 && strings.HasSuffix(author, "/"+importedPart)
}

// mayBeUnread is true for messages that are neither withheld nor imported.
const mayBeUnread = "split_part(author, '/', 3) = '' and split_part(author, '/', 4) <> '" + importedPart + "'"

// isShown is true for changes that user $1 may learn of. isShownTo2 is the same for user $2.
const (
	isShown    = "(split_part(author, '/', 3) = '' or split_part(author, '/', 1) = split_part($1, '/', 2))"
	isShownTo2 = "(split_part(author, '/', 3) = '' or split_part(author, '/', 1) = split_part($2, '/', 2))"
)

// lastShown is the last message of a conversation c as its member m, user $1, sees it.
const lastShown = `case
	when c.seq is null then 0
	when c.seq <= greatest(m.read, m.joined) then c.seq
	when not exists (select 1 from imroute.change where conversation = m.conversation and place = c.seq and kind = 1 and not ` + isShown + `) then c.seq
	else greatest(m.read, m.joined, (select place from imroute.change
		where conversation = m.conversation and place > greatest(m.read, m.joined) and kind = 1 and ` + isShown + ` order by place desc limit 1))
	end`

// tops answers a store.TopsQuery.
func (s *Store) tops(ctx context.Context, q *store.TopsQuery) (r store.Reply, err error) {
	r.At, err = s.snapshot(ctx, func(b *pgx.Batch) {
		b.Queue(`select m.conversation, coalesce(c.seq, 0), 0, 0, 0
			from imroute.member m left join `+topOfMember+`
			where m.who = $1 and (m.read < m.joined or not `+isErased+`)`, who(q.Tenant, q.User)).Query(into(&r.Heads, headOf(q.User)))
	})
	return r, err
}
