package ownership

import (
	"math"
	"slices"
	"time"

	"imroute/mesh/wire"
)

var errNewerLogin = wire.Errorf(wire.AlreadyOnline, "this login was delayed, and a newer one holds the id")

// lateMS returns wire.RevokeRequest.AgeMS for a taker, which may be nil.
func (o *Owner) lateMS(taker Holder) uint32 {
	if taker == nil || o.cfg.LateBy == nil {
		return 0
	}
	return uint32(min(o.cfg.LateBy(taker).Milliseconds(), math.MaxUint32))
}

// hasNewer reports whether another program's login at this node is newer than the late login by. taker is nil if
// that is at another node.
func (l *Incarnation) hasNewer(id wire.ClientID, taker Holder, by wire.SessionID, ageMS uint32) bool {
	if ageMS == 0 || l.o.cfg.Newer == nil {
		return false
	}
	before, after := l.neighbours(id, taker)
	return slices.ContainsFunc(append(before, after...), func(h Holder) bool {
		return h.ID().Instance != by.Instance && l.o.cfg.Newer(h, taker, time.Duration(ageMS)*time.Millisecond)
	})
}
