package postgres

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// A tenant has neither ":" nor "/", and a user has no "/". So these names are unambiguous.

func who(tenant, user string) string { return tenant + "/" + user }

// conversation names the conversation that a user sees at an address.
func conversation(tenant, user string, with store.Address) string {
	if with.Kind == wire.ToGroup {
		return tenant + ":" + with.Name
	}
	return tenant + "/" + min(user, with.Name) + "/" + max(user, with.Name)
}

// address is the reverse of conversation.
func address(conversation, user string) (tenant string, with store.Address) {
	end := max(strings.IndexAny(conversation, ":/"), 0)
	tenant, rest := conversation[:end], conversation[end+1:]
	if conversation[end] == ':' {
		return tenant, store.Address{Kind: wire.ToGroup, Name: rest}
	}
	first, second, _ := strings.Cut(rest, "/")
	if first == user {
		first = second
	}
	return tenant, store.Address{Name: first}
}

// num makes a number an argument. No stored number exceeds that of the largest bigint.
func num[T ~uint64](n T) int64 { return int64(min(n, math.MaxInt64)) }

// row is a change as it stands in its table.
type row struct {
	At           store.At    `json:"at"`
	Conversation string      `json:"conversation"`
	Place        store.Seq   `json:"place"`
	Kind         store.Kind  `json:"kind"`
	Author       string      `json:"author"`
	Seq          store.Seq   `json:"seq"`
	Sender       int64       `json:"sender"`
	ID           int64       `json:"id"`
	Time         time.Time   `json:"time"`
	Gone         bool        `json:"gone"`
	Refs         []store.Ref `json:"refs,omitempty"`
	Payload      []byte      `json:"-"`
	// Changes that the query found, whether the reply has space for them or not.
	Found int `json:"-"`
}

// some selects rows in the order of at. rows is a query for them that bounds their number. The
// result ends where a reply is full; one message may exceed that.
func some(rows, order string) string {
	return fmt.Sprintf(`select at, conversation, place, kind, author, seq, sender, id, time, gone, refs, payload, found
		from (select at, count(*) over () as found, sum(size) over (order by at %[2]s) - size as ahead from (%[1]s) as few) as sized
		join imroute.change using (at)
		where ahead < %[3]d order by at %[2]s`, rows, order, store.MaxReply)
}

// fitting returns the rows of some that a reply has space for. The query does not count names and refs.
func fitting(rows []row) []row { return rows[:len(store.Fit(changes(rows)))] }

// into returns a callback that collects the rows which a query of a batch returns.
func into[T any](list *[]T, scan pgx.RowToFunc[T]) func(pgx.Rows) error {
	return func(r pgx.Rows) (err error) {
		*list, err = pgx.CollectRows(r, scan)
		return err
	}
}

func (r *row) change() *store.Change {
	c := &store.Change{
		At: r.At, Time: r.Time, Gone: r.Gone,
		Kind: r.Kind, Seq: r.Seq, Sender: uint64(r.Sender), ID: uint64(r.ID), Refs: r.Refs, Payload: r.Payload,
	}
	parseAuthor(r.Author, &c.Op)
	c.Tenant, c.To = address(r.Conversation, store.UserOf(r.Author))
	return c
}

func changes(rows []row) (list []store.Change) {
	for i := range rows {
		list = append(list, *rows[i].change())
	}
	return list
}
