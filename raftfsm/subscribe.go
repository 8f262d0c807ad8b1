package raftfsm

import (
	"context"
	"slices"
	"sync"

	"imroute/mesh/wire"
)

// hub passes events to subscriptions. It never waits for a reader.
type hub struct {
	mu   sync.Mutex
	subs []*Subscription // guarded by mu
}

// Subscription is an ordered stream of the table's changes. A reader that falls behind gets one
// Resync in place of the events that did not fit. It then reads the table, for instance by Grab,
// and continues. It may still get events that the table already had: compare their Index.
type Subscription struct {
	// C has the events. It is never closed.
	C <-chan Event

	hub    *hub
	kinds  []EventKind              // none: all
	ids    func(wire.ClientID) bool // see SubscribeTo; nil: all
	events chan Event               // the last place is for a Resync
	lost   bool                     // guarded by hub.mu: the latest event is a Resync
}

// Subscribe returns a stream that begins with the next change. buffer is how many events it holds.
// With kinds, the stream has only those events and Resync, so that a reader interested in nodes
// does not fall behind during many logins. The caller closes it.
func (f *FSM) Subscribe(buffer int, kinds ...EventKind) *Subscription {
	return f.SubscribeTo(nil, buffer, kinds...)
}

// SubscribeTo is Subscribe for a reader that follows only some routes. It neither wakes for the logins of other
// ids, nor falls behind because of them. The goroutine that applies calls ids, which must not block.
func (f *FSM) SubscribeTo(ids func(wire.ClientID) bool, buffer int, kinds ...EventKind) *Subscription {
	events := make(chan Event, buffer+1)
	s := &Subscription{C: events, hub: &f.hub, kinds: kinds, ids: ids, events: events}
	f.hub.mu.Lock()
	defer f.hub.mu.Unlock()
	f.hub.subs = append(f.hub.subs, s)
	return s
}

func (h *hub) emit(e Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.subs {
		if e.Kind == Resync || s.wants(&e) {
			s.putLocked(e)
		}
	}
}

func (s *Subscription) wants(e *Event) bool {
	if len(s.kinds) > 0 && !slices.Contains(s.kinds, e.Kind) {
		return false
	}
	return s.ids == nil || e.Kind != RouteSet && e.Kind != RouteGone || s.ids(e.Route.Client)
}

func (s *Subscription) putLocked(e Event) {
	if s.lost && len(s.events) > 0 {
		return // the reader is going to read the table, which has this change
	}
	if s.lost = e.Kind == Resync || len(s.events) == cap(s.events)-1; s.lost {
		e = Event{Kind: Resync, Index: e.Index}
	}
	s.events <- e
}

// Next waits for the next event. The error is ctx's cause.
func (s *Subscription) Next(ctx context.Context) (Event, error) {
	select {
	case e := <-s.C:
		return e, nil
	case <-ctx.Done():
		return Event{}, context.Cause(ctx)
	}
}

// Close ends the stream. It may be called more than once.
func (s *Subscription) Close() {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	s.hub.subs = slices.DeleteFunc(s.hub.subs, func(x *Subscription) bool { return x == s })
}
