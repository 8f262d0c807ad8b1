package coordinator

import (
	"context"
	"errors"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/node/internal/store"
)

// FollowSkip is a system.Follower. What the store has records of goes by the cluster's time, so only the timers that wait for
// such records must be told.
func (k *Coordinator) FollowSkip(ctx context.Context, d time.Duration) (err error) {
	k.group.Run(func() {
		k.eachWorker((*Worker).missedChangesLocked)
		if c := k.elected(); c != nil {
			err = k.followSkipAsWriter(ctx, c, d)
		}
		if k.elected() == nil || k.ctx.Err() != nil { // the next writer begins with the present time
			err = nil
		}
	})
	return err
}

// followSkipAsWriter deletes what has expired before it returns, so that the test finds old keys free.
func (k *Coordinator) followSkipAsWriter(ctx context.Context, c store.Storage, d time.Duration) error {
	k.cfg.Clock.Settle(ctx) // nothing is due before
	k.wakers.skip(d)
	work.Wake(k.writer.schedules.soon)
	if err := k.expire(c, new(store.Expiries)); err != nil {
		return err
	}
	k.writer.tidyAt.Store(int64(clock.Now() + tidyEvery))
	err := k.writer.tidy(ctx, c)
	if errors.Is(err, store.ErrNotWriter) { // a pass with the earlier time may be running
		k.writer.tidyAt.Store(0)
		return nil
	}
	return err
}

func (ws *wakers) skip(d time.Duration) {
	work.Wake(ws.skipped)
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, w := range ws.byKind {
		w.skipped.Add(int64(d))
		work.Wake(w.skips)
	}
}

// shortenPauses takes the time that a test has skipped off all pauses.
func (w *kindWaker) shortenPauses() {
	d := time.Duration(w.skipped.Swap(0))
	for _, s := range w.ids {
		s.until -= d
		s.changed = s.changed || s.queued // its start may return a pause from before
	}
	w.reviewAt = 0
}
