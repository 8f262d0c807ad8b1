package handover

import (
	"context"
	"time"

	"imroute/node/internal/base/clock"
)

// StreamsPoll is the time between two looks at the streams of an id that a drain waits for.
const StreamsPoll = 100 * time.Millisecond

// Streaming has the ids of a drain that had open streams at their turn. One goroutine uses it.
//
// Some streams never end, and their ids would all move at the last moment. So their deadlines are spread, over at most
// a quarter of the time that is left after the last turn.
type Streaming[ID any] struct {
	Left    func() time.Duration         // of the drain
	Waits   func(ID, time.Duration) bool // whether an id that has so much time left should stay for its streams
	Release func(ID)

	ids    []ID
	polled time.Duration
}

// Turn releases an id, unless it has to stay for its streams. It also releases earlier ids whose streams have ended.
func (s *Streaming[ID]) Turn(id ID) (released bool) {
	if clock.Now()-s.polled >= StreamsPoll {
		s.poll(0)
	}
	if s.Waits(id, s.Left()) {
		s.ids = append(s.ids, id)
		return false
	}
	s.Release(id)
	return true
}

// Finish follows the last turn, and returns when all ids are released. It returns false if ctx ends first.
func (s *Streaming[ID]) Finish(ctx context.Context) bool {
	spread := s.Left() / 4
	for len(s.ids) > 0 {
		if !clock.Sleep(ctx, StreamsPoll) {
			return false
		}
		s.poll(Pause(spread, len(s.ids)))
	}
	return true
}

// poll gives each id a deadline that is pause before that of the next one.
func (s *Streaming[ID]) poll(pause time.Duration) {
	var staying []ID
	for i, id := range s.ids {
		if s.Waits(id, s.Left()-time.Duration(len(s.ids)-1-i)*pause) {
			staying = append(staying, id)
		} else {
			s.Release(id)
		}
	}
	s.ids, s.polled = staying, clock.Now()
}
