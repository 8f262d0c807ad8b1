package ondemand

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/transport/handover"
	"imroute/raftfsm"
)

// An id that has just been released may seem held for a moment.
const (
	trialTries = 50
	trialPause = 20 * time.Millisecond
)

// Rebalance has the instances of a kind release their ids beyond the average. That goes on if ctx ends first.
//
// One id moves before the others, and is started at once. If the emptiest instance cannot open it, no others
// follow.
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
	all := s.onDemandInstances(raftfsm.IDKind{Prefix: prefix})
	average, emptiest, fullest := s.survey(ctx, all)
	if fullest == nil {
		return
	}
	if id := s.ask(ctx, fullest.Route, Request{Trial: true}).Released; id != "" && s.failsAt(ctx, emptiest.Route, id) {
		s.startReleased(ctx, wire.ClientID{ID: id})
		return
	}
	s.askAll(ctx, all, Request{ShedTo: average})
}

// survey returns the average number of ids, rounded up, the newest of the emptiest instances, and the fullest one
// if it has more than the average.
func (s *Starter) survey(ctx context.Context, all []raftfsm.Device) (average int, emptiest, fullest *raftfsm.Device) {
	ids, instances, least, most := 0, 0, 0, 0
	for i, reply := range s.askAll(ctx, all, Request{}) {
		if reply.Code != wire.None {
			continue
		}
		ids += reply.Load
		instances++
		if emptiest == nil || reply.Load < least || reply.Load == least && all[i].Epoch > emptiest.Epoch {
			least, emptiest = reply.Load, &all[i]
		}
		if reply.Load > most {
			most, fullest = reply.Load, &all[i]
		}
	}
	if ids == 0 {
		return 0, nil, nil
	}
	if average = (ids + instances - 1) / instances; most <= average {
		return average, nil, nil
	}
	return average, emptiest, fullest
}

// failsAt has an instance open an id that has just been released, and reports whether its Open has failed.
func (s *Starter) failsAt(ctx context.Context, at raftfsm.Route, id string) bool {
	for range trialTries {
		reply := s.ask(ctx, at, Request{Start: id, Others: true})
		if reply.Code == wire.Unavailable {
			s.keepFailures(id, failures{at: []wire.Epoch{at.Epoch}, why: &wire.Error{Code: reply.Code, Text: reply.Text}})
			return true
		}
		if reply.Code == wire.OK || !clock.Sleep(ctx, trialPause) {
			break
		}
	}
	return false
}

func (s *Starter) startReleased(ctx context.Context, id wire.ClientID) {
	for range trialTries {
		if _, why := s.Start(ctx, id, "", nil); why != errAgain || !clock.Sleep(ctx, trialPause) {
			return
		}
	}
}

func (s *Starter) askAll(ctx context.Context, all []raftfsm.Device, q Request) []Reply {
	replies := make([]Reply, len(all))
	allnodes.Each(all, func(i int, instance raftfsm.Device) { replies[i] = s.ask(ctx, instance.Route, q) })
	return replies
}
