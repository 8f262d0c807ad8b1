package server

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/testdata/kit/wait"
)

func TestWatch(t *testing.T) {
	events := []admin.RouteEvent{
		{Event: admin.EventResync, Index: 1 << 62},
		{Event: admin.EventSet, Client: "alice/phone", Tenant: "acme", Node: "n1", Incarnation: 1<<63 + 1, Session: "s", Epoch: 1<<63 + 2, Index: 1<<62 + 1},
		{Event: admin.EventGone, Client: "alice/phone", Tenant: "acme", Epoch: 7, Index: 1<<62 + 2},
		{Event: admin.EventNode, Node: "n1", Incarnation: 9, State: admin.StateDown, Index: 1<<62 + 3},
	}
	b := &stub{}
	b.watch = func(ctx context.Context, _ admin.WatchQuery, emit func(admin.RouteEvent) error) error {
		for _, ev := range events {
			if err := emit(ev); err != nil {
				return err
			}
		}
		<-ctx.Done()
		return nil
	}
	_, c := pair(t, b)
	var got []admin.RouteEvent
	enough := errors.New("enough")
	q := admin.WatchQuery{Tenant: new("acme"), Client: "alice/phone"}
	err := c.WatchRoutes(t.Context(), q, func(ev admin.RouteEvent) error {
		if got = append(got, ev); len(got) == len(events) {
			return enough
		}
		return nil
	})
	if !errors.Is(err, enough) || !reflect.DeepEqual(got, events) {
		t.Errorf("%v\n got %+v\nwant %+v", err, got, events)
	}
	if _, args := b.last(); !reflect.DeepEqual(args, q) {
		t.Errorf("the service saw %+v", args)
	}
}

// TestWatchEndsWithItsReader: when the caller disconnects, the service's watch ends and its slot is
// free again.
func TestWatchEndsWithItsReader(t *testing.T) {
	var open atomic.Int32
	b := &stub{}
	b.watch = func(ctx context.Context, _ admin.WatchQuery, emit func(admin.RouteEvent) error) error {
		open.Add(1)
		defer open.Add(-1)
		for i := uint64(1); ; i++ { // a busy table: emit must not block either
			if err := emit(admin.RouteEvent{Event: admin.EventSet, Client: "a", Index: i}); err != nil {
				return err
			}
		}
	}
	s := start(t, b, func(c *config) { c.MaxWatches = 1 })
	c := dial(t, s.Addr())
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	seen := make(chan uint64, 1)
	go func() {
		var last uint64
		done <- c.WatchRoutes(ctx, admin.WatchQuery{}, func(ev admin.RouteEvent) error {
			if ev.Index != last+1 {
				return fmt.Errorf("event %d after %d", ev.Index, last)
			}
			if last = ev.Index; last == 1000 {
				seen <- last
			}
			return nil
		})
	}()
	select {
	case <-seen:
	case err := <-done:
		t.Fatal(err)
	}
	// The one slot is taken.
	err := c.WatchRoutes(t.Context(), admin.WatchQuery{}, func(admin.RouteEvent) error { return nil })
	var e *admin.Error
	if !errors.As(err, &e) || e.Status != admin.StatusOverloaded {
		t.Errorf("a second watch: %v", err)
	}
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("WatchRoutes = %v", err)
	}
	wait.Until(t, "the service's watch ends", func() bool { return open.Load() == 0 })
	wait.Until(t, "the slot is free", func() bool { return s.watches.Used() == 0 })
}

// TestWatchEndsWithTheServer: readers get a last line with the reason, and Close returns at once.
func TestWatchEndsWithTheServer(t *testing.T) {
	for _, busy := range []bool{false, true} {
		b := &stub{}
		b.watch = func(ctx context.Context, _ admin.WatchQuery, emit func(admin.RouteEvent) error) error {
			err := emit(admin.RouteEvent{Event: admin.EventResync})
			for busy && err == nil {
				err = emit(admin.RouteEvent{Event: admin.EventSet})
			}
			<-ctx.Done()
			return nil
		}
		s := unopened(t, b, nil)
		if err := s.Open(); err != nil {
			t.Fatal(err)
		}
		c := dial(t, s.Addr())
		started, done := make(chan struct{}), make(chan error, 1)
		go func() {
			first := true
			done <- c.WatchRoutes(context.Background(), admin.WatchQuery{}, func(admin.RouteEvent) error {
				if first {
					close(started)
					first = false
				}
				return nil
			})
		}()
		<-started
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		if err := s.Close(ctx); err != nil {
			t.Errorf("close: %v", err)
		}
		cancel()
		if err := <-done; !admin.IsUnavailable(err) || !strings.Contains(err.Error(), "shutting down") {
			t.Errorf("WatchRoutes = %v", err)
		}
	}
}

