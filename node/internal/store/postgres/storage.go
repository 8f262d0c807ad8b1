package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync/atomic"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// storage completes a Store to a store.Storage. It has what only a node of a cluster needs.
type storage struct {
	*Store
	driver *driver

	fenced   atomic.Bool                   // the database has refused this node as its writer
	migrated atomic.Bool                   // the tables are those of the agreed level, see Upgrade
	noStamps atomic.Bool                   // the last Screen could not get the tables that its batch needs
	refusal  atomic.Pointer[store.Failure] // why they are not
	unsized  atomic.Bool                   // the last Screen of a deletion has failed

	// See owner.go.
	others   ownerWatch
	recorded record      // by the last Claim; guarded by writing
	occupied atomic.Bool // the last Claim has met errOccupied
	beating  atomic.Bool // the database may have a heartbeat of this node
}

// Ask implements store.Storage. While this node has no connection to its database, it counts as a
// copy that lags behind, so that the writer is asked instead.
func (s *storage) Ask(ctx context.Context, q store.Query, known store.At) (store.Reply, error) {
	if f := s.Failure(); f != nil && f.Unreachable {
		return store.Reply{}, fmt.Errorf("%w: %s", store.ErrBehind, f.Cause)
	}
	return s.Store.Ask(ctx, q, known)
}

// Claim also records in the routing table that the cluster uses a database.
func (s *storage) Claim(ctx context.Context, term uint64) error {
	h := s.driver
	if !h.Started() || h.Identity.Superseded() { // a node that is starting has an old table
		return store.ErrNotWriter
	}
	if err := h.choose(); err != nil || h.Mismatch() != nil {
		return errors.Join(store.ErrNotWriter, err)
	}
	err := s.take(ctx, wire.MakeEpoch(h.Recoveries(), term)) // a recovered cluster may have lower terms
	fenced := errors.Is(err, store.ErrNotWriter)
	s.occupied.Store(errors.Is(err, errOccupied))
	s.fenced.Store(fenced)
	if fenced {
		h.Seldom.Write(slog.LevelWarn, "fenced", "this node cannot write to the stored conversations", "err", s.whyFenced())
		return store.ErrNotWriter
	}
	return err
}

func (s *storage) whyFenced() string {
	switch {
	case s.driver.Identity.Superseded():
		return "this cluster leaves the database to the one that has superseded it"
	case s.occupied.Load():
		return occupiedText
	}
	return fencedText
}

func (s *storage) Fenced() bool { return s.fenced.Load() || s.driver.Identity.Superseded() }

func (s *storage) Append(ops []store.Op, done func([]store.Answer, error)) {
	if s.noStamps.Load() {
		ops = withoutStamps(ops)
	}
	finish := func(answers []store.Answer, err error) {
		if errors.Is(err, store.ErrNotWriter) {
			s.fenced.Store(true)
		}
		done(answers, err)
	}
	if s.unsized.Load() {
		s.Store.Append(ops, finish)
	} else { // Screen has found the deletions small
		finish(s.apply(ops))
	}
}

// Screen begins with the deletions of a batch, and defers them if much is left, so that messages do
// not wait. It refuses the ops for which the database lacks the tables and cannot get them, because
// the others must not fail with those.
func (s *storage) Screen(ops []store.Op) []error {
	small, err := s.Trim(ops)
	if slices.ContainsFunc(ops, func(o store.Op) bool { return Trims(&o) }) {
		s.unsized.Store(err != nil)
	}
	later := !small && err == nil // Append meets an error again
	refusal := s.prepareFor(ops)
	if s.noStamps.Store(refusal != nil); refusal != nil { // an op must not fail for its stamp alone
		ops = withoutStamps(ops)
		refusal = s.prepareFor(ops)
	}
	if !later && refusal == nil {
		return nil
	}
	verdicts := make([]error, len(ops))
	for i := range ops {
		switch o := &ops[i]; {
		case later && Trims(o):
			verdicts[i] = store.ErrLater
		case refusal != nil && migrates(o):
			verdicts[i] = refusal
		}
	}
	return verdicts
}

func withoutStamps(ops []store.Op) []store.Op {
	ops = slices.Clone(ops)
	for i := range ops {
		ops[i].Stamp = wire.Stamp{}
		if ops[i].Kind == store.MarkDeletion || ops[i].Kind == store.Stay {
			ops[i] = store.PushMark{}.Op() // it changes nothing
		}
	}
	return ops
}

// migrates reports whether an op may need tables that the database lacks.
func migrates(o *store.Op) bool {
	return o.Kind == store.Upgrade || o.Kind == store.Quota || store.FormatOf([]store.Op{*o}) > store.Format3
}

// prepareFor migrates as far as ops require, and returns the refusal of the database, or nil.
func (s *storage) prepareFor(ops []store.Op) *store.Failure {
	if !slices.ContainsFunc(ops, func(o store.Op) bool { return migrates(&o) }) {
		return nil
	}
	f := s.refusal.Load()
	if f == nil {
		f = store.FailureOf(s.Prepare(ops, func() {}))
	}
	if f == nil || !f.Refused { // Append meets other errors again
		return nil
	}
	return f
}

func (s *storage) CheckUpgrade(ctx context.Context) error { return s.CheckMigration(ctx) }
func (s *storage) Obstacle() *store.Failure               { return s.refusal.Load() }
func (s *storage) Unmigrated() bool                       { return !s.migrated.Load() }

func (s *storage) Upgrade() error {
	// The obstacle is forgotten only once it is gone: the migration may take long.
	err := s.Prepare([]store.Op{{Kind: store.Upgrade}}, func() { s.refusal.Store(nil) })
	f := store.FailureOf(err)
	if err != nil && (f == nil || !f.Refused) {
		return err
	}
	s.migrated.Store(f == nil)
	s.refusal.Store(f)
	if f != nil {
		s.driver.Seldom.Write(slog.LevelWarn, "unmigrated", "the tables for stored conversations cannot be migrated yet; trying again", "err", f.Error())
	}
	return nil
}

// A database is never full for the nodes, and has its own tools for backups.

func (*storage) Repeats(*store.Op) bool { return false }

func (*storage) Backup(context.Context) (io.ReadCloser, int64, error) {
	return nil, 0, store.ErrDatabase
}

func (*storage) Checksum(context.Context, uint64) (uint64, int, error) {
	return 0, 0, store.ErrDatabase
}
