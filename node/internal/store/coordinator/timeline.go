package coordinator

import "imroute/node/internal/store"

// distance counts the changes between two positions. Their numbers may be much further apart.
func distance(c store.Reading, from, to store.At) uint64 {
	timeline := c.Timeline()
	return timeline.Count(to) - min(timeline.Count(from), timeline.Count(to))
}

// begin tells the store about the cluster that writes to it. The store decides whether its numbers
// must jump. The caller holds w.leads.
func (w *writer) begin(c store.Storage) error {
	timelines := !c.Unmigrated()
	op := store.Renewal{
		Recoveries: w.k.cfg.Generation(), Begins: timelines, Cluster: w.k.cfg.Table.ClusterID(), Seen: store.At(w.k.position.Load()),
	}.Op()
	if err := store.AppendAndWait(c, op); err != nil {
		return err
	}
	w.begun.Store(timelines)
	return nil
}

// mustBegin tells whether the store was still unmigrated when this node last called begin.
func (w *writer) mustBegin() bool { return !w.begun.Load() }
