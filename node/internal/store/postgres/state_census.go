package postgres

import (
	"context"
	"errors"

	"imroute/node/internal/store"
)

// selectCensus is one statement, so that both values are of one moment. $3 begins with the only zero byte of a state's key.
const selectCensus = `select count(*), (select value from imroute.note where conversation = '' and key = $1) from imroute.note
	where size > $4 and position($2::bytea in key) = 1
		and substring(key from greatest(position('\x00'::bytea in key), 1)) = $3`

// TakeCensus implements store.Storage.
func (s *Store) TakeCensus(ctx context.Context) (c store.Census, _ error) {
	ctx, cancel := context.WithTimeout(ctx, migrationWait)
	defer cancel()
	pooled, err := s.pool.Acquire(ctx)
	if err != nil {
		return c, s.explain(err)
	}
	conn := pooled.Hijack() // it may be the only one for queries
	row := conn.QueryRow(ctx, selectCensus, store.TotalsKey(), []byte(store.StateKeyStart), []byte(store.StateKeyEnd), store.EmptyStateSize)
	err = row.Scan(&c.States, &c.Totals)
	return c, s.explain(errors.Join(err, conn.Close(ctx)))
}
