package server

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

// watch returns the handler that streams changes of the table.
func watch(follow func(*api.Service, context.Context, admin.WatchQuery, func(admin.RouteEvent) error) error) handler {
	return streamOf[admin.RouteEvent](func(s *Server, r *request, w http.ResponseWriter) {
		q, err := watchQuery(r)
		if err != nil {
			s.fail(w, err)
			return
		}
		s.events(r, w, func(ctx context.Context, emit func(any) error) error {
			return follow(r.service, ctx, q, func(ev admin.RouteEvent) error { return emit(ev) })
		})
	})
}

// traceClient returns the handler that streams what becomes of the messages of one client.
func traceClient(follow func(*api.Service, context.Context, wire.ClientID, func(admin.TraceStep) error) error) handler {
	return streamOf[admin.TraceStep](func(s *Server, r *request, w http.ResponseWriter) {
		q, err := traceQuery(r)
		if err != nil {
			s.fail(w, err)
			return
		}
		r.note("client", q.Client.String(), "seconds", q.For.Seconds())
		s.auditLine(r, 0, nil)
		s.events(r, w, func(ctx context.Context, emit func(any) error) error {
			timed, cancel := context.WithTimeout(ctx, q.For)
			defer cancel()
			err := follow(r.service, timed, q.Client, func(step admin.TraceStep) error { return emit(step) })
			if timed.Err() != nil && ctx.Err() == nil {
				return admin.Errorf(admin.StatusUnavailable, "the time of this trace is over")
			}
			return err
		})
	})
}

// events streams events, one JSON object in each line. It ends when the caller disconnects, reads
// too slowly or loses its key. It also ends when run returns, and when the server closes.
// Heartbeats and the last line are the same in all streams.
func (s *Server) events(r *request, w http.ResponseWriter, run func(ctx context.Context, emit func(any) error) error) {
	if !s.watches.TryTake(r.who.claimant(), 1) {
		w.Header().Set("Retry-After", "1")
		s.fail(w, admin.Errorf(admin.StatusOverloaded, "too many watches are open at this node").WithHint("watch at another node"))
		return
	}
	defer s.watches.Give(r.who.claimant(), 1)
	ctx, cancel := context.WithCancel(r.Context())
	events := make(chan any, eventBuffer)
	failed := errors.New("the node failed while watching") // remains if the service panics
	var wg sync.WaitGroup
	wg.Go(func() {
		defer close(events)
		s.guard(r, func() {
			failed = run(ctx, func(ev any) error {
				select {
				case events <- ev:
					return nil
				case <-ctx.Done():
					return context.Cause(ctx)
				}
			})
		})
	})
	lines := eventLines{s: s, w: w}
	err := lines.write(ctx, events)
	cancel()
	wg.Wait()
	if err == nil {
		err = failed
	}
	cause := context.Cause(r.Context())
	switch _, byServer := errors.AsType[*admin.Error](cause); {
	case byServer:
		err = cause
	case cause != nil:
		return // the caller is gone
	case err == nil:
		err = admin.Errorf(admin.StatusUnavailable, "the node ended the watch").WithHint("watch again")
	}
	if !lines.began { // the answer is that of an ordinary call
		s.fail(w, err)
		return
	}
	e := asError(err)
	_ = lines.add(admin.RouteEvent{Event: admin.EventEnd, Reason: e.Text, Status: e.Status}) // a caller that is gone needs no last line
}

// eventBuffer is how many events can wait while the earlier ones are sent.
const eventBuffer = 64

// eventLines writes the lines of one stream.
type eventLines struct {
	s     *Server
	w     http.ResponseWriter
	began bool // the status is sent
}

// write writes events and heartbeats. It returns nil after the last event, and otherwise the reason
// for the end of the stream.
func (l *eventLines) write(ctx context.Context, events <-chan any) error {
	beat := time.NewTicker(l.s.cfg.Heartbeat)
	defer beat.Stop()
	for {
		var ev any = admin.RouteEvent{Event: admin.EventHeartbeat}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-l.s.closing:
			return errShutdown
		case <-beat.C:
		case next, ok := <-events:
			if !ok {
				return nil
			}
			ev = next
		}
		err := l.add(ev)
		if err == nil && len(events) == 0 { // events that wait share the next flush
			err = http.NewResponseController(l.w).Flush()
		}
		if err != nil {
			return err
		}
	}
}

func (l *eventLines) add(ev any) error {
	raw, err := encode(ev)
	if err != nil {
		return err
	}
	if !l.began {
		l.w.Header().Set("Content-Type", jsonLines)
		l.w.Header().Set("X-Accel-Buffering", "no") // nginx would hold events back until its buffer is full
		l.began = true
	}
	l.s.writeDeadline(l.w, l.s.cfg.WriteTimeout)
	_, err = l.w.Write(raw)
	return err
}

func watchQuery(r *request) (q admin.WatchQuery, err error) {
	if err := r.readQuery(); err != nil {
		return q, err
	}
	q = admin.WatchQuery{Tenant: r.optionalTenant(), Client: r.q.Get("client"), Prefix: r.q.Get("prefix")}
	if q.Client != "" && q.Prefix != "" {
		return q, badRequest(`parameters "client" and "prefix" are both given`).WithHint("give one of them")
	}
	if q.Client != "" {
		if _, err := clientID(`parameter "client"`, r.q.Get("tenant"), q.Client); err != nil {
			return q, err
		}
	}
	return q, checkPrefix(q.Prefix)
}

func traceQuery(r *request) (q admin.TraceQuery, err error) {
	if err := r.readQuery(); err != nil {
		return q, err
	}
	seconds, err := r.number("seconds", uint64(admin.DefaultTrace/time.Second), 1, uint64(admin.MaxTrace/time.Second))
	if err != nil {
		return q, err
	}
	q.For = time.Duration(seconds) * time.Second
	q.Client, err = r.client(r.in)
	return q, err
}
