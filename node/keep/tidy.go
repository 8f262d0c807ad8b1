package keep

import (
	"context"
	"time"

	"imroute/node/internal/history"
)

// tidyEvery is the longest time between two searches for messages that the rules no longer keep.
const tidyEvery = 10 * time.Minute

// tidy deletes what the rules no longer keep.
func (w *writer) tidy(ctx context.Context, c *home) error {
	if _, err := w.lead(c); err != nil {
		return err
	}
	now := time.Now()
	for from, first := []byte(nil), true; first || len(from) > 0; first = false {
		ops, next, err := c.Outdated(ctx, now, from)
		if err != nil {
			return err
		}
		from = next
		// An Expire leaves no trace for devices, so it follows the ops that do.
		split := len(ops)
		if split > 0 && ops[split-1].Kind == history.Expire {
			split--
		}
		for _, some := range [][]history.Op{ops[:split], ops[split:]} {
			if len(some) == 0 {
				continue
			}
			if err := w.do(c, some...); err != nil {
				return err
			}
		}
	}
	return w.retireSenders(ctx, c, now)
}

// do appends the writer's own ops.
func (w *writer) do(c *home, ops ...history.Op) error {
	done := make(chan error, 1)
	c.Append(ops, func(_ []history.Answer, err error) { done <- err })
	return <-done
}
