package contracttest

import (
	"context"
	"time"

	"imroute/node/internal/history"
	"imroute/node/internal/history/embedded"
	"imroute/node/internal/history/postgres"
)

// testStore is what the tests use of both stores. They ask in the form in which nodes send queries to each other.
type testStore interface {
	Append(ops []history.Op, done func([]history.Answer, error))
	Ask(ctx context.Context, q history.Question, known history.At) (history.Reply, error)
	Feed(ctx context.Context, after history.At) ([]history.Change, error)
	Last() history.At
	Outdated(ctx context.Context, now time.Time, from []byte) (ops []history.Op, next []byte, err error)
	Pushed(ctx context.Context, since time.Time) (history.At, error)
}

type embeddedStore struct{ *embedded.Group }

func openEmbedded(cfg embedded.GroupConfig) (*embeddedStore, error) {
	g, err := embedded.OpenGroup(cfg)
	if err != nil {
		return nil, err
	}
	return &embeddedStore{g}, nil
}

func (s *embeddedStore) Ask(ctx context.Context, q history.Question, known history.At) (history.Reply, error) {
	return s.Group.Ask(ctx, history.QueryOf(q), known)
}

type databaseStore struct{ *postgres.Store }

func (s *databaseStore) Ask(ctx context.Context, q history.Question, known history.At) (history.Reply, error) {
	return s.Store.Ask(ctx, history.QueryOf(q), known)
}
