// Package postgres stores conversations in a PostgreSQL database, for operators who have one. It
// gives the same answers as the embedded store of package history.
//
// Any number of nodes may ask. One of them writes, see Store.Lead. DESIGN.md of package history
// explains the tables.
package postgres

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"imroute/node/history"
)

// Store is a history.Store. Its methods are safe for concurrent use.
type Store struct {
	pool *pgxpool.Pool
	log  *slog.Logger
	ctx  context.Context // of each Append

	writing sync.Mutex // held during an Append
	term    uint64     // of this writer, see Lead; guarded by writing

	mu   sync.Mutex
	last history.At
	tail history.Tail // of what this node wrote
}

var _ history.Store = (*Store)(nil)

const (
	// askWait and writeWait bound what the database may take for a question and for a batch.
	askWait   = 10 * time.Second
	writeWait = 30 * time.Second
)

// Open connects to a database and makes the tables if there are none. Once ctx has ended, nothing
// is stored any more. The url has the form postgres://user:password@host:port/database, or another
// one that libpq knows. Its parameter pool_max_conns limits the connections; the default is 4, or
// one for each core.
func Open(ctx context.Context, url string, log *slog.Logger) (*Store, error) {
	cfg, err := pgxpool.ParseConfig(url)
	if err != nil {
		return nil, fmt.Errorf("the address of the database is not valid, want postgres://USER:PASSWORD@HOST:PORT/DATABASE: %w", err)
	}
	cfg.ConnConfig.ConnectTimeout = askWait
	pool, err := pgxpool.NewWithConfig(ctx, cfg)
	if err != nil {
		return nil, explain(err)
	}
	s := &Store{pool: pool, log: log, ctx: ctx}
	if err := s.prepare(ctx); err != nil {
		s.Close()
		return nil, explain(err)
	}
	return s, nil
}

// Close closes all connections. It waits for calls in progress, whose contexts should have ended.
func (s *Store) Close() { s.pool.Close() }

// Lead makes this node the writer. Once it returns, no earlier writer changes anything, and Last
// covers all that they stored. Terms rise: a lower one than that of the present writer returns
// ErrNotWriter, and so does each Append of an earlier writer. While nobody has called Lead, any
// node may append.
func (s *Store) Lead(ctx context.Context, term uint64) error {
	ctx, cancel := context.WithTimeout(ctx, writeWait)
	defer cancel()
	s.writing.Lock()
	defer s.writing.Unlock()
	var last history.At // the update waits for a transaction of the earlier writer
	err := s.pool.QueryRow(ctx, "update imroute.progress set term = $1 where term <= $1 returning last", int64(term)).Scan(&last)
	if errors.Is(err, pgx.ErrNoRows) {
		return history.ErrNotWriter
	} else if err != nil {
		return explain(err)
	}
	s.term = term
	s.reached(last, nil, false)
	return nil
}

// Append implements history.Store. It returns when the ops are stored. The store keeps payloads.
func (s *Store) Append(ops []history.Op, done func([]history.Answer, error)) {
	answers, err := s.apply(ops)
	done(answers, explain(err))
}

// reached notes the last change. fresh are changes of this node. With rewritten, earlier ones have
// lost something.
func (s *Store) reached(last history.At, fresh []history.Change, rewritten bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.tail.Add(fresh); rewritten {
		s.tail.Clear()
	}
	s.last = max(s.last, last)
}

// Last returns the last change that this node knows of. It learns of those by other nodes from Ask
// and Lead.
func (s *Store) Last() history.At {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last
}

// Feed implements history.Store.
func (s *Store) Feed(ctx context.Context, after history.At) ([]history.Change, error) {
	s.mu.Lock()
	last, known := s.last, s.tail.After(after)
	s.mu.Unlock()
	if len(known) > 0 || after >= last {
		return known, nil
	}
	return s.behind(ctx, after)
}
