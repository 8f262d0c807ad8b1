package ownership

import (
	"math"
	"slices"
	"time"

	"imroute/mesh/wire"
)

var errNewerLogin = wire.Errorf(wire.AlreadyOnline, "this login was delayed, and a newer one holds the id")

// ageRounding is by how much a holder's rounding to milliseconds can overstate an age. A login that begins after
// another one has been welcomed must never count as the older one.
const ageRounding = 3 * time.Millisecond

// lateMS returns wire.RevokeRequest.AgeMS for a taker, which may be nil.
func lateMS(taker Holder) uint32 {
	if taker == nil {
		return 0
	}
	age, late := taker.LoginAge()
	if !late {
		return 0
	}
	return uint32(min(max(age-ageRounding, 0).Milliseconds(), math.MaxUint32))
}

// isOutdated reports whether h is a late login, and a newer one has come to this node. That can happen during any wait of h.
func (l *Incarnation) isOutdated(h Holder) bool { return l.hasNewer(h.Client(), h, h.ID(), lateMS(h)) }

// hasNewer reports whether another program's login at this node is newer than the late login by. taker is nil if
// that is at another node.
func (l *Incarnation) hasNewer(id wire.ClientID, taker Holder, by wire.SessionID, ageMS uint32) bool {
	if ageMS == 0 {
		return false
	}
	before, after := l.neighbours(id, taker)
	return slices.ContainsFunc(append(before, after...), func(h Holder) bool {
		return h.ID().Instance != by.Instance && isNewer(h, taker, time.Duration(ageMS)*time.Millisecond)
	})
}

// isNewer reports whether h is open and its login is younger than age. The slots of one connection are not compared,
// because their holder sends the logins in the order in which they are to count. A Go program's slots have no such
// order, and no holder.
func isNewer(h, taker Holder, age time.Duration) bool {
	if h.CloseCode() != wire.None || taker != nil && haveOneHolder(taker, h) {
		return false
	}
	own, _ := h.LoginAge()
	return own < age
}

func haveOneHolder(a, b Holder) bool {
	ofA, _ := a.SlotHolder()
	ofB, _ := b.SlotHolder()
	return ofA == ofB && ofA != wire.ClientID{}
}
