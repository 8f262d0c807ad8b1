package postgres

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"github.com/jackc/pgx/v5"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
)

// Pushed implements history.Storage.
func (s *Store) Pushed(ctx context.Context, since time.Time) (at history.At, err error) {
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	err = s.pool.QueryRow(ctx, "select pushed from imroute.progress").Scan(&at)
	if err == nil && at == 0 {
		at, err = s.before(ctx, since)
	}
	return at, s.explain(err)
}

// before returns a change up to which all are older than a time, or 0 if no row is. No index has
// the times, but they rise with the numbers. So this is a binary search. A wrong clock misleads
// it, so it must not decide on a deletion.
func (s *Store) before(ctx context.Context, t time.Time) (history.At, error) {
	ctx, cancel := context.WithTimeout(ctx, writeWait)
	defer cancel()
	var first, high history.At
	err := s.pool.QueryRow(ctx, "select coalesce((select min(at) from imroute.change), 0), last from imroute.progress").Scan(&first, &high)
	if err != nil || first == 0 {
		return 0, err
	}
	low := first - 1 // the answer lies in [low, high]
	for low < high {
		middle := low + (high-low+1)/2
		var at history.At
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
func (s *Store) olderThan(ctx context.Context, age time.Duration, now time.Time) (history.At, error) {
	old, err := s.ages.OlderThan(age, now, func(after history.At, visit func(history.At, time.Time) bool) error {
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

// times implements history.Times. Its pages grow, because most searches end at the first row.
func (s *Store) times(ctx context.Context, after history.At, visit func(history.At, time.Time) bool) error {
	type stamp struct {
		At   history.At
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

// rule is a history.Rules with its age as a change: what came up to there is too old.
type rule struct {
	history.Rules
	old history.At
}

// rules returns all rules by scope.
func (s *Store) rules(ctx context.Context, now time.Time) (map[string]rule, error) {
	all, err := s.Ask(ctx, history.RulesQuery{}, 0)
	if err != nil {
		return nil, err
	}
	rules, byAge := map[string]rule{}, map[time.Duration]history.At{0: 0}
	for _, c := range all.Changes {
		var r history.Rules
		if err := wire.Unmarshal(c.Payload, &r); err != nil {
			return nil, err
		}
		if _, known := byAge[r.Age]; !known {
			if byAge[r.Age], err = s.olderThan(ctx, r.Age, now); err != nil {
				return nil, s.explain(err)
			}
		}
		rules[c.Scope()] = rule{r, byAge[r.Age]}
	}
	return rules, nil
}

// Outdated implements history.Storage.
func (s *Store) Outdated(ctx context.Context, now time.Time, from []byte) (ops []history.Op, next []byte, err error) {
	rules, err := s.rules(ctx, now)
	if err != nil || len(rules) == 0 {
		return nil, nil, err
	}
	var names []string
	_, err = s.snapshot(ctx, func(b *pgx.Batch) {
		b.Queue("select name from imroute.conversation where name > $1 order by name limit $2", string(from), history.MaxOutdated).
			Query(into(&names, pgx.RowTo[string]))
	})
	if err != nil {
		return nil, nil, err
	}
	var walks []*walk
	for _, name := range names {
		o := opOf(name)
		if r := history.RuleFor(rules, &o); r.Count > 0 || r.Bytes > 0 || r.old > 0 {
			walks = append(walks, newWalk(name, r))
		}
	}
	if ops, err = s.shorten(ctx, walks); err != nil {
		return nil, nil, err
	}
	if len(names) == history.MaxOutdated {
		return ops, []byte(names[len(names)-1]), nil
	}
	return append(ops, expired(rules)...), nil, nil
}

// walk goes through the messages of a conversation from the newest one, until the rule keeps no more.
type walk struct {
	name         string
	old          int64
	ageOnly      bool
	before       int64 // the messages from this one on are kept
	count, bytes int64 // what the rule keeps beyond those
	cut          int64 // the newest message that is not kept; 0: none was found
	done         bool
}

func newWalk(name string, r rule) *walk {
	return &walk{
		name: name, old: num(r.old), ageOnly: r.Count == 0 && r.Bytes == 0, before: math.MaxInt64,
		count: cmp.Or(num(r.Count), math.MaxInt64), bytes: cmp.Or(num(r.Bytes), math.MaxInt64),
	}
}

// Limits of the search for outdated messages: the rows of a step, and the steps of a round trip.
const (
	stepRows    = 5000
	stepsAtOnce = 32
)

// step looks at $7 messages of conversation $1 before message $2. It selects the newest one that
// exceeds $3 messages or $4 bytes or is not after change $5, and then the oldest one, their number
// and their bytes. With $6 it looks at none unless the oldest of the conversation is too old.
const step = `
	select coalesce(max(place) filter (where n > $3 or total > $4::bigint or at <= $5), 0), coalesce(min(place), 0), count(*), coalesce(max(total), 0)
	from (
		select place, at, row_number() over newest as n, sum(size - 100) over newest as total
		from (
			select place, at, size from imroute.change where conversation = $1 and kind = 1 and place < $2
			and (not $6 or (select at from imroute.change where conversation = $1 and kind = 1 and place >= 1 order by place limit 1) <= $5)
			order by place desc limit $7
		) as few window newest as (order by place desc rows unbounded preceding)
	) as summed`

// read takes the result of a step.
func (w *walk) read(row pgx.Row) error {
	var count, bytes int64
	err := row.Scan(&w.cut, &w.before, &count, &bytes)
	w.count -= count
	w.bytes -= bytes
	w.done = w.cut > 0 || count < stepRows
	return err
}

// shorten finishes walks, and returns the ops that delete what they have found.
func (s *Store) shorten(ctx context.Context, walks []*walk) (ops []history.Op, err error) {
	for len(walks) > 0 {
		some := walks[:min(len(walks), stepsAtOnce)]
		walks = walks[len(some):]
		_, err := s.snapshot(ctx, func(b *pgx.Batch) {
			for _, w := range some {
				b.Queue(step, w.name, w.before, w.count, w.bytes, w.old, w.ageOnly, stepRows).QueryRow(w.read)
			}
		})
		if err != nil {
			return nil, err
		}
		for _, w := range some {
			switch {
			case !w.done:
				walks = append(walks, w)
			case w.cut > 0:
				o := opOf(w.name)
				o.Seq = history.Seq(w.cut)
				ops = append(ops, o)
			}
		}
	}
	return ops, nil
}

func ruleOf(r pgx.CollectableRow) (history.Change, error) {
	var scope string
	var rules []byte
	err := r.Scan(&scope, &rules)
	return history.RuleOf(scope, rules), err
}

// expired returns the op that deletes what is too old for every rule.
func expired(rules map[string]rule) []history.Op {
	old := rules[""].old
	for _, r := range rules {
		old = min(old, r.old)
	}
	if old == 0 {
		return nil
	}
	return []history.Op{history.Expiry{UpTo: old}.Op()}
}

// opOf makes an op on a conversation of its name.
func opOf(conversation string) history.Op {
	tenant, to := address(conversation, "")
	o := history.Op{Kind: history.Forget, Tenant: tenant, To: to, From: "-"}
	if to.Kind == wire.ToClient {
		_, other := address(conversation, to.Name)
		o.From = other.Name
	}
	return o
}
