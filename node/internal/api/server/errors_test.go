package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/testdata/kit/tier"
)

func serveFunc(t testing.TB, f http.HandlerFunc) (addr string) {
	t.Helper()
	s := httptest.NewServer(f)
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// deadAddr is an address without a listener.
func deadAddr(t testing.TB) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	return ln.Addr().String()
}

// TestErrorsCrossTheWire: the client gets the service's error with the same status, code, text and
// hint.
func TestErrorsCrossTheWire(t *testing.T) {
	b := &stub{}
	s, c := pair(t, b)
	for _, tt := range []struct {
		err    error
		http   int
		status admin.Status
		code   wire.Code
		text   string
		hint   string
	}{
		{admin.Errorf(admin.StatusNotFound, "no node %q", "n9").WithHint("see imctl node list"), 404, admin.StatusNotFound, 0, `no node "n9"`, "see imctl node list"},
		{admin.Errorf(admin.StatusConflict, "last voter"), 409, admin.StatusConflict, wire.Refused, "last voter", ""},
		{&admin.Error{Status: admin.StatusBadRequest, Text: "cursor"}, 400, admin.StatusBadRequest, wire.BadRequest, "cursor", ""},
		{&admin.Error{Code: wire.NoQuorum, Text: "1 of 3"}, 503, admin.StatusUnavailable, wire.NoQuorum, "1 of 3", hints[wire.NoQuorum]},
		{wire.Errorf(wire.Unavailable, "no leader"), 503, admin.StatusUnavailable, wire.Unavailable, "no leader", hints[wire.Unavailable]},
		{&wire.Error{Code: wire.NotReady}, 503, admin.StatusUnavailable, wire.NotReady, "not_ready", hints[wire.NotReady]},
		{wire.Errorf(wire.Unknown, "leader changed"), 504, admin.StatusTimeout, wire.Unknown, "leader changed", readHint},
		{wire.Errorf(wire.Refused, "is up"), 409, admin.StatusConflict, wire.Refused, "is up", ""},
		{wire.Errorf(wire.Overloaded, "queue"), 429, admin.StatusOverloaded, wire.Overloaded, "queue", ""},
		{fmt.Errorf("propose: %w", wire.Errorf(wire.NotMember, "gone")), 404, admin.StatusNotFound, wire.NotMember, "gone", ""},
		{fmt.Errorf("read: %w", context.DeadlineExceeded), 504, admin.StatusTimeout, wire.Timeout, "no answer in time", readHint},
		{errors.New("disk on fire"), 500, admin.StatusInternal, wire.Internal, "disk on fire", ""},
		{&admin.Error{Status: "made-up", Text: "x"}, 500, admin.StatusInternal, 0, "x", ""},
		{&admin.Error{Status: admin.StatusUnreachable, Text: "x"}, 500, admin.StatusInternal, 0, "x", ""},
	} {
		b.err = tt.err
		_, err := c.Nodes(t.Context())
		var e *admin.Error
		if !errors.As(err, &e) || e.Status != tt.status || e.Code != tt.code || e.Text != tt.text || e.Hint != tt.hint {
			t.Errorf("%v came back as %#v", tt.err, err)
		}
		if code, body, _ := raw(t, s, "GET", "/v1/nodes", ""); code != tt.http {
			t.Errorf("%v: HTTP %d %s", tt.err, code, body)
		}
	}
	b.err = wire.Errorf(wire.Timeout, "late")
	var e *admin.Error
	if _, err := c.Leave(t.Context(), "n1"); !errors.As(err, &e) || e.Hint != hints[wire.Timeout] {
		t.Errorf("a change that may have happened: %v", err)
	}
	b.err = admin.Errorf(admin.StatusNotFound, "x")
	_, body, h := raw(t, s, "GET", "/v1/nodes", "")
	if want := `{"error":{"code":0,"reason":"not_found","message":"x"}}` + "\n"; body != want || h.Get("Content-Type") != "application/json" {
		t.Errorf("%s %v", body, h)
	}
}

