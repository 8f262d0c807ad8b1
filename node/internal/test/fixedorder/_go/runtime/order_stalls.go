package runtime

import "unsafe"

const (
	// The first visit of a place in the code stalls with this chance, and the nth with an nth of it. So rare paths, which
	// tests have tried least, stall most, and a busy path does not slow the whole cluster down.
	orderStallPercent = 25

	// A stall lasts up to orderLongestStall, halved 0 to orderHalvings-1 times: each order of magnitude is as likely.
	orderLongestStall = 8_000_000 // nanoseconds
	orderHalvings     = 13
)

//go:linkname sync_orderPoint internal/sync.orderPoint
func sync_orderPoint() { orderPoint() }

// orderPoint may put its caller to sleep in virtual time, as a busy machine would. Locks and channels call it.
func orderPoint() {
	gp := getg()
	o := orderOf(gp)
	if o != nil && orderEnv.log {
		orderLog("point")
	}
	if o == nil || !orderEnv.stalls || o.turn.ptr() != gp || gp.m.locks != 0 || gp == gp.bubble.root || gp.bubble.done {
		return
	}
	var callers [5]uintptr
	fpTracebackPCs(unsafe.Pointer(getfp()), callers[:])
	place := uint64(1)
	for _, pc := range callers {
		place = orderMix(place ^ uint64(pc))
	}
	visits := o.visits.at(place)
	*visits++
	if o.random.below(100**visits) >= orderStallPercent {
		return
	}
	longest := uint64(orderLongestStall) >> o.random.below(orderHalvings)
	o.stalled++
	timeSleep(int64(1 + o.random.below(longest)))
	o.stalled--
}

// hasStalled keeps time going at the end of a bubble, because a stalled goroutine would else count as a leak.
func (o *order) hasStalled() bool { return o != nil && o.stalled > 0 }

// countLockedOut counts the goroutines that wait for a lock.
func (o *order) countLockedOut(change int) {
	if o != nil {
		o.lockedOut += change
	}
}

// checkLocks precedes each step of time. Only a stall may let time pass while a goroutine waits for a lock: in Go's own
// order, time would stand still for good, and the test would hang.
func (o *order) checkLocks() {
	if o != nil && o.lockedOut > 0 && o.stalled == 0 {
		throw("a goroutine waits for a lock whose holder is blocked, so virtual time would stand still")
	}
}
