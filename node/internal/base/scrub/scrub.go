// Package scrub paces the checks with which a node reads its own files in the background.
package scrub

import (
	"context"
	"time"

	"imroute/node/internal/base/clock"
)

const (
	bytesPerSecond = 4 << 20
	minPiece       = 1 << 10 // smaller pieces cost as much
	minSleep       = 50 * time.Millisecond

	// A rest between two passes is restFactor times as long as the last one.
	restFactor = 10
	minRest    = 20 * time.Second
	maxRest    = 24 * time.Hour
	// Each pass also writes to the disk, so the shortest rest grows with the uptime, up to settledRest.
	uptimePerRest = 30
	settledRest   = time.Hour
)

// Run calls pass again and again until ctx ends. pass calls pace after each piece that it has read.
func Run(ctx context.Context, pass func(pace func(bytes int) error)) {
	started := clock.Now()
	for rest := minRest; clock.Sleep(ctx, rest); {
		began := clock.Now()
		pass(Pace(ctx))
		rest = restAfter(clock.Now()-began, began-started)
	}
}

func restAfter(pass, uptime time.Duration) time.Duration {
	shortest := min(max(uptime/uptimePerRest, minRest), settledRest)
	return min(max(restFactor*pass, shortest), maxRest)
}

// Pace returns a function that sleeps in proportion to the bytes that it is given, and fails once ctx
// has ended. Only one goroutine may call it.
func Pace(ctx context.Context) func(bytes int) error {
	var owed time.Duration
	return func(bytes int) error {
		owed += time.Duration(max(bytes, minPiece)) * (time.Second / bytesPerSecond)
		if owed >= minSleep {
			clock.Sleep(ctx, owed)
			owed = 0
		}
		return ctx.Err()
	}
}
