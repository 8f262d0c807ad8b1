package sender

import (
	"imroute/node/webhook"
)

import (
	"context"
	"errors"
)

// ErrGivenUp is the error with which the function of Recheck ends all attempts for some events.
var ErrGivenUp = errors.New("the events are given up")

// Recheck sets a function that gets the Kept events of each request right before it is sent, and
// returns those that are still due. After an error the request waits. f must not change the events.
func (s *Sender) Recheck(f func(context.Context, []webhook.Event) ([]webhook.Event, error)) {
	if s != nil {
		s.recheck.Store(&f)
	}
}

// due returns the events that a request is to have.
func (s *Sender) due(events []webhook.Event) ([]webhook.Event, error) {
	var kept, others []webhook.Event
	for _, e := range events {
		if e.Event == webhook.Kept {
			kept = append(kept, e)
		} else {
			others = append(others, e)
		}
	}
	f := s.recheck.Load()
	if f == nil || len(kept) == 0 {
		return events, nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, requestTimeout)
	defer cancel()
	kept, err := (*f)(ctx, kept)
	return append(others, kept...), err
}
