package topic

import "imroute/mesh/wire"

// Groups returns the groups that have members here, in no order.
func (r *Registry[M]) Groups() (groups []wire.Topic) {
	for i := range r.shards {
		sh := &r.shards[i]
		sh.mu.Lock()
		for t, e := range sh.topics {
			if t.Kind == wire.TopicGroup && len(e.members) > 0 {
				groups = append(groups, t)
			}
		}
		sh.mu.Unlock()
	}
	return groups
}
