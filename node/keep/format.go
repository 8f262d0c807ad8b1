package keep

import (
	"log/slog"
	"slices"
	"time"

	"imroute/node/clock"
	"imroute/node/internal/history"
	"imroute/raftfsm"
)

// revised tells whether all nodes know the ops, calls and frames of raftfsm.RevisionFeatureLevel.
func (k *Keeper) revised() bool {
	return k.cfg.Table.FeatureLevel() >= raftfsm.RevisionFeatureLevel
}

// upgrade brings the copies or the tables to the newest format, once no node of an earlier release
// can use them. Only the writer may call it.
//
// A database that refuses is no error. Its tables work as before, and finishUpgrade tries again.
func (w *writer) upgrade(c *home) error {
	op := history.Op{Kind: history.Upgrade}
	switch {
	case !w.k.revised() || c.group != nil && !c.group.NeedsUpgrade():
		return nil
	case c.group != nil:
		return w.do(c, op)
	}
	// The obstacle is forgotten only once it is gone: the migration may take long.
	err := c.sql.Prepare([]history.Op{op}, func() { w.obstacle.Store(nil) })
	f := failureOf(err)
	if err != nil && (f == nil || !f.Refused) {
		return err
	}
	w.migrated.Store(f == nil)
	w.obstacle.Store(f)
	if f != nil {
		w.k.log.Write(slog.LevelWarn, "unmigrated", "the tables for stored conversations cannot be migrated yet; trying again", "err", f.Error())
	}
	return nil
}

// unmigrated tells whether the store is a database whose tables may predate the agreed level.
func (w *writer) unmigrated(c *home) bool { return c.sql != nil && !w.migrated.Load() }

// migrationPause follows a migration that the database has refused.
const migrationPause = time.Second

// finishUpgrade follows a raised feature level. It migrates tables outside of lead, for which all
// reads wait. After an error, the next call tries again.
func (w *writer) finishUpgrade(c *home) {
	if _, err := w.lead(c); err != nil || !w.unmigrated(c) || w.upgrade(c) != nil {
		return
	}
	if w.unmigrated(c) {
		clock.Sleep(w.k.ctx, migrationPause)
		return
	}
	_, _ = w.lead(c)
}

// refuseUnmigrated answers the ops for which a database lacks the tables and cannot get them. It
// returns the other ops, which must not fail with those.
func (w *writer) refuseUnmigrated(batch []written) []written {
	c := w.k.copy.Load()
	if c == nil || c.sql == nil {
		return batch
	}
	migrates := func(op *history.Op) bool {
		return op.Kind == history.Upgrade || op.Kind == history.Quota || op.Kind == history.Command || op.HasProps
	}
	var ops []history.Op
	for i := range batch {
		if migrates(&batch[i].op) {
			ops = append(ops, batch[i].op)
		}
	}
	if len(ops) == 0 {
		return batch
	}
	f := w.obstacle.Load()
	if f == nil {
		f = failureOf(c.sql.Prepare(ops, func() {}))
	}
	if f == nil || !f.Refused { // Append meets other errors again
		return batch
	}
	return slices.DeleteFunc(batch, func(r written) bool {
		if migrates(&r.op) {
			r.done(history.Answer{}, f)
		}
		return migrates(&r.op)
	})
}
