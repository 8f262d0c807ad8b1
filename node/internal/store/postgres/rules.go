package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// Pushed implements store.Storage.
func (s *Store) Pushed(ctx context.Context, since time.Time) (at store.At, err error) {
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	err = s.pool.QueryRow(ctx, "select pushed"+progressRow).Scan(&at)
	if err == nil && at == 0 {
		at, err = s.before(ctx, since)
	}
	return at, s.explain(err)
}

// before returns a change up to which all are older than a time, or 0 if no row is. No index has
// the times, but they rise with the numbers. So this is a binary search. A wrong clock misleads
// it, so it must not decide on a deletion.
func (s *Store) before(ctx context.Context, t time.Time) (store.At, error) {
	ctx, cancel := context.WithTimeout(ctx, writeWait)
	defer cancel()
	var first, high store.At
	err := s.pool.QueryRow(ctx, "select coalesce((select min(at) from imroute.change), 0), last"+progressRow).Scan(&first, &high)
	if err != nil || first == 0 {
		return 0, err
	}
	low := first - 1 // the answer lies in [low, high]
	for low < high {
		middle := low + (high-low+1)/2
		var at store.At
		var old bool
		err := s.pool.QueryRow(ctx, "select at, time < $2 from imroute.change where at <= $1 order by at desc limit 1", num(middle), t).Scan(&at, &old)
		switch {
		case errors.Is(err, pgx.ErrNoRows) || err == nil && (old || at <= low):
			low = middle
		case err == nil:
			high = at - 1
		default:
			return 0, err
		}
	}
	if low < first {
		return 0, nil
	}
	return low, nil
}

// olderThan returns the last change that a rule with this age no longer keeps, or 0 if no such row is left.
func (s *Store) olderThan(ctx context.Context, age time.Duration, now time.Time) (store.At, error) {
	old, err := s.ages.OlderThan(age, now, s.clock.Corrections(), func(after store.At, visit func(store.At, time.Time) bool) error {
		return s.times(ctx, after, visit)
	})
	if err != nil || old == 0 {
		return 0, err
	}
	_, err = s.snapshot(ctx, func(b *pgx.Batch) {
		b.Queue("select coalesce(max(at), 0) from imroute.change where at <= $1", num(old)).
			QueryRow(func(r pgx.Row) error { return r.Scan(&old) })
	})
	return old, err
}

// times implements store.Times. Its pages grow, because most searches end at the first row.
func (s *Store) times(ctx context.Context, after store.At, visit func(store.At, time.Time) bool) error {
	type stamp struct {
		At   store.At
		Time time.Time
	}
	for size := 16; ; size = min(8*size, stepRows) {
		var page []stamp
		_, err := s.snapshot(ctx, func(b *pgx.Batch) {
			b.Queue("select at, time from imroute.change where at > $1 order by at limit $2", num(after), size).
				Query(into(&page, pgx.RowToStructByPos[stamp]))
		})
		if err != nil || len(page) == 0 {
			return err
		}
		for _, row := range page {
			if !visit(row.At, row.Time) {
				return nil
			}
			after = row.At
		}
	}
}

// Limits implements store.Storage.
func (s *Store) Limits(ctx context.Context, now time.Time) (store.Limits, error) {
	all, err := s.Ask(ctx, store.RulesQuery{}, 0)
	if err != nil {
		return nil, err
	}
	limits, byAge := store.Limits{}, map[time.Duration]store.At{0: 0}
	for _, c := range all.Changes {
		var r store.Rules
		if err := wire.Unmarshal(c.Payload, &r); err != nil {
			return nil, err
		}
		if _, known := byAge[r.Age]; !known {
			if byAge[r.Age], err = s.olderThan(ctx, r.Age, now); err != nil {
				return nil, s.explain(err)
			}
		}
		limits[c.Scope()] = store.Limit{Rules: r, Old: byAge[r.Age]}
	}
	return limits, nil
}

func ruleOf(r pgx.CollectableRow) (store.Change, error) {
	var scope string
	var rules []byte
	err := r.Scan(&scope, &rules)
	return store.RuleOf(scope, rules), err
}
