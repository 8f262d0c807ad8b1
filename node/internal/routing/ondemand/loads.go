package ondemand

import (
	"context"
	"math/rand/v2"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

const (
	loadValid = time.Second            // how long a reported load is used
	probeWait = 500 * time.Millisecond // for an instance to report it
	maxProbes = 16                     // for one start
	hangTime  = 2 * time.Second        // in which an instance should open one of the ids that it has got
)

// load is what this node knows of an instance. Guarded by Starter.mu.
type load struct {
	ids      int  // as reported, plus the starts since
	requests int  // without a reply
	takes    bool // its last reply was no refusal
	until    time.Duration
	probe    chan struct{} // closed when the running probe has ended; nil: none runs

	avoidUntil time.Duration // see Starter.avoid
	starts     int           // without a reply
	progress   time.Duration // when the first of these began, or the instance has last opened an id
}

// avoided also counts an instance whose Open hangs. A single start does not show that: its id may be at fault.
func (l *load) avoided(now time.Duration) bool {
	return now < l.avoidUntil || l.starts > 1 && now-l.progress > hangTime
}

// better prefers the emptier instance. The last try of an id prefers the fuller one, which has shown that it can
// open ids: several broken instances would otherwise take all tries.
func (l *load) better(than *load, now time.Duration, lastTry bool) bool {
	if l.avoided(now) != than.avoided(now) {
		return than.avoided(now)
	}
	if l.takes != than.takes {
		return l.takes
	}
	if lastTry {
		return l.ids > than.ids
	}
	return l.ids < than.ids
}

func (s *Starter) loadLocked(instance wire.Epoch) *load {
	l, known := s.loads.Get(instance)
	if !known {
		l = new(load)
		s.loads.Put(instance, l)
	}
	return l
}

// refresh asks instances for their loads where those are old. It shuffles all, so that nodes break ties differently.
func (s *Starter) refresh(ctx context.Context, all []raftfsm.Device) {
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	var probes []chan struct{}
	s.mu.Lock()
	now := clock.Now()
	for _, instance := range all {
		l := s.loadLocked(instance.Epoch)
		if now < l.until || len(probes) == maxProbes {
			continue
		}
		if l.probe == nil {
			l.probe = make(chan struct{})
			l.requests++
			go s.probe(ctx, instance.Route, l)
		}
		probes = append(probes, l.probe)
	}
	s.mu.Unlock()
	for _, done := range probes {
		<-done
	}
}

func (s *Starter) probe(ctx context.Context, at raftfsm.Route, l *load) {
	ctx, cancel := context.WithTimeout(ctx, probeWait)
	defer cancel()
	s.settle(l, s.ask(ctx, at, Request{}))
	s.mu.Lock()
	defer s.mu.Unlock()
	close(l.probe)
	l.probe = nil
}

// reserve counts a start at the best instance, and returns its index. settleStart must follow.
func (s *Starter) reserve(all []raftfsm.Device, lastTry bool) (index int, best *load) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := clock.Now()
	for i, instance := range all {
		if l := s.loadLocked(instance.Epoch); best == nil || l.better(best, now, lastTry) {
			index, best = i, l
		}
	}
	best.ids++
	best.requests++
	if best.starts++; best.starts == 1 {
		best.progress = now
	}
	return index, best
}

func (s *Starter) settleStart(l *load, reply Reply) {
	s.settle(l, reply)
	s.mu.Lock()
	defer s.mu.Unlock()
	if l.starts--; reply.Code == wire.OK {
		l.progress = clock.Now()
	}
}

func (s *Starter) settle(l *load, reply Reply) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l.requests--
	l.until = clock.Now() + loadValid
	l.takes = reply.Code != wire.NotReady && reply.Code != wire.Overloaded && reply.Code != wire.Forbidden
	if l.requests == 0 || reply.Load > l.ids { // otherwise the reply may lack starts that are on their way
		l.ids = reply.Load
	}
}