func TestWatchHeartbeat(t *testing.T) {
	s := start(t, &stub{}, func(c *config) { c.Heartbeat = 5 * time.Millisecond })
	req, _ := http.NewRequest(http.MethodGet, "http://"+s.Addr()+"/v1/routes/watch", nil)
	req.Header.Set("Authorization", "Bearer "+testToken)
	tr := &http.Transport{}
	defer tr.CloseIdleConnections()
	resp, err := tr.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if ct := resp.Header.Get("Content-Type"); ct != "application/x-ndjson" {
		t.Errorf("content type %q", ct)
	}
	lines := bufio.NewScanner(resp.Body)
	for range 3 {
		if !lines.Scan() || lines.Text() != `{"event":"heartbeat"}` {
			t.Fatalf("%q %v", lines.Text(), lines.Err())
		}
	}
}

// TestWatchBackendEnds: an error before the first event is answered as usual. A later error is the
// stream's last line.
func TestWatchBackendEnds(t *testing.T) {
	b := &stub{err: wire.Errorf(wire.NotReady, "still loading")}
	var log logBuffer
	s := start(t, b, func(c *config) { c.Logger = log.logger() })
	c := dial(t, s.Addr())
	never := func(admin.RouteEvent) error { return nil }
	if err := c.WatchRoutes(t.Context(), admin.WatchQuery{}, never); !admin.IsUnavailable(err) || !strings.Contains(err.Error(), "still loading") {
		t.Errorf("WatchRoutes = %v", err)
	}
	b.err = nil
	b.watch = func(_ context.Context, _ admin.WatchQuery, emit func(admin.RouteEvent) error) error {
		_ = emit(admin.RouteEvent{Event: admin.EventResync})
		return errors.New("table closed")
	}
	if err := c.WatchRoutes(t.Context(), admin.WatchQuery{}, never); !admin.IsUnavailable(err) || !strings.Contains(err.Error(), "table closed") {
		t.Errorf("WatchRoutes = %v", err)
	}
	b.watch = func(context.Context, admin.WatchQuery, func(admin.RouteEvent) error) error { panic("boom") }
	if err := c.WatchRoutes(t.Context(), admin.WatchQuery{}, never); err == nil || admin.IsUnreachable(err) {
		t.Errorf("WatchRoutes = %v", err)
	}
	if len(log.lines(t, "admin handler panicked")) != 1 {
		t.Error("the panic was not logged")
	}
}

// TestWatchSlowReader: a reader that does not read is disconnected, and the service's watch ends.
func TestWatchSlowReader(t *testing.T) {
	ended := make(chan struct{})
	b := &stub{}
	b.watch = func(_ context.Context, _ admin.WatchQuery, emit func(admin.RouteEvent) error) error {
		defer close(ended)
		ev := admin.RouteEvent{Event: admin.EventSet, Client: strings.Repeat("x", 255)}
		for {
			if err := emit(ev); err != nil {
				return err
			}
		}
	}
	s := start(t, b, func(c *config) { c.WriteTimeout = 50 * time.Millisecond })
	conn, err := net.Dial("tcp", s.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, _ = fmt.Fprintf(conn, "GET /v1/routes/watch HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\n\r\n", testToken)
	select {
	case <-ended:
	case <-time.After(patience):
		t.Fatal("a reader that does not read keeps the watch open")
	}
}

// TestWatchSurvivesBrokenStreams: a line that is not an event causes an error. It neither blocks
// the client nor counts as an event.
func TestWatchSurvivesBrokenStreams(t *testing.T) {
	for _, tt := range []struct{ name, body, want string }{
		{"cut in a line", `{"event":"set","cli`, "broke"},
		{"ends without an end", `{"event":"heartbeat"}` + "\n", "broke"},
		{"no JSON", "hello\n", "cannot be read"},
		{"endless line", strings.Repeat("x", 100<<10), "too long"},
	} {
		addr := serveFunc(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(tt.body)) })
		err := dial(t, addr).WatchRoutes(t.Context(), admin.WatchQuery{}, func(ev admin.RouteEvent) error { return fmt.Errorf("event %+v", ev) })
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
	// Events of a newer node pass with their known fields.
	body := `{"event":"later","client":"a","index":"5","more":[1]}` + "\n" + `{"event":"end","reason":"r"}` + "\n"
	addr := serveFunc(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(body)) })
	var got []string
	err := dial(t, addr).WatchRoutes(t.Context(), admin.WatchQuery{}, func(ev admin.RouteEvent) error { got = append(got, ev.Event); return nil })
	if !admin.IsUnavailable(err) || len(got) != 1 || got[0] != "later" {
		t.Errorf("%v %v", got, err)
	}
}
