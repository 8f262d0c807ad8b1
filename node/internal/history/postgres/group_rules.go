package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"imroute/node/internal/history"
)

// Record implements history.Storage.
func (s *storage) Record(notes []history.Note) error {
	var keys, values [][]byte
	for _, n := range notes {
		keys, values = append(keys, n.Key), append(values, n.Value)
	}
	s.writing.Lock()
	defer s.writing.Unlock()
	var refusal error // no trouble of the database
	err := s.writeLocked(s.ctx, s.term, func(ctx context.Context, conn *pgxpool.Conn) error {
		var found int
		var term uint64
		if err := conn.QueryRow(ctx, "select version, term from imroute.progress for update").Scan(&found, &term); err != nil {
			return err
		}
		q := &pgx.Batch{}
		switch {
		case term > s.term:
			s.fenced.Store(true)
			refusal = history.ErrNotWriter
		case found < version5:
			refusal = history.ErrNoNotes
		default:
			q.Queue("delete from imroute.note where conversation = '' and key = any($1::bytea[])", keys)
			q.Queue(`insert into imroute.note (conversation, key, value, size, at, place)
				select '', key, value, 0, 0, 0 from unnest($1::bytea[], $2::bytea[]) as fresh (key, value) where length(value) > 0`, keys, values)
		}
		q.Queue("commit")
		return conn.SendBatch(ctx, q).Close()
	})
	if err != nil {
		return err
	}
	return refusal
}
