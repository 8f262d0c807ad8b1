package persist

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store/mqttstate"
	"imroute/node/internal/store/writerconn"
)

// Each filter is a command of its own. A session sends a window of them at once, so that they share the
// writer's batches.

const (
	// maxWindow limits the commands of a window.
	maxWindow = 1024
	// maxAhead is the capacity that all windows of a node share, in commands with short filters. The first command
	// of a window needs none, so a crowd makes windows smaller and nobody waits for space.
	maxAhead = writerconn.MaxOps / 4

	// busyPause follows a window for which the writer had no time.
	busyPause = 20 * time.Millisecond
	// maxPacing is the longest that a client waits for its earlier searches.
	maxPacing = 15 * time.Second
)

// Subscribing is a subscription on its way to the store.
type Subscribing struct {
	mqttmsg.Subscription
	// Retained gives the queue the retained messages that match, except those that would come with QoS 0.
	Retained bool

	// The results. If the retained messages are too many, the queue gets none up to the position Unqueued.
	Unqueued uint64
	Why      *wire.Error
}

// Subscribe is SubscribeAll for one subscription.
func (s *Session) Subscribe(ctx context.Context, sub mqttmsg.Subscription, retained bool) (unqueued uint64, err error) {
	one := &Subscribing{Subscription: sub, Retained: retained}
	s.SubscribeAll(ctx, []*Subscribing{one})
	if one.Why != nil {
		return 0, one.Why
	}
	return one.Unqueued, nil
}

// SubscribeAll adds or replaces different subscriptions, and sets their results. It gives up when the store
// makes no progress. A client whose subscriptions have been costly waits before each window.
func (s *Session) SubscribeAll(ctx context.Context, left []*Subscribing) {
	var failure *wire.Error
	size, deadline := maxWindow, clock.Now()+opTimeout
	for try := 0; len(left) > 0 && failure == nil; try++ {
		var busy []*Subscribing
		var sent int
		sent, busy, failure = s.subscribeWindow(ctx, left[:min(len(left), size)])
		left = left[sent:]
		settled := sent - len(busy)
		if settled > 0 {
			try, deadline = 0, clock.Now()+opTimeout
		}
		if len(busy) == 0 {
			size = min(2*size, maxWindow)
			continue
		}
		size, left = max(settled, 1), append(busy, left...)
		if clock.Now() > deadline || !s.st.pausing.Sleep(ctx, backoff.Every(busyPause), try) {
			failure = &wire.Error{Code: wire.Busy, Text: reasons[wire.Overloaded]}
		}
	}
	for _, sub := range left {
		sub.Why = failure
	}
}

// subscribeWindow sends the first subscriptions. Those in busy need another attempt.
func (s *Session) subscribeWindow(ctx context.Context, subs []*Subscribing) (sent int, busy []*Subscribing, failure *wire.Error) {
	if wait := s.st.scans.wait(s.client); wait > 0 && (!clock.Sleep(ctx, min(wait, maxPacing)) || wait > maxPacing) {
		return 0, nil, wire.Errorf(wire.Timeout, "this client's subscriptions have searched too many stored messages")
	}
	w := s.st.newWindow(len(subs))
	for _, sub := range subs {
		answered := w.add(&sub.Subscription)
		if answered == nil {
			break
		}
		c := &mqttstate.Subscribe{Subscription: mqttstate.Subscription(sub.Subscription), Retained: sub.Retained}
		s.st.add(&job{client: s.client, command: &mqttstate.Command{Epoch: s.epoch, Subscribe: c}, done: func(a mqttstate.Answer, why *wire.Error) {
			s.st.scans.charge(s.client, a.Scanned()) // also if the client has not stayed for the answer
			answered(a, why)
		}})
	}
	results, failure := w.await(ctx)
	for i, r := range results {
		subs[i].Unqueued, subs[i].Why = r.answer.At, r.why
		switch {
		case r.why == nil:
		case r.why.Code == wire.Overloaded:
			busy = append(busy, subs[i])
		case r.answer.Code == wire.None:
			failure = r.why
		}
	}
	return len(results), busy, failure
}

// Unsubscribe is UnsubscribeAll for one subscription.
func (s *Session) Unsubscribe(ctx context.Context, share, filter string) error {
	if why := s.UnsubscribeAll(ctx, []mqttmsg.Subscription{{Share: share, Filter: filter}}); why != nil {
		return why
	}
	return nil
}

// UnsubscribeAll removes subscriptions, if the session has them. What is queued stays.
func (s *Session) UnsubscribeAll(ctx context.Context, left []mqttmsg.Subscription) *wire.Error {
	for len(left) > 0 {
		size := min(len(left), maxWindow)
		w := s.st.newWindow(size)
		for _, sub := range left[:size] {
			answered := w.add(&sub)
			if answered == nil {
				break
			}
			name := &mqttstate.Subscription{Share: sub.Share, Filter: sub.Filter}
			s.st.send(opOf(s.client, mqttstate.Command{Epoch: s.epoch, Unsubscribe: name}), answered)
		}
		results, why := w.await(ctx)
		if why != nil {
			return why
		}
		for _, r := range results {
			if r.why != nil {
				return r.why
			}
		}
		left = left[len(results):]
	}
	return nil
}

// window collects the results of commands that are on their way together. It is for one goroutine.
type window struct {
	st      *Store
	sent    int
	results chan windowResult
}

type windowResult struct {
	place  int
	answer mqttstate.Answer
	why    *wire.Error
}

func (st *Store) newWindow(size int) *window {
	return &window{st: st, results: make(chan windowResult, size)}
}

// add returns the function that must get the result of one more command, or nil if the node has no space for it.
func (w *window) add(sub *mqttmsg.Subscription) done {
	var cost int64
	if w.sent > 0 {
		cost = int64(1 + (len(sub.Share)+len(sub.Filter))>>10)
	}
	if w.st.ahead.Add(cost) > maxAhead && cost > 0 {
		w.st.ahead.Add(-cost)
		return nil
	}
	place := w.sent
	w.sent++
	return func(a mqttstate.Answer, why *wire.Error) {
		w.st.ahead.Add(-cost)
		w.results <- windowResult{place, a, why}
	}
}

// await returns the results in the order of the commands. Each command has a time-out of its own.
func (w *window) await(ctx context.Context) ([]windowResult, *wire.Error) {
	results := make([]windowResult, w.sent)
	for range results {
		select {
		case r := <-w.results:
			results[r.place] = r
		case <-ctx.Done():
			return nil, errNoAnswer
		}
	}
	return results, nil
}
