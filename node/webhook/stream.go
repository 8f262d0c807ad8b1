package webhook

import (
	"context"
	"log/slog"
	"time"
)

// Stream posts events in strict order, and drops none. It returns when ctx ends, the Sender closes,
// or next returns nothing.
//
// next returns up to most events that follow the accepted ones, and is called again for each attempt.
// taken says that the back end has accepted the events of the last call.
func (s *Sender) Stream(ctx context.Context, next func(ctx context.Context, most int) []Event, taken func()) {
	defer s.stuck.Store(false)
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
			s.stuck.Store(false)
			most, tries = min(2*most, maxBatch), 0
			continue
		case a.verdict == closed:
			return
		case a.verdict != down && len(events) > 1:
			most = len(events) / 2
			continue
		}
		if !s.stuck.Swap(true) {
			s.logEvent(slog.LevelWarn, "the webhook does not accept a change; it is repeated, and later changes wait", &events[0], a.err)
		}
		select {
		case <-time.After(max(a.after, s.retry.Pause(tries))):
			tries++
		case <-ctx.Done():
			return
		}
	}
}
