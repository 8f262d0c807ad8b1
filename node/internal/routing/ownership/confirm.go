package ownership

import (
	"context"

	"imroute/node/internal/base/clock"
)

// ConfirmTable returns nil if this node's table may decide whether a credential is valid. A table that
// comes from a snapshot, or whose node is cut off or lags, can still list one that was revoked.
//
// The table is confirmed until the end of a lease, once it has all that the leader had applied when it
// granted that lease. The call then costs nothing. Otherwise it waits for a linearizable read.
func (o *Owner) ConfirmTable(ctx context.Context) error {
	if o.confirmed.Holds(clock.Now()) {
		return nil
	}
	return o.cfg.Quorum.Refresh(ctx)
}

// noteConfirmed waits until the table has caught up with a renewal, for as long as its lease lasts.
func (l *Incarnation) noteConfirmed(r renewal) {
	ctx, cancel := context.WithTimeout(l.ctx, r.until-clock.Now())
	defer cancel()
	if l.o.cfg.Table.WaitApplied(ctx, r.reply.Applied) == nil {
		l.o.confirmed.Extend(r.until)
	}
}
