package gateway

import (
	"context"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport"
	"imroute/testdata/kit/wait"
)

func TestConfig(t *testing.T) {
	n := &fakeNode{}
	for want, c := range map[string]Config{
		"Backend":    {TCP: "127.0.0.1:0", DevMode: true},
		"Auth":       {Backend: n, TCP: "127.0.0.1:0"},
		"WS is":      {Backend: n, DevMode: true, TCP: "127.0.0.1:0", WS: "0.0.0.0:0"},
		"TCP is":     {Backend: n, DevMode: true, TCP: ":7000"},
		"TCP: ":      {Backend: n, DevMode: true, TCP: "localhost"},
		"Idle":       {Backend: n, DevMode: true, TCP: "localhost:0", Idle: time.Millisecond},
		"MaxPayload": {Backend: n, DevMode: true, TCP: "[::1]:0", MaxPayload: 1 << 30},
		"LoginRate":  {Backend: n, DevMode: true, TCP: "127.0.0.1:0", LoginRate: -1},
	} {
		if _, err := New(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q in %v", want, err)
		}
	}
}

func TestOpenFails(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	g, err := New(Config{Backend: &fakeNode{}, DevMode: true, TCP: "127.0.0.1:0", WS: l.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	if err := g.Open(t.Context(), Services{}); err == nil || !strings.Contains(err.Error(), "WebSocket") {
		t.Fatalf("%v", err)
	}
	if err := g.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	if tcp, _ := g.Addrs(); tcp != "" {
		t.Errorf("still listens on %s", tcp)
	}
}

// TestIdleCostsNothing: each of a thousand idle connections has at most one goroutine, no writer
// and no queue.
func TestIdleCostsNothing(t *testing.T) {
	const n = 1000
	clock := newManualClock() // no idle time-outs
	r := newRig(t, manual(clock, func(c *Config, _ *fakeNode) { c.WS = "" }))
	before := runtime.NumGoroutine()
	clients := make([]*tcpClient, n)
	var sessions []*Session
	for i := range clients {
		clients[i] = r.dial()
		f := loginFrame("c")
		f.Client += string(rune('a'+i%26)) + string(rune('a'+i/26%26)) + string(rune('a'+i/676))
		clients[i].send(f)
		expect(t, clients[i], wire.TypeWelcome)
		sessions = append(sessions, r.node.session(t, f.Client))
	}
	var wg sync.WaitGroup
	var rc receipts
	for i, s := range sessions { // send a message first, so that the session has memory to release
		m := message(uint64(i+1), wire.AckOwner, strings.Repeat("x", 1000))
		if code := s.deliverCode(m, &rc, nil); code != wire.None {
			t.Fatal(code)
		}
		wg.Go(func() {
			var f wire.Frame
			if err := clients[i].recv(&f); err != nil || f.ID != uint64(i+1) {
				t.Errorf("client %d: %+v %v", i, f, err)
			}
		})
	}
	wg.Wait()
	wait.Until(t, "all receipts", func() bool { k, _ := rc.count(); return k == n })
	wait.Until(t, "few goroutines", func() bool { return runtime.NumGoroutine() <= before+n })
	for _, s := range sessions {
		s.mu.Lock()
		if s.writer.writing || s.writer.dlv.chunks != nil || s.writer.dlv.cost != 0 || s.writer.ctl.chunks != nil || s.writer.ctl.cost != 0 || len(s.outcomes.unacked) != 0 {
			t.Fatalf("an idle session holds %+v %+v", s.writer.dlv, s.writer.ctl)
		}
		s.mu.Unlock()
		if s.conn.buffered() != 0 {
			t.Fatal("an idle session holds read bytes")
		}
	}
	if r.Count() != n {
		t.Errorf("%d sessions", r.Count())
	}
	seen := 0
	r.Sessions(func(*Session) bool { seen++; return seen < 10 })
	if seen != 10 {
		t.Errorf("visited %d", seen)
	}
	r.CloseAll(wire.Draining)
	for _, s := range sessions {
		select {
		case <-s.Fenced():
		default:
			t.Fatal("CloseAll returned before all were fenced")
		}
	}
	for _, c := range clients {
		c.hangUp()
	}
}

// TestCloseWaits: Close returns after all sessions have ended, whatever their state was.
func TestCloseWaits(t *testing.T) {
	began := make(chan struct{})
	r := newRig(t, func(_ *Config, n *fakeNode) {
		n.login = func(ctx context.Context, s *Session, _ func(time.Duration)) (wire.Epoch, error) {
			if s.Client().ID == "waits" {
				close(began)
				<-ctx.Done()
				return 0, context.Cause(ctx)
			}
			return 1, nil
		}
	})
	silent, talks, ws, full, waits := r.dial(), r.dial(), r.dialWS(), r.dial(), r.dial()
	_ = silent
	r.login(talks, "talks")
	r.login(ws, "ws")
	var rc receipts
	last := fill(t, r.login(full, "full"), &rc, wire.AckOwner)
	waits.send(loginFrame("waits"))
	<-began
	wait.Until(t, "all connections", func() bool { return r.Stats().Connections.Load() == 5 })
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := r.Close(ctx); err != nil {
		t.Fatal(err)
	}
	if n, twice := rc.count(); n != int(last) || twice != 0 {
		t.Errorf("%d receipts of %d, %d twice", n, last, twice)
	}
	if st := r.Stats(); st.Connections.Load() != 0 || r.Count() != 0 || st.Closes[wire.ShuttingDown].Load() != 3 {
		t.Errorf("%d connections, %d sessions, closes %v", st.Connections.Load(), r.Count(), st.Closes.Read())
	}
	expectKick(t, talks, wire.ShuttingDown)
	expectKick(t, waits, wire.ShuttingDown)
	if _, err := net.Dial("tcp", r.listeners[transport.TCP].Addr().String()); err == nil {
		t.Error("still listens")
	}
}

// TestCloseAwaitsRequests: http.Server.Close does not wait for handlers, but Gateway.Close must.
func TestCloseAwaitsRequests(t *testing.T) {
	entered := make(chan struct{})
	var ended atomic.Bool
	r := newRig(t, func(c *Config, _ *fakeNode) {
		c.Mux = http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
			close(entered)
			<-q.Context().Done()
			<-time.After(50 * time.Millisecond) // time for some cleanup
			ended.Store(true)
		})
	})
	_, addr := r.Addrs()
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		if res, err := http.Get("http://" + addr + "/"); err == nil {
			_ = res.Body.Close()
		}
	}()
	<-entered
	if err := r.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	if !ended.Load() {
		t.Error("a request is still being handled")
	}
	<-answered
}

func TestBye(t *testing.T) {
	both(t, nil, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		s := r.login(c, "bob")
		c.send(&wire.Frame{Type: wire.TypeBye})
		expectEnd(t, c)
		<-s.Done()
		if n := r.Stats().Closes.Read()[wire.Bye]; n != 1 {
			t.Errorf("%v", r.Stats().Closes.Read())
		}
		c = dial()
		s = r.login(c, "bob")
		c.hangUp()
		<-s.Done()
		if n := r.Stats().Closes.Read()[wire.ConnectionLost]; n != 1 {
			t.Errorf("%v", r.Stats().Closes.Read())
		}
	})
}
