package ownership

import (
	"math"
	"slices"
	"time"

	"imroute/mesh/wire"
)

var errNewerLogin = wire.Errorf(wire.AlreadyOnline, "this login was delayed, and a newer one holds the id")

// lateMS returns wire.RevokeRequest.AgeMS for a taker, which may be nil.
func lateMS(taker Holder) uint32 {
	if taker == nil {
		return 0
	}
	age, late := taker.LoginAge()
	if !late {
		return 0
	}
	return uint32(min(age.Milliseconds(), math.MaxUint32))
}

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
// because their holder sends the logins in the order in which they are to count.
func isNewer(h, taker Holder, age time.Duration) bool {
	if h.CloseCode() != wire.None || taker != nil && slotHolderOf(taker) == slotHolderOf(h) {
		return false
	}
	own, _ := h.LoginAge()
	return own < age
}

func slotHolderOf(h Holder) wire.ClientID {
	id, _ := h.SlotHolder()
	return id
}
