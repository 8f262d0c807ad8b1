package sender

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/base/work"
	"imroute/node/webhook"
)

const (
	shards         = 4      // requests at once; the events of one client always share a queue
	maxBatch       = 100    // events in one request
	maxQueue       = 20_000 // events that may wait, besides those in a request
	requestTimeout = 5 * time.Second
)

// Shown returns a URL for logs: without its query, which may hold a secret.
func Shown(target string) string {
	u, err := url.Parse(target)
	if err != nil {
		return "(no URL)"
	}
	u.RawQuery = ""
	return u.Redacted()
}

// target is the URL of a back end.
type target struct {
	url, secret string
	now         func() time.Time             // see Options
	idempotent  bool                         // see Options
	client      *http.Client                 // follows no redirects
	last        atomic.Pointer[[2]time.Time] // start and end of the last request
}

// Lately is how long a failure of a back end counts if no further request shows whether it lasts.
const Lately = 5 * time.Minute

// Took returns how long the last request took, or 0 if there was none lately.
func (t *target) Took() time.Duration {
	if last := t.last.Load(); last != nil && time.Since(last[1]) < Lately {
		return max(1, last[1].Sub(last[0]))
	}
	return 0
}

// newTarget refuses URLs that would reveal secrets, and secrets that are too short. atOnce is the
// usual number of requests at a time.
func (o Options) newTarget(to, secret string, atOnce int) (*target, error) {
	u, err := url.Parse(to)
	switch {
	case err != nil || u.Host == "" || u.User != nil || u.Scheme != "https" && u.Scheme != "http":
		return nil, fmt.Errorf("webhook: URL %q: want https://host/path", to)
	case u.Scheme == "http" && !auth.Loopback(u.Host) && !o.PlainHTTP:
		return nil, fmt.Errorf("webhook: URL %q: plain http is for loopback only: use https, or --webhook-plain-http on a private network", to)
	case len(secret) < webhook.MinSecret:
		return nil, fmt.Errorf("webhook: the secret has %d characters: use at least %d random ones, in --webhook-secret-file", len(secret), webhook.MinSecret)
	}
	return &target{url: to, secret: secret, now: o.Now, idempotent: o.Idempotent, client: &http.Client{
		Transport: &http.Transport{
			MaxIdleConnsPerHost: atOnce, IdleConnTimeout: time.Minute, ForceAttemptHTTP2: true,
			Proxy: http.ProxyFromEnvironment, DialContext: o.DialContext,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

// post sends a signed request. An error does not contain the URL, which may hold a secret.
func (t *target) post(ctx context.Context, raw []byte) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, t.url, bytes.NewReader(raw))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "imroute-webhook")
	req.Header.Set(webhook.SignatureHeader, webhook.Sign(t.secret, walltime.Read(t.now), raw))
	if t.idempotent {
		req.Header["Idempotency-Key"] = nil // net/http then repeats the request, and sends no such header
	}
	began := time.Now()
	resp, err := t.client.Do(req)
	t.last.Store(&[2]time.Time{began, time.Now()})
	if at, ok := errors.AsType[*url.Error](err); ok {
		err = at.Err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("the back end did not answer in time: %w", err)
	}
	return resp, err
}

// Stats is a snapshot of what became of the events.
type Stats struct {
	Queued    int
	Delivered uint64
	Overflow  uint64 // dropped: the queue was full
	Refused   uint64 // dropped: the back end refuses them (400, 413, 415, 422), or fails only for them
	Lost      uint64 // dropped: the process ended first
	Failures  uint64 // failed requests that are repeated
	Failing   bool   // the last request failed
	Stuck     bool   // the back end does not accept the next Change
	// PublishStuck says that it does not accept the next Publish of some tenant.
	PublishStuck bool
}

// Dropped returns how many events never arrived.
func (s Stats) Dropped() uint64 { return s.Overflow + s.Refused + s.Lost }

// Sender queues events and posts them. Several goroutines may call its methods. On a nil Sender
// they do nothing.
type Sender struct {
	// Fixed after New.
	*target
	log    *slog.Logger
	events []string // kinds of events to send
	queues [shards]*work.Queue[webhook.Event]
	ctx    context.Context // of the requests
	cancel context.CancelFunc

	retry backoff.Policy

	group work.Group
	batch atomic.Int32 // events in one request; fewer than maxBatch while the back end is slow
	aside aside

	recheck atomic.Pointer[func(context.Context, []webhook.Event) ([]webhook.Event, error)]

	stuckChanges, stuckPublishes atomic.Int32 // calls of Stream; see Stats

	queued                                       atomic.Int64
	delivered, overflow, refused, lost, failures atomic.Uint64
	failing                                      atomic.Bool
	dropLine                                     rate.Sometimes // of log lines
	eventLines                                   *rate.Limiter  // of log lines about single events
}

// New checks the URL and the secret, as NewAsker does, and the kinds of events. No kind means all
// but Change and Publish. A request is sent when there is an event.
func New(url, secret string, events []string, log *slog.Logger) (*Sender, error) {
	return Options{}.New(url, secret, events, log)
}

// New is the function New with these options.
func (o Options) New(url, secret string, events []string, log *slog.Logger) (*Sender, error) {
	for _, name := range events {
		if !slices.Contains(kinds, name) {
			return nil, fmt.Errorf("webhook-events: unknown event %q: want some of %s", name, strings.Join(kinds, ", "))
		}
	}
	if len(events) == 0 {
		events = usualKinds
	}
	to, err := o.newTarget(url, secret, shards)
	if err != nil {
		return nil, err
	}
	s := &Sender{target: to, log: log, events: events, dropLine: rate.Sometimes{Interval: 10 * time.Second}}
	s.retry = backoff.Policy{First: 200 * time.Millisecond, Max: 30 * time.Second, Jitter: backoff.Below}
	s.batch.Store(maxBatch)
	s.aside.clients = map[wire.ClientID][]held{}
	s.eventLines = rate.NewLimiter(1, 100)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	for i := range s.queues {
		s.queues[i] = &work.Queue[webhook.Event]{Group: &s.group, Limit: maxQueue / shards, Batch: maxBatch, Do: s.send}
	}
	return s, nil
}

// Go runs f, which queues many events, on a goroutine that Close waits for. After Close, Go returns
// false and does not run f.
func (s *Sender) Go(f func(context.Context)) bool { return s.group.Go(func() { f(s.ctx) }) }

// Wants reports whether events of a kind are sent at all.
func (s *Sender) Wants(kind string) bool { return s != nil && slices.Contains(s.events, kind) }

// Emit queues an event, or counts it as dropped if the queue is full. It never blocks.
func (s *Sender) Emit(e webhook.Event) {
	if s.Wants(e.Event) && s.add(e) != nil {
		s.overflow.Add(1)
		s.dropLine.Do(func() {
			s.log.Warn("webhook events are dropped: the queue is full", "url", Shown(s.url), "dropped", s.overflow.Load())
		})
	}
}

// EmitWait queues an event as soon as the queue has space. If ctx ends or the Sender closes first,
// the event counts as dropped.
func (s *Sender) EmitWait(ctx context.Context, e webhook.Event) {
	if !s.Wants(e.Event) {
		return
	}
	err := s.add(e)
	for ; errors.Is(err, work.ErrFull) && ctx.Err() == nil; err = s.add(e) {
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
		}
	}
	if err != nil {
		s.overflow.Add(1)
	}
}

