package sender

import (
	"imroute/node/webhook"
)

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Answers of a picky back end that are no status.
const (
	hangs   = -1
	crashes = -2
)

// picky is a back end in virtual time whose answer depends on the events.
type picky struct {
	each   time.Duration             // of work for an event
	answer func([]webhook.Event) int // 0: accept

	mu    sync.Mutex
	sizes []int
	taken []webhook.Event
}

func (p *picky) RoundTrip(r *http.Request) (*http.Response, error) {
	httptrace.ContextClientTrace(r.Context()).WroteHeaders()
	var got body
	if err := json.NewDecoder(r.Body).Decode(&got); err != nil {
		return nil, err
	}
	p.mu.Lock()
	p.sizes = append(p.sizes, len(got.Events))
	status, work := p.answer(got.Events), time.Duration(len(got.Events))*p.each
	p.mu.Unlock()
	if status == hangs {
		work = time.Hour
	}
	select {
	case <-time.After(work):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	switch status {
	case crashes:
		return nil, io.EOF
	case 0:
		status = http.StatusNoContent
		p.mu.Lock()
		p.taken = append(p.taken, got.Events...)
		p.mu.Unlock()
	}
	return &http.Response{StatusCode: status, Status: fmt.Sprint(status), Body: http.NoBody, Request: r}, nil
}

// change calls f between two requests.
func (p *picky) change(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

func (p *picky) sender(t *testing.T, log io.Writer) *Sender {
	s, err := New("https://back.example/hook", secret, nil, slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	s.client.Transport = p
	return s
}

// failsFor answers with a status if a request has the event with this epoch.
func failsFor(epoch, status int) func([]webhook.Event) int {
	return func(events []webhook.Event) int {
		if slices.ContainsFunc(events, func(e webhook.Event) bool { return int(e.Epoch) == epoch }) {
			return status
		}
		return 0
	}
}

// crowd returns an event for each of n clients. Their epochs count from first.
func crowd(first, n int) (events []webhook.Event) {
	for i := range n {
		events = append(events, session(webhook.Connected, i, first+i))
	}
	return events
}

func TestSlowBackendGetsSmallerBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &picky{each: 80 * time.Millisecond, answer: failsFor(0, 0)}
		s := p.sender(t, io.Discard)
		s.Deliver(crowd(1, 300))
		if st := s.Stats(); st.Delivered != 300 || st.Failures != 1 || st.Dropped() != 0 {
			t.Errorf("%+v after requests of %v events", st, p.sizes)
		}
		p.change(func() { p.each, p.sizes = 0, nil })
		s.Deliver(crowd(1, 500))
		if slices.Max(p.sizes) != maxBatch {
			t.Errorf("the back end is fast again, and gets %v events", p.sizes)
		}
		closeAll(t, s, time.Minute)
	})
}

func TestOneEventCostsOnlyItself(t *testing.T) {
	for _, status := range []int{400, 413, 422, 403, 500, 502, hangs, crashes} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log bytes.Buffer
				p := &picky{answer: failsFor(51, status)}
				s, began := p.sender(t, &log), time.Now()
				s.Deliver(crowd(1, 100))
				if st := s.Stats(); st.Delivered != 99 || time.Since(began) > time.Minute {
					t.Errorf("%+v after %v", st, time.Since(began))
				}
				settled, refused := s.Settled(), s.Stats().Refused == 1
				if settled() != refused {
					t.Errorf("settled is %t with %+v", settled(), s.Stats())
				}
				s.Deliver([]webhook.Event{session(webhook.Disconnected, 50, 1000)}) // the same client
				for i := range 20 {
					time.Sleep(time.Minute)
					s.Deliver([]webhook.Event{session(webhook.Connected, 1, 2000+i)})
				}
				if st := s.Stats(); st.Delivered != 120 || st.Refused != 1 || st.Queued != 0 || !settled() {
					t.Errorf("%+v", st)
				}
				closeAll(t, s, time.Minute)
				if want := `it is dropped" url=https://back.example/hook id=connected-51 `; strings.Count(log.String(), want) != 1 {
					t.Errorf("the log lacks %q:\n%s", want, &log)
				}
			})
		})
	}
}

// TestFailingForAllDropsNothing: 500 for every event is an outage, however long it lasts.
func TestFailingForAllDropsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clients, each = 2 * maxAsideClients, 3
		p := &picky{answer: func([]webhook.Event) int { return 500 }}
		s := p.sender(t, io.Discard)
		for i := range each {
			for _, e := range crowd(1+i*clients, clients) {
				s.Emit(e)
			}
		}
		time.Sleep(time.Hour)
		if st := s.Stats(); !st.Failing || st.Dropped() != 0 || s.Settled()() {
			t.Errorf("during the outage: %+v", st)
		}
		p.change(func() { p.answer = failsFor(0, 0) })
		closeAll(t, s, time.Hour)
		o := outage{seen: p.taken}
		if n, st := o.inOrder(t), s.Stats(); n != clients*each || st.Dropped() != 0 || st.Queued != 0 {
			t.Errorf("%d events arrived: %+v", n, st)
		}
	})
}

// TestManyFailingEvents: more clients fail than can be set aside.
func TestManyFailingEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &picky{answer: func(events []webhook.Event) int {
			if slices.ContainsFunc(events, func(e webhook.Event) bool { return e.Epoch%2 == 0 }) {
				return 500
			}
			return 0
		}}
		s, began := p.sender(t, io.Discard), time.Now()
		s.Deliver(crowd(1, 6*maxAsideClients))
		if st := s.Stats(); st.Delivered != 3*maxAsideClients || time.Since(began) > 5*time.Minute {
			t.Errorf("%+v after %v", st, time.Since(began))
		}
		closeAll(t, s, time.Second)
		if st := s.Stats(); st.Refused+st.Lost != 3*maxAsideClients || st.Queued != 0 {
			t.Errorf("after Close: %+v", st)
		}
	})
}

// A back end whose instances get a new secret one after the other accepts some requests meanwhile.
func TestWrongSecretDropsNoEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fixed := time.Now().Add(time.Hour)
		p := &picky{answer: func(events []webhook.Event) int {
			if time.Now().After(fixed) {
				return 0
			}
			return failsFor(1, http.StatusUnauthorized)(events)
		}}
		s := p.sender(t, io.Discard)
		for i := range 20 {
			s.Deliver([]webhook.Event{session(webhook.Connected, i, 1+i)})
			time.Sleep(time.Minute)
		}
		if st := s.Stats(); st.Delivered != 20 || st.Dropped() != 0 {
			t.Errorf("%+v", st)
		}
		closeAll(t, s, time.Minute)
	})
}
