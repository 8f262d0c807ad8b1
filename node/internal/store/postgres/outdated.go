package postgres

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/jackc/pgx/v5"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// Headers implements store.Storage.
func (s *Store) Headers(ctx context.Context, after, upTo store.At) (list []store.Change, err error) {
	_, err = s.snapshot(ctx, func(b *pgx.Batch) {
		b.Queue("select at, conversation, kind, author, seq from imroute.change where at > $1 and at <= $2 order by at limit $3",
			num(after), num(upTo), store.MaxHeaders).Query(into(&list, headerOf))
	})
	return list, err
}

func headerOf(found pgx.CollectableRow) (store.Change, error) {
	var r row
	if err := found.Scan(&r.At, &r.Conversation, &r.Kind, &r.Author, &r.Seq); err != nil {
		return store.Change{}, err
	}
	return *r.change(), nil
}

// Outdated implements store.Storage.
func (s *Store) Outdated(ctx context.Context, now time.Time, from []byte) (ops []store.Op, next []byte, err error) {
	limits, err := s.Limits(ctx, now)
	if err != nil || len(limits) == 0 {
		return nil, nil, err
	}
	var names []string
	_, err = s.snapshot(ctx, func(b *pgx.Batch) {
		b.Queue("select name from imroute.conversation where name > $1 order by name limit $2", string(from), store.MaxOutdated).
			Query(into(&names, pgx.RowTo[string]))
	})
	if err != nil {
		return nil, nil, err
	}
	conversations := make([]store.Op, len(names))
	for i, name := range names {
		conversations[i] = opOf(name)
	}
	if ops, err = s.Shorten(ctx, conversations, limits); err != nil {
		return nil, nil, err
	}
	if len(names) == store.MaxOutdated {
		return ops, []byte(names[len(names)-1]), nil
	}
	return append(ops, limits.Expiry()...), nil, nil
}

// ends selects, for those of the conversations $1 that have messages, the oldest one and the last number.
var ends = `select n, oldest.place, oldest.at, c.seq from unnest($1::text[]) with ordinality as k (name, n)
	cross join lateral (select place, at from imroute.change
		where conversation = k.name and kind = 1 and place >= 1 order by place limit 1) as oldest
	cross join lateral ` + conversationRows.find("k.name") + ` as c`

// Shorten implements store.Storage.
func (s *Store) Shorten(ctx context.Context, conversations []store.Op, limits store.Limits) (ops []store.Op, err error) {
	var limited []store.Op
	var names []string
	for _, o := range conversations {
		if l := store.RuleFor(limits, &o); l.Count > 0 || l.Bytes > 0 || l.Old > 0 {
			limited, names = append(limited, o), append(names, conversationOf(&o))
		}
	}
	if len(names) == 0 {
		return nil, nil
	}
	var found []struct {
		N int
		store.Top
		Last store.Seq
	}
	_, err = s.snapshot(ctx, func(b *pgx.Batch) { b.Queue(ends, names).Query(into(&found, pgx.RowToStructByPos)) })
	if err != nil {
		return nil, err
	}
	var walks []*walk
	for _, f := range found {
		o := limited[f.N-1]
		l := store.RuleFor(limits, &o)
		cut, known := l.Cut(f.Top, f.Last, s.Timeline())
		if !known {
			walks = append(walks, newWalk(o, l, f.Last-f.Seq+1))
		} else if o.Seq = cut; cut != 0 {
			ops = append(ops, o)
		}
	}
	walked, err := s.finishWalks(ctx, walks)
	return append(ops, walked...), err
}

// walk goes through the messages of a conversation from the newest one, until the rule keeps no more. The tags
// name the columns of its step.
type walk struct {
	Name   string `json:"name"`
	Old    int64  `json:"old"`
	Before int64  `json:"before"` // the messages from this one on are kept
	Count  int64  `json:"count"`  // what the rule keeps beyond those
	Bytes  int64  `json:"bytes"`  // likewise

	op   store.Op
	rows int // that a step reads at most
}

// newWalk takes an upper bound of the conversation's messages.
func newWalk(o store.Op, l store.Limit, messages store.Seq) *walk {
	return &walk{
		Name: conversationOf(&o), Old: num(l.Old), Before: math.MaxInt64,
		Count: cmp.Or(num(l.Count), math.MaxInt64), Bytes: cmp.Or(num(l.Bytes), math.MaxInt64),
		op: o, rows: int(min(messages, stepRows)),
	}
}

// Limits of the search for outdated messages: the rows of a walk's step, and those of a round trip.
const (
	stepRows     = 5000
	walkedAtOnce = 32 * stepRows
)

// steps looks at the next $2 messages of each of the walks $1. It selects the newest one that exceeds the rule,
// and then the oldest one, their number and their bytes.
const steps = `
	select step.* from rows from (jsonb_to_recordset($1) as (name text, old bigint, before bigint, count bigint, bytes bigint))
		with ordinality as w
	cross join lateral (
		select coalesce(max(place) filter (where n > w.count or total > w.bytes or at <= w.old), 0),
			coalesce(min(place), 0), count(*), coalesce(max(total), 0)
		from (
			select place, at, row_number() over newest as n, sum(size - 100) over newest as total
			from (select place, at, size from imroute.change where conversation = w.name and kind = 1 and place < w.before
				order by place desc limit $2) as few
			window newest as (order by place desc rows unbounded preceding)
		) as summed
	) as step order by ordinality`

// finishWalks returns the ops that delete what some walks find.
func (s *Store) finishWalks(ctx context.Context, walks []*walk) (ops []store.Op, err error) {
	for len(walks) > 0 {
		n := 0
		for rows := 0; n < len(walks) && rows < walkedAtOnce; n++ {
			rows += walks[n].rows
		}
		some := walks[:n:n]
		walks = walks[n:]
		var results []struct{ Cut, Oldest, Count, Bytes int64 }
		_, err := s.snapshot(ctx, func(b *pgx.Batch) { b.Queue(steps, some, stepRows).Query(into(&results, pgx.RowToStructByPos)) })
		if err != nil {
			return nil, err
		}
		for i, r := range results {
			switch w := some[i]; {
			case r.Cut > 0:
				w.op.Seq = store.Seq(r.Cut)
				ops = append(ops, w.op)
			case r.Count == stepRows:
				w.Before, w.Count, w.Bytes = r.Oldest, w.Count-r.Count, w.Bytes-r.Bytes
				walks = append(walks, w)
			}
		}
	}
	return ops, nil
}

func conversationOf(o *store.Op) string {
	return conversation(o.Tenant, store.UserOf(o.From), o.To)
}

// opOf makes an op on a conversation of its name.
func opOf(conversation string) store.Op {
	tenant, to := address(conversation, "")
	o := store.Op{Kind: store.Forget, Tenant: tenant, To: to, From: "-"}
	if to.Kind == wire.ToClient {
		_, other := address(conversation, to.Name)
		o.From = other.Name
	}
	return o
}
