package coordinator

import "imroute/node/internal/store"

// distance counts the changes between two positions. Their numbers may be much further apart.
func distance(c store.Reading, from, to store.At) uint64 {
	life := c.Life()
	return life.Count(to) - min(life.Count(from), life.Count(to))
}

// begin tells the store about the cluster that writes to it. The store decides whether its numbers
// must jump. The caller holds w.leads.
func (w *writer) begin(c store.Storage) error {
	lives := !c.Unmigrated()
	op := store.Renewal{
		Recoveries: w.k.cfg.Generation(), Begins: lives, Cluster: w.k.cfg.Table.ClusterID(), Seen: store.At(w.k.position.Load()),
	}.Op()
	if err := store.AppendAndWait(c, op); err != nil {
		return err
	}
	w.begun.Store(lives)
	return nil
}

// mustBegin tells whether the store was still unmigrated when this node last called begin.
func (w *writer) mustBegin() bool { return !w.begun.Load() }
