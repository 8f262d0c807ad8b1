package server

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/internal/api"
)

func TestPanicIsAnAnswer(t *testing.T) {
	var log logBuffer
	b := &stub{onCall: func(context.Context) error { panic("boom") }}
	s := start(t, b, func(c *config) { c.Logger = log.logger() })
	c := dial(t, s.Addr())
	var e *admin.Error
	if _, err := c.Drain(t.Context(), "n1", false); !errors.As(err, &e) || e.Status != admin.StatusInternal || strings.Contains(err.Error(), "boom") {
		t.Errorf("Drain = %v", err)
	}
	lines := log.lines(t, "admin handler panicked")
	if len(lines) != 1 || lines[0]["panic"] != "boom" || !strings.Contains(lines[0]["stack"].(string), "TestPanicIsAnAnswer") {
		t.Errorf("%v", lines)
	}
	if a := log.lines(t, "audit"); len(a) != 1 || a[0]["result"] != "internal" {
		t.Errorf("audit: %v", a)
	}
	b.mu.Lock()
	b.onCall = nil
	b.mu.Unlock()
	if _, err := c.Nodes(t.Context()); err != nil {
		t.Errorf("afterwards: %v", err)
	}
}

// TestTooManyCalls: above the limit, calls are refused at once. Health is still answered.
func TestTooManyCalls(t *testing.T) {
	entered, release := make(chan struct{}), make(chan struct{})
	b := &stub{onCall: func(context.Context) error { entered <- struct{}{}; <-release; return nil }}
	s := start(t, b, func(c *config) { c.MaxCalls = 1 })
	c := dial(t, s.Addr())
	done := make(chan error, 1)
	go func() { _, err := c.Nodes(context.Background()); done <- err }()
	<-entered
	code, body, h := raw(t, s, "GET", "/v1/nodes", "")
	if code != http.StatusTooManyRequests || h.Get("Retry-After") == "" || !strings.Contains(body, `"overloaded"`) {
		t.Errorf("%d %s", code, body)
	}
	if code, _, _ := raw(t, s, "GET", "/healthz", ""); code != 200 {
		t.Errorf("healthz: %d", code)
	}
	close(release)
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// TestCloseLetsCallsFinish: later calls are refused.
func TestCloseLetsCallsFinish(t *testing.T) {
	entered, release := make(chan struct{}), make(chan struct{})
	b := &stub{fillResults: true, onCall: func(context.Context) error { close(entered); <-release; return nil }}
	s := unopened(t, b, nil)
	if err := s.Close(t.Context()); err != nil {
		t.Errorf("close before open: %v", err)
	}
	s = unopened(t, b, nil)
	if err := s.Open(); err != nil {
		t.Fatal(err)
	}
	if err := s.Open(); err == nil {
		t.Error("opened twice")
	}
	addr := s.Addr()
	c := dial(t, addr)
	answered := make(chan error, 1)
	go func() {
		nodes, err := c.Nodes(context.Background())
		if err == nil && len(nodes) == 0 {
			err = fmt.Errorf("nodes: %v", nodes)
		}
		answered <- err
	}()
	<-entered
	closed := make(chan error, 1)
	go func() { closed <- s.Close(t.Context()) }()
	<-s.closing
	close(release)
	if err := <-answered; err != nil {
		t.Errorf("the in-flight call: %v", err)
	}
	if err := <-closed; err != nil {
		t.Errorf("close: %v", err)
	}
	if err := s.Close(t.Context()); err != nil {
		t.Errorf("close again: %v", err)
	}
	if _, err := c.Nodes(t.Context()); !admin.IsUnreachable(err) {
		t.Errorf("after close: %v", err)
	}
}

// TestCloseCutsOff: a call that does not end is cut off when Close's context ends.
func TestCloseCutsOff(t *testing.T) {
	entered := make(chan struct{})
	b := &stub{onCall: func(ctx context.Context) error { close(entered); <-ctx.Done(); return context.Cause(ctx) }}
	s := unopened(t, b, nil)
	if err := s.Open(); err != nil {
		t.Fatal(err)
	}
	c := dial(t, s.Addr())
	answered := make(chan error, 1)
	go func() { _, err := c.Nodes(context.Background()); answered <- err }()
	<-entered
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Close(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("close: %v", err)
	}
	if err := <-answered; err == nil {
		t.Error("the call that was cut off succeeded")
	}
}

// TestServiceSeesTheCallerGo: the service's context ends when the caller disconnects.
func TestServiceSeesTheCallerGo(t *testing.T) {
	entered, ended := make(chan struct{}), make(chan struct{})
	b := &stub{onCall: func(ctx context.Context) error { close(entered); <-ctx.Done(); close(ended); return ctx.Err() }}
	_, c := pair(t, b)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		_, err := c.ChangeSettings(ctx, admin.SettingsChange{TargetVoters: new(uint32(3))})
		done <- err
	}()
	<-entered
	cancel()
	select {
	case <-ended:
	case <-time.After(patience):
		t.Fatal("the service's context did not end")
	}
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// TestSlowRequests: a head or a body that does not arrive ends the connection, so no goroutine
// waits for ever.
func TestSlowRequests(t *testing.T) {
	b := &stub{}
	s := start(t, b, func(c *config) { c.HeaderTimeout, c.IdleTimeout = 50*time.Millisecond, 50*time.Millisecond })
	for _, start := range []string{
		"GET /v1/nodes HTTP/1.1\r\nHost: x\r\nX-",
		"POST /v1/messages HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer " + testToken + "\r\nContent-Length: 100\r\n\r\n{\"to\":",
		// refused before the body is read
		"POST /v1/messages HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n",
		"GET /healthz HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n",
	} {
		conn, err := net.Dial("tcp", s.Addr())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Write([]byte(start)); err != nil {
			t.Fatal(err)
		}
		if err := conn.SetReadDeadline(time.Now().Add(patience)); err != nil {
			t.Fatal(err)
		}
		r := bufio.NewReader(conn)
		for err == nil {
			_, err = r.ReadByte()
		}
		var ne net.Error
		if errors.As(err, &ne) && ne.Timeout() {
			t.Errorf("%q: the connection stays open", start)
		}
		_ = conn.Close()
	}
	if b.count() != 0 {
		t.Error("half a request reached the service")
	}
}

// TestIdleConnectionsGiveWay: a stranger who opens connections and says nothing locks nobody out.
// A call in flight keeps its connection.
func TestIdleConnectionsGiveWay(t *testing.T) {
	began, finish := make(chan struct{}), make(chan struct{})
	b := &stub{onCall: func(context.Context) error {
		close(began)
		<-finish
		return nil
	}}
	s := start(t, b, func(c *config) { c.MaxConns = 4 })
	called := make(chan error, 1)
	go func() {
		_, err := dial(t, s.Addr()).Nodes(t.Context())
		called <- err
	}()
	<-began
	var idle []net.Conn
	for range 20 {
		c, err := net.Dial("tcp", s.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		idle = append(idle, c)
	}
	if err := dial(t, s.Addr()).Healthy(t.Context()); err != nil {
		t.Errorf("a probe: %v", err)
	}
	_ = idle[0].SetReadDeadline(time.Now().Add(patience))
	if _, err := idle[0].Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the oldest idle connection stays open")
	}
	close(finish)
	if err := <-called; err != nil {
		t.Errorf("the call in flight: %v", err)
	}
}

// TestRoomForOperators: programs with API keys cannot take all slots for calls.
func TestRoomForOperators(t *testing.T) {
	began, finish := make(chan struct{}), make(chan struct{})
	b := &stub{onCall: func(context.Context) error {
		close(began)
		<-finish
		return nil
	}}
	s := start(t, b, func(c *config) {
		c.MaxCalls = 1
		c.stub().checkKey = func(string) (api.Key, bool) { return api.Key{ID: "k", Scopes: wire.ScopeSend}, true }
	})
	program := func() int {
		code, _, _ := raw(t, s, "POST", "/v1/messages", `{"to":"bob","payload":"x"}`, "Authorization", "Bearer "+admin.KeyPrefix+"x")
		return code
	}
	first := make(chan int, 1)
	go func() { first <- program() }()
	<-began
	if code := program(); code != http.StatusTooManyRequests {
		t.Errorf("a second call of a program: %d", code)
	}
	b.mu.Lock()
	b.onCall = nil
	b.mu.Unlock()
	if code, body, _ := raw(t, s, "GET", "/v1/nodes", ""); code != http.StatusOK {
		t.Errorf("an operator: %d %s", code, body)
	}
	close(finish)
	if code := <-first; code != http.StatusOK {
		t.Errorf("the first call: %d", code)
	}
}

// TestMessagesAreSummarised: a program that sends many messages does not fill the log.
func TestMessagesAreSummarised(t *testing.T) {
	var log logBuffer
	s := start(t, &stub{}, func(c *config) { c.Logger = log.logger() })
	c := dial(t, s.Addr())
	for range 20 {
		if _, err := c.Send(t.Context(), admin.SendRequest{To: "bob", Payload: new("x")}); err != nil {
			t.Fatal(err)
		}
		if code, _, _ := raw(t, s, "POST", "/v1/messages", "{}", "Authorization", "Bearer wrong"); code != http.StatusUnauthorized {
			t.Fatal(code)
		}
	}
	if n := len(log.lines(t, "audit")); n != 2 {
		t.Errorf("%d lines, want one for the messages and one for the refusals", n)
	}
	if n := s.Refused(); n != 20 {
		t.Errorf("%d refusals are counted, want 20", n)
	}
}

// TestNeedlessTokenIsQuiet: imctl asks for a token before each login. If the cluster needs none,
// the refusal is not logged as a problem. Other refusals of tokens are.
func TestNeedlessTokenIsQuiet(t *testing.T) {
	b := &stub{err: admin.Errorf(admin.StatusConflict, "clients need no token")}
	var log logBuffer
	c := dial(t, start(t, b, func(c *config) { c.Logger = log.logger() }).Addr())
	alice := wire.ClientID{ID: "alice"}
	if _, err := c.ClientToken(t.Context(), alice, 0, auth.Lists{}); !admin.IsConflict(err) {
		t.Error(err)
	}
	if a := log.lines(t, "audit"); len(a) != 0 {
		t.Errorf("audit: %v", a)
	}
	b.err = admin.Errorf(admin.StatusUnavailable, "no quorum")
	if _, err := c.ClientToken(t.Context(), alice, 0, auth.Lists{}); err == nil {
		t.Error("no error")
	}
	if a := log.lines(t, "audit"); len(a) != 1 || a[0]["level"] != "WARN" {
		t.Errorf("audit: %v", a)
	}
}

// TestEmptyScope: an unset variable in a script must not turn a group's rule into a wider one.
func TestEmptyScope(t *testing.T) {
	s := start(t, withService(t), nil)
	for _, c := range []struct {
		method, query, body string
		want                int
	}{
		{"PUT", "", `{"group":"","count":1}`, 400},
		{"PUT", "", `{"tenant":"acme","group":null,"count":1}`, 400},
		{"PUT", "", `{"tenant":"","count":1}`, 400},
		{"DELETE", "?group=", "", 400},
		{"DELETE", "?tenant=", "", 400},
		{"PUT", "", `{"tenant":"","group":"news","count":1}`, 200},
		{"PUT", "", `{"count":1}`, 200},
		{"DELETE", "", "", 200},
	} {
		if status, _, _ := raw(t, s, c.method, "/v1/store/rules"+c.query, c.body); status != c.want {
			t.Errorf("%+v: status %d", c, status)
		}
	}
}
