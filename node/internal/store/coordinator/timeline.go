package coordinator

import "imroute/node/internal/store"

// begin tells the store about the cluster that writes to it. The store decides whether its numbers
// must jump. The caller holds w.leads.
func (w *writer) begin(c store.Storage) error {
	timelines := !c.Unmigrated()
	op := store.Renewal{
		Recoveries: w.k.cfg.Recoveries(), Begins: timelines, Cluster: w.k.cfg.Table.ClusterID(), Seen: store.At(w.k.position.Load()),
	}.Op()
	if err := store.AppendAndWait(c, op); err != nil {
		return err
	}
	w.begun.Store(timelines)
	return nil
}

// mustBegin reports whether the store was still unmigrated when this node last called begin.
func (w *writer) mustBegin() bool { return !w.begun.Load() }
