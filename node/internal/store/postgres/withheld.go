package postgres

import (
	"context"
	"strconv"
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
//
// With store.Op.Uninvited it has a fifth part: bob/phone///uninvited. A sixth has its Relay, in hexadecimal.
// The seventh and last is the Trace.
const (
	withheldPart = "withheld"
	propsPart    = "props"
	streamedPart = "streamed"
	importedPart = "imported"

	uninvitedPart = "uninvited"
)

// authorOf returns the column author of a change.
func authorOf(c *store.Change) string {
	if !c.Withheld && !c.HasProps && !c.Streamed && !c.Imported && !c.Uninvited && c.Trace == "" {
		return c.From
	}
	var parts [6]string
	parts[0], parts[1], _ = strings.Cut(c.From, "/")
	if c.Withheld {
		parts[2] = withheldPart
	}
	switch {
	case c.HasProps:
		parts[3] = propsPart
	case c.Streamed:
		parts[3] = streamedPart
	case c.Imported:
		parts[3] = importedPart
	}
	if c.Uninvited {
		parts[4] = uninvitedPart
	}
	if c.Relay != 0 {
		parts[5] = strconv.FormatUint(c.Relay, 16)
	}
	if c.Trace != "" { // which may have slashes
		return strings.Join(parts[:], "/") + "/" + c.Trace
	}
	return strings.TrimRight(strings.Join(parts[:], "/"), "/")
}

// parseAuthor is the reverse of authorOf.
func parseAuthor(author string, into *store.Op) {
	if strings.Count(author, "/") < 2 {
		into.From = author
		return
	}
	var parts [7]string
	copy(parts[:], strings.SplitN(author, "/", len(parts)))
	into.Trace = parts[6]
	into.From = strings.TrimSuffix(parts[0]+"/"+parts[1], "/")
	into.Withheld, into.Uninvited = parts[2] == withheldPart, parts[4] == uninvitedPart
	into.HasProps, into.Streamed, into.Imported = parts[3] == propsPart, parts[3] == streamedPart, parts[3] == importedPart
	if parts[5] != "" {
		into.Relay, _ = strconv.ParseUint(parts[5], 16, 64) // authorOf has written it
	}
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
