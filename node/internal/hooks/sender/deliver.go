package sender

import (
	"imroute/node/webhook"
)

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"sync/atomic"
	"time"
)

// verdict is what an answer says about the events of a request.
type verdict int

const (
	accepted verdict = iota
	rejected         // the back end never accepts one of them, or not so many at once
	suspect          // one of them may be the cause, or the back end is failing
	down             // the back end is unreachable or asks for a pause, whatever it is sent
	closed           // Close has given up
)

// attempt is the outcome of one request.
type attempt struct {
	verdict verdict
	err     error
	after   time.Duration // the back end asks for this pause
}

// deliver posts events until each is accepted, dropped or set aside. It returns how many were left
// when Close gave up.
func (s *Sender) deliver(events []webhook.Event) (left int) {
	for {
		var full bool
		events, full = s.divert(events)
		switch {
		case len(events) == 0, full && !s.pause(s.retry.First):
			return len(events)
		case full:
			continue
		}
		n := min(len(events), int(s.batch.Load()))
		if left := s.deliverBatch(events[:n]); left > 0 {
			return left + len(events) - n
		}
		events = events[n:]
	}
}

// deliverBatch is deliver for events that fit a request. A request that fails is split, until the
// event that causes the failure is alone.
func (s *Sender) deliverBatch(events []webhook.Event) (left int) {
	for try := 0; ; try++ {
		a := s.try(events)
		switch a.verdict {
		case accepted:
			return 0
		case closed:
			return len(events)
		case suspect, down:
			if !s.failing.Swap(true) {
				s.log.Warn("the webhook fails; it is tried again until it answers", "url", Shown(s.url), "err", a.err)
			}
		}
		switch half := len(events) / 2; {
		case a.verdict == down:
		case half > 0:
			if left := s.deliver(events[:half]); left > 0 {
				return left + len(events) - half
			}
			return s.deliver(events[half:])
		case a.verdict == rejected:
			s.drop(&events[0], a.err)
			return 0
		case s.setAside(events[0], a.err):
			s.pause(s.retry.Pause(0)) // if the back end fails for all events, it must not get them all at once
			return 0
		}
		if !s.pause(max(a.after, s.retry.Pause(try))) {
			return len(events)
		}
	}
}

// drop gives up an event that the back end does not accept.
func (s *Sender) drop(e *webhook.Event, why error) {
	s.refused.Add(1)
	s.logEvent(slog.LevelError, "the webhook refuses an event; it is dropped", e, why)
}

// logEvent names an event in the log, unless many were named lately.
func (s *Sender) logEvent(level slog.Level, text string, e *webhook.Event, why error) {
	if s.eventLines.Allow() {
		s.log.Log(s.ctx, level, text, "url", Shown(s.url), "id", e.ID, "client", clientOf(e).String(), "err", why)
	}
}

// pause returns false if Close gives up meanwhile.
func (s *Sender) pause(d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-s.ctx.Done():
		return false
	}
}

// try sends one request, counts its outcome, and fits the size of batches to the back end's speed.
func (s *Sender) try(events []webhook.Event) attempt {
	events, err := s.due(events)
	switch {
	case errors.Is(err, ErrGivenUp), err != nil && s.ctx.Err() != nil:
		return attempt{verdict: closed}
	case err != nil:
		return attempt{verdict: down, err: fmt.Errorf("checking whether messages were recalled: %w", err)}
	case len(events) == 0:
		return attempt{}
	}
	began := time.Now()
	a := s.request(events)
	size := s.batch.Load()
	switch {
	case a.verdict == accepted:
		s.delivered.Add(uint64(len(events)))
		if s.failing.Swap(false) {
			s.log.Info("the webhook answers again", "url", Shown(s.url))
		}
		if len(events) >= int(size) && time.Since(began) < requestTimeout/4 {
			s.batch.Store(min(2*size, maxBatch))
		}
	case s.ctx.Err() != nil:
		a.verdict = closed
	case a.verdict != rejected:
		s.failures.Add(1)
		if a.verdict == suspect && errors.Is(a.err, context.DeadlineExceeded) && len(events) > 1 {
			s.batch.Store(min(size, max(int32(len(events)/4), 1)))
		}
	}
	return a
}

func (s *Sender) request(events []webhook.Event) attempt {
	raw, err := json.Marshal(body{events})
	if err != nil {
		return attempt{verdict: rejected, err: err}
	}
	ctx, cancel := context.WithTimeout(s.ctx, requestTimeout)
	defer cancel()
	var sent atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }})
	resp, err := s.post(ctx, raw)
	switch {
	case err != nil && sent.Load(): // a handler that hangs or crashes
		return attempt{verdict: suspect, err: err}
	case err != nil:
		return attempt{verdict: down, err: err}
	}
	_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, 64<<10)) // lets the connection be reused
	_ = resp.Body.Close()
	if resp.StatusCode/100 == 2 {
		return attempt{}
	}
	a := attempt{verdict: suspect, err: fmt.Errorf("it answered %s", resp.Status)}
	if sec, err := strconv.ParseUint(resp.Header.Get("Retry-After"), 10, 16); err == nil {
		a.verdict, a.after = down, min(time.Duration(sec)*time.Second, s.retry.Max)
	}
	switch resp.StatusCode {
	case http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType, http.StatusUnprocessableEntity:
		a.verdict = rejected
	case http.StatusUnauthorized, http.StatusProxyAuthRequired, http.StatusTooManyRequests, http.StatusServiceUnavailable:
		a.verdict = down
	}
	return a
}
