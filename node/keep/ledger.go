package keep

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/history"
	"imroute/node/internal/mqtt/ledger"
)

// This file opens the store to the ledger of sessions. Its commands are ops like any other, see Do.

// Stores reports whether the cluster has a store, as far as this node's table knows.
func (k *Keeper) Stores() bool { return k.stores() || k.cfg.Table.Settings().Database }

// Writer returns the node to which this one has a line, or 0.
func (k *Keeper) Writer() wire.NodeID { return k.line.writer() }

// ReadLedger calls read with the ledger, if this node writes. With proven, the ledger reflects every
// op that any node answered before the call. read must not keep the rows, or wait for anything else.
func (k *Keeper) ReadLedger(ctx context.Context, proven bool, read func(*ledger.Ledger, ledger.Rows) error) error {
	var err error = errNoWriter
	k.group.Run(func() {
		var c *home
		c, err = k.prover.writing(ctx, proven)
		switch {
		case err != nil:
		case c.sql != nil:
			err = c.sql.ReadLedger(ctx, read)
		default:
			err = c.group.ReadLedger(ctx, read)
		}
	})
	return err
}

// hasSessions reports whether the ledger of a copy has anything.
func hasSessions(g *history.Group) bool {
	var st ledger.Stats
	err := g.ReadLedger(context.Background(), func(l *ledger.Ledger, _ ledger.Rows) (err error) {
		st, err = l.Stats()
		return err
	})
	return err == nil && st.Sessions+int(st.Retained) > 0
}
