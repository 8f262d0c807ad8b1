package cluster

import (
	"context"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/transport/handover"
)

// Neither a running handler nor a stream can follow its id to another node, and a stream also ends with any process that it
// passes through. So a drain moves an id when such work has ended, and then waits for the node's other streams, both for
// as long as its time allows.

// Program is the Go program around this node; program.Program implements it.
type Program interface {
	// WaitsForWork reports whether an id should stay for its running handlers and open streams, in a drain that has so
	// much time left.
	WaitsForWork(id wire.ClientID, left time.Duration) bool
	// AwaitStreams returns when the streams that are open now have ended, also the relayed ones, or when ctx has.
	AwaitStreams(ctx context.Context)
}

// left returns the time that the drain still has for work.
func (p *pace) left() time.Duration { return time.Duration(p.limit.Load()) - clock.Now() }

func (m *Member) newPending() *handover.Pending[Client] {
	return &handover.Pending[Client]{
		Left:    m.pace.left,
		Waits:   m.waitsForWork,
		Release: func(s Client) { s.Goaway(wire.Draining, min(max(m.pace.left(), time.Second), DrainGrace)) },
	}
}

func (m *Member) waitsForWork(s Client, left time.Duration) bool {
	if guest, program := s.Program(); program && guest == nil {
		return m.Program.WaitsForWork(s.Client(), left)
	}
	return s.WaitsForWork(left)
}

// finishWork asks each of the ids to go when its work has ended. It returns false if the drain has been cancelled.
func (m *Member) finishWork(ctx context.Context, ids *handover.Pending[Client], wanted func() bool) bool {
	ctx, stop := while(ctx, wanted)
	defer stop()
	return ids.Finish(ctx)
}

// finishStreams waits for the streams that the program has served, opened or relayed.
func (m *Member) finishStreams(ctx context.Context, wanted func() bool) {
	ctx, stop := while(ctx, func() bool { return wanted() && m.pace.left() > 0 }) // an operator may change the time
	defer stop()
	m.Program.AwaitStreams(ctx)
}

// while returns a context that ends soon after a condition stops holding. The caller must call stop.
func while(ctx context.Context, holds func() bool) (_ context.Context, stop func()) {
	var watching sync.WaitGroup
	ctx, cancel := context.WithCancel(ctx)
	watching.Go(func() {
		defer cancel()
		for clock.Sleep(ctx, handover.WorkPoll) && holds() {
		}
	})
	return ctx, func() {
		cancel()
		watching.Wait()
	}
}
