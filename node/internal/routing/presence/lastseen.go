package presence

import (
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/walltime"
)

// When a user was last seen comes from the store as a watch begins. From then on, this node sees the
// user leave by itself.

// storeLag is how long the store may lack a time that this node has seen.
const storeLag = 5 * time.Second

// storedLastSeen asks the store about those ids that are offline.
func (p *Presence) storedLastSeen(ids []wire.ClientID) map[wire.ClientID]int64 {
	if p.cfg.LastSeen == nil {
		return nil
	}
	return p.cfg.LastSeen.LastSeen(p.ctx, slices.DeleteFunc(slices.Clone(ids), func(id wire.ClientID) bool {
		_, online := p.newest(id)
		return online
	}))
}

// sawLeaveLocked notes that the last session of an id has just ended.
func (p *Presence) sawLeaveLocked(s *sighting) {
	if p.cfg.LastSeen != nil && s.id.User() == s.id.ID {
		s.lastSeen = walltime.Read(p.cfg.Now).UnixMilli()
	}
}

// takeLastSeenLocked takes the store's time. That prevails, because the user may have been deleted.
func (s *sighting) takeLastSeenLocked(stored map[wire.ClientID]int64, now time.Time) {
	if ms, known := stored[s.id]; known && now.Sub(time.UnixMilli(s.lastSeen)).Abs() > storeLag {
		s.lastSeen = ms
	}
}
