package store

import (
	"context"
	"errors"
	"slices"
)

// StepOps is how many ops of a large job are on their way at a time, so that other ops come in between.
const StepOps = 250

// AppendInSteps is AppendAndWait for deletions, which need not take effect together.
func AppendInSteps(ctx context.Context, w Writing, ops []Op) error {
	for left := range slices.Chunk(ops, StepOps) {
		for len(left) > 0 {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			var ready []Op
			if ready, left = splitReady(left, w.Screen(left)); len(ready) == 0 {
				continue
			}
			if err := AppendAndWait(w, ready...); err != nil {
				return err
			}
		}
	}
	return nil
}

func splitReady(ops []Op, verdicts []error) (ready, later []Op) {
	for i := range ops {
		if verdicts != nil && errors.Is(verdicts[i], ErrLater) {
			later = append(later, ops[i])
		} else {
			ready = append(ready, ops[i])
		}
	}
	return ready, later
}

// IndexUntil appends ops of kind Index until the indexes are built. The store records how far they have come,
// so the next writer continues there.
func IndexUntil(ctx context.Context, w Writing, built func() (bool, error)) error {
	for ctx.Err() == nil {
		if done, err := built(); done || err != nil {
			return err
		}
		if err := AppendAndWait(w, Op{Kind: Index}); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// IsSmall reports whether a store builds its indexes in a moment.
func IsSmall(r Reading) bool { return r.Timeline().Count(r.Last()) < IndexStep }

// DropAttributesBefore deletes the attributes of the messages before one, which a store deletes in a Trim.
func DropAttributesBefore[K comparable](d *Txn[K], tenant string, conv K, seq Seq) {
	d.conv, d.tenant = conv, tenant
	d.dropRevisions(0, seq-1)
}