// TestEveryCodeHasAStatus: no code becomes "internal" by oversight.
func TestEveryCodeHasAStatus(t *testing.T) {
	// Codes that are no errors, or that only a client's session gets.
	internal := map[wire.Code]bool{
		wire.None: true, wire.Delivered: true, wire.Accepted: true, wire.OK: true, wire.Internal: true, wire.Bye: true, wire.Kicked: true,
		wire.IdleTimeout: true, wire.SlowReader: true, wire.Joined: true, wire.Left: true, wire.GroupClosed: true, wire.Stored: true,
	}
	for code := range wire.Code(1000) {
		unknown := strings.HasPrefix(code.String(), "code_")
		if got := statusOf(code); !unknown && (got == admin.StatusInternal) != internal[code] {
			t.Errorf("%s: %s", code, got)
		}
	}
}

func TestNetworkErrorsSayWhatToDo(t *testing.T) {
	dead := deadAddr(t)
	_, err := dial(t, dead).Nodes(t.Context())
	if want := "no node answers at " + dead + " (is it running? see imctl dev, or name another node with --addr)"; err == nil || err.Error() != want || !admin.IsUnreachable(err) {
		t.Errorf("%v\nwant %s", err, want)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0") // answers like a node's port for clients
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() { // ends with the listener
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = c.Read(make([]byte, 1))
			_, _ = c.Write([]byte("\x00\x00\x00\x01\xa3"))
			_ = c.Close()
		}
	}()
	if _, err := dial(t, l.Addr().String()).Nodes(t.Context()); err == nil || !strings.Contains(err.Error(), "does not speak HTTP (is this the admin address") {
		t.Errorf("another port: %v", err)
	}
	dead2 := deadAddr(t)
	_, err = dial(t, dead, dead2).Nodes(t.Context())
	if !admin.IsUnreachable(err) || !strings.Contains(err.Error(), dead+", "+dead2) {
		t.Errorf("two dead addresses: %v", err)
	}
	_, err = dial(t, "no.such.host.invalid:7903").Nodes(t.Context())
	if !admin.IsUnreachable(err) || !strings.Contains(err.Error(), "cannot be resolved") {
		t.Errorf("unknown name: %v", err)
	}
	other := serveFunc(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<html>hello") })
	if _, err := dial(t, other).Nodes(t.Context()); err == nil || !strings.Contains(err.Error(), "admin address") {
		t.Errorf("another server: %v", err)
	}
	proxy := serveFunc(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "upstream", http.StatusBadGateway) })
	if _, err := dial(t, proxy).Nodes(t.Context()); !admin.IsUnavailable(err) || !strings.Contains(err.Error(), "502") {
		t.Errorf("a proxy: %v", err)
	}
	cut := serveFunc(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	if _, err := dial(t, cut).Nodes(t.Context()); !admin.IsUnreachable(err) || !strings.Contains(err.Error(), "broke") {
		t.Errorf("a cut connection: %v", err)
	}
	for _, addr := range []string{"", "host", "ftp://h:1", "h:1/path", "user@h:1", "http://h"} {
		if _, err := admin.NewClient(admin.ClientConfig{Addrs: []string{addr}}); !admin.IsBadRequest(err) {
			t.Errorf("address %q: %v", addr, err)
		}
	}
	if _, err := admin.NewClient(admin.ClientConfig{}); err == nil || !strings.Contains(err.Error(), "imctl dev") {
		t.Errorf("no address: %v", err)
	}
}

func TestClientGivesUpByContext(t *testing.T) {
	b := &stub{onCall: func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }}
	_, c := pair(t, b)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := c.Nodes(ctx); !admin.IsTimeout(err) || !strings.Contains(err.Error(), "--timeout") {
		t.Errorf("Nodes = %v", err)
	}
	ctx, cancel = context.WithCancel(t.Context())
	time.AfterFunc(20*time.Millisecond, cancel)
	if _, err := c.Nodes(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("Nodes = %v", err)
	}
}

