package raftfsm

import (
	"time"

	"imroute/mesh/wire"
)

// RestoredGeneration is how many generations a restore skips: more than the lost cluster can have
// started after its backup.
const RestoredGeneration = 100

// epochsPerMS is more registrations than a cluster makes on average. The counter of an epoch then
// lasts until the year 2109.
const epochsPerMS = 64

// Recovery returns the command that begins a generation. Clusters that descend from the same backup
// reach the same generations. So their epochs count from the clock, and none comes twice.
func (f *FSM) Recovery(generation uint16, now time.Time) *Command {
	c := &Command{Kind: KindRecover, Generation: generation}
	if generation >= RestoredGeneration && f.FeatureLevel() >= RevisionFeatureLevel {
		c.Seq = counterAt(now)
	}
	return c
}

func counterAt(now time.Time) uint64 { return uint64(max(now.UnixMilli(), 0)) * epochsPerMS }

// BeginAbove makes a KindInit begin its epochs above a known one of an earlier cluster. They count from the
// clock at least, so they also exceed the later ones of that generation.
func (c *Command) BeginAbove(known wire.Epoch, now time.Time) {
	const nearlyUsedUp = 3 << (wire.EpochCounterBits - 2)
	c.Generation, c.Seq = known.Generation(), max(known.Counter(), counterAt(now))
	if c.Seq > nearlyUsedUp {
		c.Generation, c.Seq = c.Generation+1, 0
	}
}
