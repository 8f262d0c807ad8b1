package keep

import (
	"context"
	"time"

	"imroute/node/history"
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
		if from = next; len(ops) > 0 {
			if err := w.do(c, ops...); err != nil {
				return err
			}
		}
	}
	return nil
}

// do appends the writer's own ops.
func (w *writer) do(c *home, ops ...history.Op) error {
	done := make(chan error, 1)
	c.Append(ops, func(_ []history.Answer, err error) { done <- err })
	return <-done
}
