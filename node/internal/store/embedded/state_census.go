package embedded

import (
	"bytes"
	"context"

	"github.com/cockroachdb/pebble/v2"

	"imroute/node/internal/store"
)

// TakeCensus implements store.Storage.
func (g *Group) TakeCensus(ctx context.Context) (c store.Census, err error) {
	if err := g.machine.enter(); err != nil {
		return c, err
	}
	defer g.machine.leave(&err)
	err = g.machine.state.readAttributes(func(r attributeReader) error {
		totals, err := r.scan(hash{}, store.TotalsKey(), store.Only(store.TotalsKey()).To, 1)
		if err != nil || len(totals) == 0 {
			return err
		}
		c.Totals = totals[0].Value
		c.States, err = countStates(ctx, r.Iterator, g.machine.replaced)
		return err
	})
	return c, err
}

// countStates seeks from one id to the next, and so passes over jobs and conversations. It gives up when stop is closed.
func countStates(ctx context.Context, it *pebble.Iterator, stop <-chan struct{}) (states int64, _ error) {
	it.SetBounds([]byte{rowAttribute}, []byte{rowAttribute + 1})
	for ok := it.First(); ok; {
		select {
		case <-stop:
			return 0, errReplaced
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		default:
		}
		namespace, k := hash(it.Key()[1:]), it.Key()[1+len(hash{}):]
		switch next := store.NextStateKey(k); {
		case next == nil:
			ok = it.SeekGE(store.Under(attributeKey(namespace, nil)).To)
		case !bytes.Equal(next, k):
			ok = it.SeekGE(attributeKey(namespace, next))
		default:
			v, err := it.ValueAndErr()
			if err != nil {
				return 0, err
			}
			state, err := decodeAttribute(it.Key(), v[:min(len(v), attributeNumbers)])
			if err != nil {
				return 0, err
			}
			if state.Size > store.EmptyStateSize {
				states++
			}
			ok = it.Next()
		}
	}
	return states, it.Error()
}
