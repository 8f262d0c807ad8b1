package postgres

import (
	"github.com/jackc/pgx/v5"

	"imroute/node/internal/store"
)

// backlogs selects, for each conversation, the first message and the numbers of latestChanges.
var backlogs = `select m.conversation, coalesce(missed.first, 0), missed.numbers ` + withCuts + `
	cross join lateral (select min(place) filter (where kind = 1) as first, array_agg(at) as numbers
		from (` + afterCut + `) as latest) as missed
	where m.who = $1 and c.at > $2`

// backlogRow is a row of backlogs.
type backlogRow struct {
	Conversation string
	First        store.Seq
	Numbers      []int64
}

// setBacklog gives a user's reply its backlog, and each head its First.
func setBacklog(r *store.Reply, user string, rows []backlogRow) {
	var missed []store.At
	first := make(map[store.Address]store.Seq, len(rows))
	for _, row := range rows {
		_, with := address(row.Conversation, user)
		first[with] = row.First
		var last store.At
		for _, at := range row.Numbers {
			missed = append(missed, store.At(at))
			last = max(last, store.At(at))
		}
		if len(row.Numbers) == mostOfOne {
			r.At, r.More = min(r.At, last), true
		}
	}
	for i := range r.Heads {
		r.Heads[i].First = first[r.Heads[i].To]
	}
	store.SetBacklog(r, missed)
}

// Pick implements store.Answerer.
func (a *answerer) Pick(q store.PickQuery) (r store.Reply, err error) {
	if p := a.ahead; p != nil && p.short { // a DeviceQuery picks only its whole backlog
		return a.picked(p.at, p.picked, nil)
	}
	var numbers []int64
	for _, at := range store.Picked(q) {
		numbers = append(numbers, num(at))
	}
	var rows []row
	at, err := a.s.snapshot(a.ctx, func(b *pgx.Batch) {
		b.Queue(byKey)
		b.Queue(some("select at, size from imroute.change where at = any($1)", "asc"), numbers).Query(into(&rows, pgx.RowToStructByPos))
	})
	return a.picked(at, rows, err)
}

// picked makes the reply to a store.PickQuery of its rows, and the result of their snapshot.
func (a *answerer) picked(at store.At, rows []row, err error) (store.Reply, error) {
	r, err := a.current(store.Reply{At: at}, err)
	if err != nil {
		return r, err
	}
	r.Changes = store.Fit(changes(rows))
	if n := len(r.Changes); n > 0 && n < rows[0].Found {
		r.At, r.More = rows[n-1].At, true
	}
	return r, nil
}
