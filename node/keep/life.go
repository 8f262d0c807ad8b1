package keep

import (
	"imroute/node/history"
	"imroute/node/history/postgres"
)

// storeWithLives is what both stores can do. history.Store is released, so it cannot get the method.
type storeWithLives interface{ Life() history.Life }

var _, _ storeWithLives = (*history.Group)(nil), (*postgres.Store)(nil)

// life returns the present life of the store.
func (c *home) life() history.Life {
	if store, ok := c.Store.(storeWithLives); ok {
		return store.Life()
	}
	return history.Life{}
}

// distance counts the changes between two positions. Their numbers may be much further apart.
func (c *home) distance(from, to history.At) uint64 {
	life := c.life()
	return life.Count(to) - min(life.Count(from), life.Count(to))
}

// begin tells the store about the cluster that writes to it. The store decides whether its numbers
// must jump. The caller holds w.leads.
func (w *writer) begin(c *home) error {
	op := history.Op{Kind: history.Renew, Seq: history.Seq(w.k.cfg.Generation())}
	lives := w.k.revised() && !w.unmigrated(c)
	if lives {
		op.Kind, op.Sender, op.ID = history.Begin, w.k.cfg.Table.ClusterID(), w.k.position.Load()
	}
	if err := w.do(c, op); err != nil {
		return err
	}
	w.begun.Store(lives)
	return nil
}

// mustBegin tells whether the cluster was upgraded since this node last called begin.
func (w *writer) mustBegin() bool { return !w.begun.Load() && w.k.revised() }
