package sender

import (
	"log/slog"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/webhook"
)

// An event that fails alone may be the cause of the failure, or the back end fails for all. Only
// other events can show which. So it is set aside and repeated in the background, and the later
// events of its client wait behind it. It is never dropped while the back end accepts nothing.
const (
	maxAsideClients = 128
	maxAsideEvents  = maxQueue / 2

	// An event is dropped after so many failures, which takes about five minutes. In between, other
	// events must have been accepted on so many occasions.
	dropFailures = 20
	dropProofs   = 2

	dropFailuresIfFull = 5
)

// aside has the events that are repeated in the background.
type aside struct {
	mu      sync.Mutex
	clients map[wire.ClientID][]held // no list is empty
	events  int
	last    uint64 // number of the latest event
}

// held is an event that was set aside.
type held struct {
	webhook.Event
	number uint64
}

func clientOf(e *webhook.Event) wire.ClientID { return wire.ClientID{Tenant: e.Tenant, ID: e.Client} }

func (a *aside) fullLocked() bool {
	return len(a.clients) >= maxAsideClients || a.events >= maxAsideEvents
}

func (s *Sender) holdLocked(e webhook.Event) {
	a, client := &s.aside, clientOf(&e)
	a.last++
	a.events++
	a.clients[client] = append(a.clients[client], held{e, a.last})
	s.queued.Add(1)
}

// setAside takes an event that has failed alone. It returns false if there is no space.
func (s *Sender) setAside(e webhook.Event, why error) bool {
	a, client := &s.aside, clientOf(&e)
	a.mu.Lock()
	defer a.mu.Unlock()
	delivered := s.delivered.Load()
	if a.fullLocked() || a.clients[client] == nil && !s.group.Go(func() { s.repeat(client, delivered) }) {
		return false
	}
	s.holdLocked(e)
	s.logEvent(slog.LevelWarn, "the webhook fails for an event; it is retried, and other clients' events go first", &e, why)
	return true
}

// divert sets aside the events that must wait for an earlier one, and returns the others. With
// full, these include some for which there was no space.
func (s *Sender) divert(events []webhook.Event) (rest []webhook.Event, full bool) {
	a := &s.aside
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.clients) == 0 {
		return events, false
	}
	for _, e := range events {
		waits := a.clients[clientOf(&e)] != nil
		if waits && a.events < maxAsideEvents {
			s.holdLocked(e)
			continue
		}
		full, rest = full || waits, append(rest, e)
	}
	return rest, full
}

// repeat sends the events of a client one by one, until none is left. delivered is the count of
// accepted events when the first one failed.
func (s *Sender) repeat(client wire.ClientID, delivered uint64) {
	tries, failures, proofs := 1, 1, 0
	s.pause(s.retry.Pause(0))
	for e, more := s.aside.first(client), true; more; {
		a := s.try([]webhook.Event{e})
		now := s.delivered.Load()
		if a.verdict == suspect {
			failures++
			if now != delivered {
				proofs++
			}
		}
		delivered = now
		hopeless := proofs >= dropProofs && failures >= dropFailures
		if s.aside.full() { // all events wait for space
			hopeless = proofs > 0 && failures >= dropFailuresIfFull
		}
		switch {
		case a.verdict == accepted:
			tries, failures, proofs = 0, 0, 0
		case a.verdict == closed:
			s.lost.Add(1)
		case a.verdict == rejected, a.verdict == suspect && hopeless: // the client's next event gets one try
			s.drop(&e, a.err)
		default:
			s.pause(max(a.after, s.retry.Pause(tries)))
			tries++
			continue
		}
		s.queued.Add(-1)
		e, more = s.aside.next(client)
	}
}

func (a *aside) full() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.fullLocked()
}

func (a *aside) first(client wire.ClientID) webhook.Event {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.clients[client][0].Event
}

// next removes the first event of a client, and returns the one after it.
func (a *aside) next(client wire.ClientID) (e webhook.Event, more bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.events--
	rest := a.clients[client][1:]
	if len(rest) == 0 {
		delete(a.clients, client)
		return e, false
	}
	a.clients[client] = rest
	return rest[0].Event, true
}

// Settled returns a function that reports whether all events that are set aside now have been
// accepted or dropped since. Deliver does not wait for those. After Close it returns false.
func (s *Sender) Settled() func() bool {
	a := &s.aside
	a.mu.Lock()
	defer a.mu.Unlock()
	last := a.last
	return func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		for _, events := range a.clients {
			if events[0].number <= last {
				return false
			}
		}
		return s.ctx.Err() == nil
	}
}
