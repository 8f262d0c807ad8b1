// Package postgres is not for users: it has the released names of the store in PostgreSQL, and gets
// no new ones. The store itself is imroute/node/internal/history/postgres, where each name is
// documented.
package postgres

import (
	"context"
	"log/slog"
	"time"

	"imroute/node/internal/history"
	"imroute/node/internal/history/ledger"
	"imroute/node/internal/history/postgres"
)

// Failure is an error of the database, or of the way to it.
type Failure = history.Failure

// Store is a history.Store. Its methods are safe for concurrent use.
type Store struct {
	methods
	store *postgres.Store
}

// methods are the released methods that the internal store still has.
type methods interface {
	Append(ops []history.Op, done func([]history.Answer, error))
	Trim(ops []history.Op) (done bool, err error)
	Feed(ctx context.Context, after history.At) ([]history.Change, error)
	Last() history.At
	Life() history.Life
	Outdated(ctx context.Context, now time.Time, from []byte) (ops []history.Op, next []byte, err error)
	IdleSenders(ctx context.Context, now time.Time, from uint64) (history.IdleSenders, error)
	Pushed(ctx context.Context, since time.Time) (history.At, error)
	ReadLedger(ctx context.Context, read func(*ledger.Ledger, ledger.Rows) error) error
	Lead(ctx context.Context, term uint64) error
	Term(ctx context.Context) (uint64, error)
	Trouble() *Failure
	Close()
}

// Open connects to a database and makes the tables if there are none. Once ctx has ended, nothing
// is stored any more.
func Open(ctx context.Context, url string, log *slog.Logger) (*Store, error) {
	s, err := postgres.Open(ctx, url, log)
	if err != nil {
		return nil, err
	}
	return &Store{methods: s, store: s}, nil
}

// Ask implements history.Store.
func (s *Store) Ask(ctx context.Context, q history.Question, known history.At) (history.Reply, error) {
	return s.store.Ask(ctx, history.StoreQueryOf(q), known)
}

// Trims tells whether Trim looks at an op.
func Trims(o *history.Op) bool { return postgres.Trims(o) }
