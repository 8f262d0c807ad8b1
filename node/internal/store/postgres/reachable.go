package postgres

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// useLongLocked is useLocked for a transaction that may take long. f must begin and commit it.
func (s *Store) useLongLocked(ctx context.Context, limit time.Duration, f func(context.Context, *pgxpool.Conn) error) error {
	return s.useLocked(ctx, limit, func(ctx context.Context, conn *pgxpool.Conn) error {
		return s.whileReachable(ctx, conn.Conn().PgConn().Conn().RemoteAddr(), func(ctx context.Context) error {
			err := f(ctx, conn)
			if err != nil && !conn.Conn().IsClosed() {
				_, _ = conn.Exec(ctx, "rollback") // otherwise the connection ends, and the transaction with it
			}
			return err
		})
	})
}

// whileReachable runs f, which may use the connection for writing for much longer than silence. No
// probe passes through that connection meanwhile, and a busy server looks like a silent one on it.
// So the context of f ends as soon as the server at addr does not answer a new connection.
func (s *Store) whileReachable(ctx context.Context, addr net.Addr, f func(context.Context) error) error {
	server := s.presentServer(addr)
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var lost error
	var checker sync.WaitGroup
	checker.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(probeEvery):
			}
			if err := reach(ctx, server); err != nil && ctx.Err() == nil {
				lost = err
				stop()
			}
		}
	})
	err := f(ctx)
	stop()
	checker.Wait()
	if err != nil && lost != nil {
		return lost
	}
	return err
}

// presentServer returns a configuration that leads only to the address which is in use. The name of
// its host may have others, or may not resolve for a moment.
func (s *Store) presentServer(addr net.Addr) *pgconn.Config {
	c := &s.writer.Config().ConnConfig.Config // a copy
	s.link.order(c)
	c.Fallbacks = slices.DeleteFunc(c.Fallbacks, func(f *pgconn.FallbackConfig) bool {
		return f.Host != c.Host || f.Port != c.Port
	})
	dial := c.DialFunc
	c.LookupFunc = func(_ context.Context, name string) ([]string, error) { return []string{name}, nil }
	c.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return dial(ctx, addr.Network(), addr.String())
	}
	c.ValidateConnect = nil // behind PgBouncer, its query could wait for a free connection
	return c
}

// reach returns an error if a server does not answer. A refusal is an answer, too.
func reach(ctx context.Context, server *pgconn.Config) error {
	ctx, cancel := context.WithTimeout(ctx, server.ConnectTimeout)
	defer cancel()
	conn, err := pgconn.ConnectConfig(ctx, server)
	if _, refused := errors.AsType[*pgconn.PgError](err); refused {
		return nil
	}
	if err != nil {
		return err
	}
	_ = conn.Close(ctx)
	return nil
}