// TestSeveralAddresses: some failures make the client ask the next node, depending on the call.
func TestSeveralAddresses(t *testing.T) {
	tier.Long(t, "waits in real time")
	good := filled(&stub{})
	gs := start(t, good, nil)

	t.Run("dead first", func(t *testing.T) {
		dead := deadAddr(t)
		var tried atomic.Int32
		c, err := admin.NewClient(admin.ClientConfig{
			Addrs: []string{dead, gs.Addr()}, Token: testToken,
			DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
				if addr == dead {
					tried.Add(1)
				}
				return new(net.Dialer).DialContext(ctx, network, addr)
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.Nodes(t.Context()); err != nil {
			t.Error(err)
		}
		if _, err := c.CreateToken(t.Context(), admin.JoinTokenRequest{}); err != nil {
			t.Error(err)
		}
		if tried.Load() != 1 {
			t.Error("the last address that answered is not used first")
		}
		c = dial(t, deadAddr(t), gs.Addr())
		if _, err := c.CreateToken(t.Context(), admin.JoinTokenRequest{}); err != nil {
			t.Errorf("a change at a dead address first: %v", err)
		}
	})
	t.Run("unavailable first", func(t *testing.T) {
		bad := start(t, &stub{err: wire.Errorf(wire.NoQuorum, "cut off")}, nil)
		c := dial(t, bad.Addr(), gs.Addr())
		if _, err := c.Kick(t.Context(), wire.ClientID{ID: "bob"}, ""); err != nil {
			t.Error(err)
		}
	})
	t.Run("an answer counts more than silence", func(t *testing.T) {
		bad := start(t, &stub{err: wire.Errorf(wire.NoQuorum, "cut off")}, nil)
		for _, addrs := range [][]string{{bad.Addr(), deadAddr(t)}, {deadAddr(t), bad.Addr()}} {
			if _, err := dial(t, addrs...).Nodes(t.Context()); !admin.IsUnavailable(err) {
				t.Error(err)
			}
		}
	})
	t.Run("refusals are final", func(t *testing.T) {
		bad := start(t, &stub{err: admin.Errorf(admin.StatusConflict, "no")}, nil)
		before := good.count()
		if _, err := dial(t, bad.Addr(), gs.Addr()).Promote(t.Context(), "n1"); !admin.IsConflict(err) || good.count() != before {
			t.Error(err)
		}
	})
	t.Run("stopped first", func(t *testing.T) {
		// The listener accepts connections and never answers, like a process under SIGSTOP.
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
		defer cancel()
		if _, err := dial(t, ln.Addr().String(), gs.Addr()).Nodes(ctx); err != nil {
			t.Errorf("a question: %v", err)
		}
		c, err := admin.NewClient(admin.ClientConfig{Addrs: []string{ln.Addr().String(), gs.Addr()}, Token: testToken})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.CreateToken(t.Context(), admin.JoinTokenRequest{}); err != nil {
			t.Errorf("a change: %v", err)
		}
	})
	t.Run("another cluster", func(t *testing.T) {
		other := start(t, &stub{}, func(c *config) { c.Cluster = "b" })
		ours := start(t, &stub{}, func(c *config) { c.Cluster = "a" })
		c, err := admin.NewClient(admin.ClientConfig{Addrs: []string{other.Addr(), ours.Addr()}, Token: testToken, Cluster: "a"})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.CreateToken(t.Context(), admin.JoinTokenRequest{}); err != nil {
			t.Errorf("the second address is a node of the cluster: %v", err)
		}
		if got := other.cfg.stub().count(); got != 0 {
			t.Errorf("the other cluster got %d calls", got)
		}
	})
	t.Run("cut off halfway", func(t *testing.T) {
		var asked atomic.Int32
		cut := serveFunc(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/healthz" {
				return
			}
			asked.Add(1)
			panic(http.ErrAbortHandler)
		})
		before := good.count()
		_, err := dial(t, cut, gs.Addr()).CreateToken(t.Context(), admin.JoinTokenRequest{})
		if !admin.IsUnreachable(err) || good.count() != before || asked.Load() != 1 {
			t.Errorf("a token was made twice although the first outcome was unknown: %v", err)
		}
		if _, err := dial(t, cut, gs.Addr()).Drain(t.Context(), "n1", false); err != nil {
			t.Errorf("a drain may be repeated: %v", err)
		}
	})
}
