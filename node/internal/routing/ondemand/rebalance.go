package ondemand

import (
	"context"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/internal/routing/handover"
	"imroute/raftfsm"
)

// An id that has just been released may seem held for a moment.
const (
	trialTries = 50
	trialPause = 20 * time.Millisecond
)

// Rebalance has the instances of a kind release their ids beyond the average. That goes on if ctx ends first.
//
// One id moves before the others, and is started at once. If the emptiest instance cannot open it, that one does
// not count for the average.
func (s *Starter) Rebalance(ctx context.Context, prefix string) {
	done := make(chan struct{})
	began := s.tasks.Go(func() {
		defer close(done)
		ctx, cancel := context.WithTimeout(s.ctx, handover.MaxTimeout+2*OpenTimeout)
		defer cancel()
		s.rebalance(ctx, prefix)
	})
	if began {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

func (s *Starter) rebalance(ctx context.Context, prefix string) {
	all := s.cfg.Devices(wire.ClientID{ID: kindUser + prefix}, nil)
	average, fullest := s.survey(ctx, all)
	if fullest == nil {
		return
	}
	if id := s.ask(ctx, fullest.Route, Request{Trial: true}).Released; id != "" {
		s.startReleased(ctx, wire.ClientID{ID: id})
		all = s.withoutAvoided(all)
		if average, fullest = s.survey(ctx, all); fullest == nil {
			return
		}
	}
	s.askAll(ctx, all, Request{ShedTo: average})
}

// survey returns the average number of ids, rounded up, and the fullest instance if it has more.
func (s *Starter) survey(ctx context.Context, all []raftfsm.Device) (average int, fullest *raftfsm.Device) {
	ids, instances, most := 0, 0, 0
	for i, reply := range s.askAll(ctx, all, Request{}) {
		if reply.Code != wire.None {
			continue
		}
		ids += reply.Load
		instances++
		if reply.Load > most {
			most, fullest = reply.Load, &all[i]
		}
	}
	if ids == 0 {
		return 0, nil
	}
	if average = (ids + instances - 1) / instances; most <= average {
		return average, nil
	}
	return average, fullest
}

func (s *Starter) startReleased(ctx context.Context, id wire.ClientID) {
	for range trialTries {
		if _, why := s.Start(ctx, id, nil); why != errAgain || !clock.Sleep(ctx, trialPause) {
			return
		}
	}
}

func (s *Starter) askAll(ctx context.Context, all []raftfsm.Device, q Request) []Reply {
	replies := make([]Reply, len(all))
	var asks sync.WaitGroup
	for i, instance := range all {
		asks.Go(func() { replies[i] = s.ask(ctx, instance.Route, q) })
	}
	asks.Wait()
	return replies
}