func (s *Sender) add(e webhook.Event) error {
	s.queued.Add(1)
	q := s.queues[wire.ClientID{Tenant: e.Tenant, ID: e.Client}.Hash()%shards]
	limit := q.Limit
	if e.Event == webhook.Undeliverable { // one client can cause any number of them
		limit /= 2
	}
	err := q.AddWithin(e, limit)
	if err != nil {
		s.queued.Add(-1)
	}
	return err
}

// send delivers a batch of one queue.
func (s *Sender) send(events []webhook.Event) {
	s.lost.Add(uint64(s.deliver(events)))
	s.queued.Add(-int64(len(events)))
}

// Deliver posts events, and returns true once each is accepted, dropped or set aside: see Settled.
// It returns false if the Sender closes first.
func (s *Sender) Deliver(events []webhook.Event) (done bool) {
	if !s.group.Go(func() {}) {
		return false
	}
	s.queued.Add(int64(len(events)))
	defer s.queued.Add(-int64(len(events)))
	return s.deliver(events) == 0
}

// Close refuses further events, sends those that wait until ctx ends, and returns when every
// goroutine has ended. Events that are left then are lost, and counted.
func (s *Sender) Close(ctx context.Context) error {
	if s == nil {
		return nil
	}
	stop := context.AfterFunc(ctx, s.cancel)
	defer stop()
	s.group.Wait()
	s.cancel()
	s.client.CloseIdleConnections()
	if n := s.lost.Load(); n > 0 {
		s.log.Warn("webhook events are lost: the node stops before the back end accepted them", "events", n)
	}
	return nil
}

// Stats returns a snapshot of the counters.
func (s *Sender) Stats() Stats {
	if s == nil {
		return Stats{}
	}
	return Stats{
		Queued: int(s.queued.Load()), Delivered: s.delivered.Load(), Overflow: s.overflow.Load(),
		Refused: s.refused.Load(), Lost: s.lost.Load(), Failures: s.failures.Load(), Failing: s.failing.Load(),
		Stuck: s.stuckChanges.Load() > 0, PublishStuck: s.stuckPublishes.Load() > 0,
	}
}
