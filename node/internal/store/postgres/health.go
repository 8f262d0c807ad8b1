package postgres

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"imroute/node/internal/store"
)

const (
	probeEvery = time.Second
	// remembered is how long a failed write counts if no probe shows its cause and no message is
	// stored afterwards.
	remembered = time.Minute
)

// health knows why nothing can be stored, and logs each change of that. Its methods are safe for
// concurrent use.
type health struct {
	log *slog.Logger

	mu      sync.Mutex
	probe   *store.Failure // of the last probe
	write   *store.Failure // of the last write that failed
	written time.Time
	logged  string // the Cause in the last line of the log
}

// Failure returns why this node cannot store messages, or nil. It does not block: the Store checks
// the database once per second, and records each write that fails.
func (s *Store) Failure() *store.Failure {
	s.health.mu.Lock()
	defer s.health.mu.Unlock()
	return cmp.Or(s.health.probe, s.health.write)
}

// wrote records how a transaction ended. A success proves only the connection: it may have needed
// fewer rights than a message does.
func (h *health) wrote(err error) {
	h.change(func() {
		var f *store.Failure
		switch {
		case errors.As(err, &f):
			h.write, h.written = f, time.Now()
		case err == nil:
			h.write, h.probe = unlessUnreachable(h.write), unlessUnreachable(h.probe)
		}
	})
}

// stored records that changes were stored.
func (h *health) stored() { h.change(func() { h.write = nil }) }

// probed records how a probe ended.
func (h *health) probed(err error) {
	h.change(func() {
		var f *store.Failure
		if !errors.As(err, &f) {
			h.write = unlessUnreachable(h.write)
			if h.probe != nil || time.Since(h.written) > remembered {
				h.write = nil
			}
		}
		h.probe = f
	})
}

func unlessUnreachable(f *store.Failure) *store.Failure {
	if f != nil && f.Unreachable {
		return nil
	}
	return f
}

func (h *health) change(do func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	do()
	switch f := cmp.Or(h.probe, h.write); {
	case f == nil && h.logged != "":
		h.logged = ""
		h.log.Info("the database for stored conversations works again")
	case f != nil && f.Cause != h.logged:
		h.logged = f.Cause
		h.log.Error("this node cannot store messages", "err", f.Error())
	}
}

// watch probes the database until ctx ends. So a node also notices a failure while nobody writes,
// and its questions do not go to a server that has fallen silent.
func (s *Store) watch(ctx context.Context) {
	for {
		s.writing.Lock()
		err := s.useLocked(ctx, silence, probe)
		if ctx.Err() == nil {
			s.health.probed(err)
		}
		s.writing.Unlock()
		select {
		case <-ctx.Done():
			return
		case <-time.After(probeEvery):
		}
	}
}

// obstacles selects whether the server is a standby, whether a commit has waited for a standby for
// some time, and the rights that the user lacks on the tables that exist. It locks no table.
const obstacles = `select pg_is_in_recovery(),
	exists (select 1 from pg_stat_activity where wait_event = 'SyncRep' and datname = current_database()
		and application_name = current_setting('application_name') and query_start < now() - interval '2 seconds'),
	(select coalesce(string_agg(action || ' on imroute.' || name, ', '), '')
		from (values ('progress', '{select,update}'::text[]), ('change', '{select,insert,update,delete}'),
			('conversation', '{select,insert,update}'), ('member', '{select,insert,update,delete}'),
			('sender', '{select,insert,update,delete}'), ('rule', '{select,insert,update,delete}'), ('life', '{select,insert,update}'),
			('usage', '{select,insert,update}'), ('deletion', '{select,insert,update}'),
			('span', '{select,insert,update,delete}'), ('ledger', '{select,insert,update,delete}')) as needs (name, actions),
			unnest(actions) as action
		where not has_table_privilege(to_regclass('imroute.' || name), action))`

// probe finds out what would keep a write from succeeding.
func probe(ctx context.Context, conn *pgxpool.Conn) error {
	var standby, waits bool
	var lacks string
	switch err := conn.QueryRow(ctx, obstacles).Scan(&standby, &waits, &lacks); {
	case err != nil:
		return err
	case standby:
		const cause = "the database is a standby or read-only"
		return store.Explained(store.Failure{Cause: cause}, "this server is a standby: "+namePrimary, nil)
	case waits:
		const cause = "commits of the database wait for a synchronous standby"
		return store.Explained(store.Failure{Cause: cause}, cause+": start the standby, or change synchronous_standby_names", nil)
	case lacks != "":
		cause := "permission denied for " + lacks
		return store.Explained(store.Failure{Cause: "the database reports: " + cause}, cause+"; give the user its rights: "+grantRights, nil)
	}
	return nil
}
