package sender

import (
	"imroute/node/webhook"
)

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"
)

// Stream posts events in strict order, and drops none. It returns when ctx ends, the Sender closes,
// or next returns nothing.
//
// next returns up to most events that follow the accepted ones, and is called again for each attempt.
// taken says that the back end has accepted the events of the last call. Several streams may run at once.
func (s *Sender) Stream(ctx context.Context, next func(ctx context.Context, most int) []webhook.Event, taken func()) {
	var stuck *atomic.Int32 // counts this stream; nil: its last request was accepted
	flows := func() {
		if stuck != nil {
			stuck.Add(-1)
			stuck = nil
		}
	}
	defer flows()
	most, tries := maxBatch, 0
	for {
		events := next(ctx, min(most, int(s.batch.Load())))
		if len(events) == 0 {
			return
		}
		a := s.try(events)
		switch {
		case a.verdict == accepted:
			taken()
			flows()
			most, tries = min(2*most, maxBatch), 0
			continue
		case a.verdict == closed:
			return
		case a.verdict != down && len(events) > 1:
			most = len(events) / 2
			continue
		}
		if stuck == nil {
			stuck = s.recordStuck(&events[0], a.err)
		}
		select {
		case <-time.After(max(a.after, s.retry.Pause(tries))):
			tries++
		case <-ctx.Done():
			return
		}
	}
}

// recordStuck reports the event at which a stream waits, and returns the counter that it has raised.
func (s *Sender) recordStuck(e *webhook.Event, why error) *atomic.Int32 {
	counter, text := &s.stuckChanges, "the webhook does not accept a change; it is retried, and later changes wait"
	if e.Event == webhook.Publish {
		counter, text = &s.stuckPublishes, "the webhook does not accept an MQTT message; it is retried, and later ones wait"
	}
	counter.Add(1)
	s.logEvent(slog.LevelWarn, text, e, why)
	return counter
}
