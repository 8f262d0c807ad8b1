package cluster

import (
	"context"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/transport/handover"
)

// A stream cannot follow its id to another node, and ends with any process that it passes through. So a drain moves the
// ids with open streams last, and then waits for the node's other streams, both for as long as its time allows.

// Streams are those of the Go program around this node, and those that it relays; program.Program implements it.
type Streams interface {
	// WaitsForStreams reports whether an id should stay for its open streams, in a drain that has so much time left.
	WaitsForStreams(id wire.ClientID, left time.Duration) bool
	// AwaitStreams returns when the streams that are open now have ended, or when ctx has.
	AwaitStreams(ctx context.Context)
}

// left returns the time that the drain still has for streams.
func (p *pace) left() time.Duration { return time.Duration(p.limit.Load()) - clock.Now() }

func (m *Member) newStreaming() *handover.Streaming[Client] {
	return &handover.Streaming[Client]{
		Left:    m.pace.left,
		Waits:   func(s Client, left time.Duration) bool { return m.Streams.WaitsForStreams(s.Client(), left) },
		Release: func(s Client) { s.Goaway(wire.Draining, min(max(m.pace.left(), time.Second), DrainGrace)) },
	}
}

// finishStreams asks each of the ids to go when its streams have ended, and then waits for the other streams. It returns
// false if the drain has been cancelled.
func (m *Member) finishStreams(ctx context.Context, ids *handover.Streaming[Client], wanted func() bool) bool {
	var watching sync.WaitGroup
	defer watching.Wait()
	draining, stop := context.WithCancel(ctx)
	defer stop()
	inTime, timeUp := context.WithCancel(draining)
	defer timeUp()
	watching.Go(func() { // an operator may change the time, or cancel the drain
		defer stop()
		for wanted() && clock.Sleep(draining, handover.StreamsPoll) {
			if m.pace.left() <= 0 {
				timeUp()
			}
		}
	})
	if ids.Finish(draining) {
		m.Streams.AwaitStreams(inTime)
	}
	return draining.Err() == nil
}
