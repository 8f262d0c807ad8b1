package keep

import (
	"context"
	"time"

	"imroute/node/internal/history"
)

// keptPerRound bounds the senders that one round looks at in vain. A store that keeps its messages
// forever may have millions, and none to retire.
const keptPerRound = 100_000

// retireSenders deletes the rows of senders whose last message is gone. Each round continues where
// the one before stopped.
func (w *writer) retireSenders(ctx context.Context, c history.Storage, now time.Time) error {
	if !w.k.revised() || c.Unmigrated() {
		return nil
	}
	for kept := 0; kept < keptPerRound; {
		page, err := c.IdleSenders(ctx, now, w.k.nextSender)
		if err == nil && len(page.Ops) > 0 {
			err = history.AppendAndWait(c, page.Ops...)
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
