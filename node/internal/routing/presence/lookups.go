package presence

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/walltime"
	"imroute/raftfsm"
)

const watchTimeout = time.Second // for Config.Refresh, and again for Config.Ages

// lookups has what a new watch needs from other nodes.
type lookups struct {
	text  string // for the result
	began map[wire.Epoch]int64
	seen  map[wire.ClientID]int64
}

// lookUp makes the table current, and asks about at most wire.MaxWatches ids.
func (p *Presence) lookUp(ids []wire.ClientID) lookups {
	text := p.refresh()
	return lookups{text: text, began: p.began(ids), seen: p.storedLastSeen(ids)}
}

// refresh makes the table current. It returns a text for the holder if that fails.
func (p *Presence) refresh() string {
	ctx, cancel := context.WithTimeout(p.ctx, watchTimeout)
	defer cancel()
	if p.cfg.Quorum.Refresh(ctx) != nil {
		return "without a quorum: as far as this node knows"
	}
	return ""
}

// began returns the start times of sessions, by epoch. It asks only about sessions that no holder
// on this node has watched before.
func (p *Presence) began(ids []wire.ClientID) map[wire.Epoch]int64 {
	began := map[wire.Epoch]int64{}
	var unknown []raftfsm.Route
	for _, id := range ids {
		r, online := p.newest(id)
		if !online {
			continue
		}
		sh := p.shard(id)
		sh.mu.Lock()
		if s := sh.by[id]; s != nil && s.epoch == r.Epoch && s.since != 0 {
			began[r.Epoch] = s.since // an unwatch may remove s before the watch begins
		} else {
			unknown = append(unknown, r)
		}
		sh.mu.Unlock()
	}
	if len(unknown) == 0 {
		return began
	}
	ctx, cancel := context.WithTimeout(p.ctx, watchTimeout)
	defer cancel()
	for i, age := range p.cfg.Owner.Ages(ctx, unknown) {
		if age > 0 {
			began[unknown[i].Epoch] = walltime.Read(p.cfg.Now).Add(-age).UnixMilli()
		}
	}
	return began
}
