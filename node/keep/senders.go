package keep

import (
	"context"
	"time"

	"imroute/node/history"
	"imroute/node/history/postgres"
)

// keptPerRound bounds the senders that one round looks at in vain. A store that keeps its messages
// forever may have millions, and none to retire.
const keptPerRound = 100_000

// senderSearch is what both stores can do.
type senderSearch interface {
	IdleSenders(ctx context.Context, now time.Time, from uint64) (history.IdleSenders, error)
}

var _, _ senderSearch = (*history.Group)(nil), (*postgres.Store)(nil)

// retireSenders deletes the rows of senders whose last message is gone. Each round continues where
// the one before stopped.
func (w *writer) retireSenders(ctx context.Context, c *home, now time.Time) error {
	search, ok := c.Store.(senderSearch)
	if !ok || !w.k.revised() || w.unmigrated(c) {
		return nil
	}
	for kept := 0; kept < keptPerRound; {
		page, err := search.IdleSenders(ctx, now, w.k.nextSender)
		if err == nil && len(page.Ops) > 0 {
			err = w.do(c, page.Ops...)
		}
		if err != nil {
			return err
		}
		w.k.nextSender, kept = page.Next, kept+page.Kept
		if page.Next == 0 {
			break
		}
	}
	return nil
}
