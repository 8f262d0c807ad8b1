package handover

import (
	"context"
	"time"

	"imroute/node/internal/base/clock"
)

// StreamsPoll is the time between two looks at the streams of an id that a drain waits for.
const StreamsPoll = 100 * time.Millisecond

// AfterStreams is the last part of a drain, for the ids that had open streams at their turn. It releases each of them
// when waits, which gets the time that is left for that id, returns false. It returns false itself if ctx ends first.
//
// Some streams never end, and their ids would all move at the last moment. So their deadlines are spread, over at most
// a quarter of the time that is left at the start.
func AfterStreams[ID any](ctx context.Context, ids []ID, left func() time.Duration, waits func(ID, time.Duration) bool, release func(ID)) bool {
	spread := left() / 4
	for len(ids) > 0 {
		if !clock.Sleep(ctx, StreamsPoll) {
			return false
		}
		var staying []ID
		pause := Pause(spread, len(ids))
		for i, id := range ids {
			if waits(id, left()-time.Duration(len(ids)-1-i)*pause) {
				staying = append(staying, id)
			} else {
				release(id)
			}
		}
		ids = staying
	}
	return true
}
