package gateway

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"imroute/mesh/wire"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/transport"
	"imroute/testdata/kit/wait"
)

// TestEveryRefusalIsAnswered: a crowd at a full node is larger than the spare places.
func TestEveryRefusalIsAnswered(t *testing.T) {
	r := newRig(t, func(c *Config, _ *fakeNode) { c.MaxSessions = 1 })
	r.login(r.dial(), "a")
	var crowd []*tcpClient
	for i := range sparePlaces + 50 {
		c := r.dial()
		c.send(loginFrame(fmt.Sprint(i)))
		crowd = append(crowd, c)
	}
	for _, c := range crowd {
		expectKick(t, c, wire.Busy)
	}
}

// TestBurstFromOneAddress: all clients of a proxy connect before the first one logs in.
func TestBurstFromOneAddress(t *testing.T) {
	const clients = 200
	both(t, func(c *Config, _ *fakeNode) { c.MaxSessions, c.handshakeTimeout = clients, patience }, func(t *testing.T, r *rig, dial func() client) {
		var all []client
		for range clients {
			all = append(all, dial())
		}
		for i, c := range all {
			r.login(c, fmt.Sprint(i))
		}
	})
}

// TestSilentConnectionsAreTold: who loses a place to a newcomer learns why, on both ports.
func TestSilentConnectionsAreTold(t *testing.T) {
	n := &fakeNode{logins: map[*Session]int{}, closed: map[*Session]int{}, bySess: map[wire.ClientID]*Session{}}
	cfg := Config{TCP: "127.0.0.1:0", WS: "127.0.0.1:0", DevMode: true, Backend: n, tuning: defaultTuning}
	cfg.handshakeTimeout = patience
	g, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	g.conns = guard.NewConns(2, 2)
	if err := g.Open(t.Context(), n.services()); err != nil {
		t.Fatal(err)
	}
	g.SetAccepting(true, wire.None)
	r := &rig{Gateway: g, t: t, node: n}
	t.Cleanup(r.end)

	silent := r.dial()
	_, ws := r.Addrs()
	silentHTTP, err := net.Dial("tcp", ws)
	if err != nil {
		t.Fatal(err)
	}
	defer silentHTTP.Close()
	wait.Until(t, "the silent one is accepted", func() bool { return r.Stats().Connections.Load() == 1 })
	r.login(r.dialWS(), "a")
	r.login(r.dial(), "b")
	expectKick(t, silent, wire.Busy)
	res, err := http.ReadResponse(bufio.NewReader(silentHTTP), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusServiceUnavailable || res.Header.Get("Retry-After") == "" {
		t.Errorf("%+v", res)
	}
}

// TestRefusalInTheOldForm: a client of the first release can read its `busy`.
func TestRefusalInTheOldForm(t *testing.T) {
	cert := selfSigned(t) // with TLS the gateway waits for the first frame, however slow the machine is
	r := newRig(t, func(c *Config, _ *fakeNode) {
		c.MaxSessions, c.TLS = 1, &tls.Config{Certificates: []tls.Certificate{cert}}
	})
	r.tls = &tls.Config{InsecureSkipVerify: true}
	r.login(r.dial(), "a")
	c := r.dial()
	c.write([]byte("\x00\x00\x00\x0c\xa5\x00\x01\x01\x61b\x05\x01\x06\x01\x12\x01"))
	answer, err := bufio.NewReader(c.nc).Peek(9)
	if want := "\x00\x0a\x09\x18"; err != nil || string(answer[5:]) != want { // type kick, then a code
		t.Errorf("%x, %v", answer, err)
	}
	c.hangUp()
}

// logLines collects a log.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func TestAllowedOrigins(t *testing.T) {
	log := make(logLines, 10)
	r := newRig(t, func(c *Config, _ *fakeNode) {
		checksTokens(t, c)
		c.AllowedOrigins, c.Mux = []string{"https://*.example.com"}, http.NotFoundHandler()
		c.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	})
	_, addr := r.Addrs()
	for _, x := range []struct {
		page, forwardedHost string
		status              int
		cors                bool
	}{
		{"https://app.example.com", "", http.StatusSwitchingProtocols, true},
		{"http://" + addr, "", http.StatusSwitchingProtocols, false},
		{"", "", http.StatusSwitchingProtocols, false},
		{"https://chat.example.org", "chat.example.org", http.StatusSwitchingProtocols, false},
		{"https://other.example.org", "chat.example.org", http.StatusForbidden, false},
		{"http://localhost:5173", "", http.StatusForbidden, false},
	} {
		header := http.Header{"Origin": {x.page}, "X-Forwarded-Host": {x.forwardedHost}}
		ws, res, err := websocket.Dial(t.Context(), "ws://"+addr+transport.PathWS, &websocket.DialOptions{Subprotocols: []string{Subprotocol}, HTTPHeader: header})
		if err == nil {
			_ = ws.CloseNow()
		}
		if res == nil || res.StatusCode != x.status {
			t.Errorf("%+v: %v", x, err)
		}
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr+"/v1/assign", nil)
		req.Header, req.Close = header, true
		if res, err = http.DefaultClient.Do(req); err != nil {
			t.Fatal(err)
		}
		_ = res.Body.Close()
		if got := res.Header.Get("Access-Control-Allow-Origin"); x.cors && got != x.page || !x.cors && got != "" {
			t.Errorf("%+v: readable for %q", x, got)
		}
	}
	if line := <-log; !strings.Contains(line, "https://other.example.org") || !strings.Contains(line, "--allowed-origins") {
		t.Errorf("the log says %s", line)
	}
	if n := r.Stats().Drops()[DropOrigin]; n != 2 {
		t.Errorf("%d refusals were counted", n)
	}
}
