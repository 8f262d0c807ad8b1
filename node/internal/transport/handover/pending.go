package handover

import (
	"context"
	"time"

	"imroute/node/internal/base/clock"
)

// WorkPoll is the time between two looks at an id that stays for its work.
const WorkPoll = 100 * time.Millisecond

// Pending has the ids of a drain that had running handlers or open streams at their turn. One goroutine uses it.
//
// Some work never ends, and its ids would all move at the last moment. So their deadlines are spread, over at most
// a quarter of the time that is left after the last turn.
type Pending[ID any] struct {
	Left    func() time.Duration         // of the drain
	Waits   func(ID, time.Duration) bool // whether an id that has so much time left should stay for its work
	Release func(ID)

	ids    []ID
	polled time.Duration
}

// Turn releases an id, unless it has to stay for its work. It also releases earlier ids whose work has ended.
func (p *Pending[ID]) Turn(id ID) {
	if clock.Now()-p.polled >= WorkPoll {
		p.poll(0)
	}
	if p.Waits(id, p.Left()) {
		p.ids = append(p.ids, id)
	} else {
		p.Release(id)
	}
}

// Finish follows the last turn, and returns when all ids are released. It returns false if ctx ends first.
func (p *Pending[ID]) Finish(ctx context.Context) bool {
	spread := p.Left() / 4
	for len(p.ids) > 0 {
		if !clock.Sleep(ctx, WorkPoll) {
			return false
		}
		p.poll(Pause(spread, len(p.ids)))
	}
	return true
}

// poll gives each id a deadline that is pause before that of the next one.
func (p *Pending[ID]) poll(pause time.Duration) {
	var staying []ID
	for i, id := range p.ids {
		if p.Waits(id, p.Left()-time.Duration(len(p.ids)-1-i)*pause) {
			staying = append(staying, id)
		} else {
			p.Release(id)
		}
	}
	p.ids, p.polled = staying, clock.Now()
}
