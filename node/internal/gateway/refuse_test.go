package gateway

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"imroute/mesh/wire"
	"imroute/node/internal/transport"
	"imroute/testdata/kit/wait"
)

func TestRefusedLogins(t *testing.T) {
	token := func(id string) string { return token(t, wire.ClientID{ID: id}, time.Now(), time.Hour) }
	fail := atomic.Value{}
	both(t, func(c *Config, n *fakeNode) {
		checksTokens(t, c)
		n.login = func(context.Context, *Session, func(time.Duration)) (wire.Epoch, error) {
			return 0, fail.Load().(*wrapped)
		}
	}, func(t *testing.T, r *rig, dial func() client) {
		for _, x := range []struct {
			name   string
			change func(f *wire.Frame)
			err    error
			want   wire.Code
			text   string
		}{
			{"no token", func(f *wire.Frame) { f.Token = "" }, nil, wire.BadToken, "missing"},
			{"garbage", func(f *wire.Frame) { f.Token = "a.b.c" }, nil, wire.BadToken, "refused"},
			{"somebody else's", func(f *wire.Frame) { f.Token = token("carol") }, nil, wire.BadToken, "carol"},
			{"foreign tenant", func(f *wire.Frame) { f.Tenant = "other" }, nil, wire.BadToken, "tenant"},
			{"version", func(f *wire.Frame) { f.Version = 2 }, nil, wire.BadVersion, "speaks 1"},
			{"no instance", func(f *wire.Frame) { f.Instance = 0 }, nil, wire.ProtocolError, "instance"},
			{"bad id", func(f *wire.Frame) { f.Client = "a*" }, nil, wire.ProtocolError, "client"},
			{"node refuses", nil, wire.Errorf(wire.AlreadyOnline, "policy"), wire.AlreadyOnline, "policy"},
			{"node not ready", nil, wire.Errorf(wire.NotReady, "starting"), wire.NoQuorum, "starting"},
			{"node fails", nil, errors.New("disk on fire"), wire.Internal, "disk on fire"},
		} {
			fail.Store(&wrapped{x.err})
			c := dial()
			f := loginFrame("bob")
			f.Token = token("bob")
			if x.change != nil {
				x.change(f)
			}
			c.send(f)
			k := expectKick(t, c, x.want)
			if !strings.Contains(k.Text, x.text) {
				t.Errorf("%s: told %q", x.name, k.Text)
			}
			if (x.want.Class() == wire.RetryElsewhere) != (len(k.Addrs) > 0) || (x.want == wire.NoQuorum) != (k.RetryMS > 0) {
				t.Errorf("%s: alternatives %v, retry %d ms", x.name, k.Addrs, k.RetryMS)
			}
		}
		r.SetAccepting(false, wire.Draining)
		c := dial()
		c.send(loginFrame("bob")) // the token is not checked
		if k := expectKick(t, c, wire.Draining); len(k.Addrs) == 0 {
			t.Error("no alternatives while draining")
		}
		wait.Until(t, "all counted", func() bool {
			n := uint64(0)
			for _, k := range r.Stats().Logins.Read() {
				n += k
			}
			return n == 11
		})
	})
}

// wrapped gives all errors the same type, as atomic.Value requires.
type wrapped struct{ err error }

func (w *wrapped) Error() string { return w.err.Error() }
func (w *wrapped) Unwrap() error { return w.err }

// malformed lists invalid input on TCP: the bytes, and a part of the expected error text.
var malformed = []struct {
	name  string
	bytes string
	text  string
}{
	{"not our protocol", "GET / HTTP/1.1\r\n\r\n", "--client-ws"},
	{"oversized", "\xff\xff\xff\xff", "too large"},
	{"empty frame", "\x00\x00\x00\x00", "empty"},
	{"not a map", "\x00\x00\x00\x02\x01\x01", "malformed"},
	{"half a map", "\x00\x00\x00\x02\x01\xa1", "malformed"},
	{"not UTF-8", "\x00\x00\x00\x05\x01\xa1\x01\x61\xff", "UTF-8"},
	{"tag", "\x00\x00\x00\x03\x01\xc0\x00", "malformed"},
	{"ping first", "\x00\x00\x00\x02\x08\xa0", "want login"},
	{"type zero", "\x00\x00\x00\x02\x00\xa0", "want login"},
	{"unknown type", "\x00\x00\x00\x02\x63\xa0", "want login"},
	{"server's frame", "\x00\x00\x00\x02\x02\xa0", "want login"},
	{"login without fields", "\x00\x00\x00\x02\x01\xa0", "client is missing"},
}

func TestMalformedTCP(t *testing.T) {
	r := newRig(t, nil)
	well := r.dial()
	r.login(well, "well")
	for _, x := range malformed {
		c := r.dial()
		c.write([]byte(x.bytes))
		if k := expectKick(t, c, wire.ProtocolError); !strings.Contains(k.Text, x.text) {
			t.Errorf("%s: told %q, want %q in it", x.name, k.Text, x.text)
		}
	}
	cut := r.dial() // ends inside a frame
	cut.write([]byte("\x00\x00\x00\x10\xa1"))
	_ = cut.nc.(*net.TCPConn).CloseWrite()
	if k := expectKick(t, cut, wire.ProtocolError); !strings.Contains(k.Text, "inside a frame") {
		t.Errorf("cut short: told %q", k.Text)
	}
	wait.Until(t, "all counted", func() bool { return r.Stats().Logins.Read()[wire.ProtocolError] == uint64(len(malformed))+1 })
	well.send(&wire.Frame{Type: wire.TypePing}) // other connections continue
	expect(t, well, wire.TypePong)
}

func TestMalformedWebSocket(t *testing.T) {
	r := newRig(t, func(c *Config, _ *fakeNode) { c.MaxPayload = 10_000 })
	for name, x := range map[string][2]string{
		"not JSON":       {"hello", "JSON"},
		"an array":       {"[]", "JSON"},
		"not UTF-8":      {"{\"type\":\"\xff\"}", "UTF-8"},
		"no type":        {"{}", ""},
		"unknown type":   {`{"type":"frobnicate"}`, "type"},
		"bad number":     {`{"type":"login","instance":"x"}`, "instance"},
		"ping first":     {`{"type":"ping"}`, "want login"},
		"oversized":      {`{"type":"send","payload":"` + strings.Repeat("x", 40_000) + `"}`, "too large"},
		"large payload":  {`{"type":"send","to":"x","id":"1","payload":"` + strings.Repeat("x", 10_001) + `"}`, "too large"},
		"deeply nested":  {`{"type":` + strings.Repeat("[", 5000), "JSON"},
		"broken base64":  {`{"type":"send","to":"x","id":"1","payload_b64":"!"}`, "payload_b64"},
		"truncated text": {`{"type":"login"`, "JSON"},
	} {
		c := r.dialWS()
		c.write(x[0])
		if k := expectKick(t, c, wire.ProtocolError); !strings.Contains(k.Text, x[1]) {
			t.Errorf("%s: told %q, want %q in it", name, k.Text, x[1])
		}
	}
	c := r.dialWS()
	if err := c.ws.Write(t.Context(), 2, []byte(`{"type":"ping"}`)); err != nil {
		t.Fatal(err)
	}
	expectKick(t, c, wire.ProtocolError)
}

func TestOutOfPlace(t *testing.T) {
	both(t, func(c *Config, _ *fakeNode) { c.MaxPayload = 1000 }, func(t *testing.T, r *rig, dial func() client) {
		for name, f := range map[string]*wire.Frame{
			"second login": loginFrame("bob"),
			"deliver":      {Type: wire.TypeDeliver, From: "x", Instance: 1, ID: 1, Epoch: 1},
			"pong":         {Type: wire.TypePong},
			"ack of none":  {Type: wire.TypeAck},
		} {
			c := dial()
			r.login(c, "bob")
			c.send(f)
			if k := expectKick(t, c, wire.ProtocolError); k.Text == "" {
				t.Errorf("%s: told nothing", name)
			}
		}
		wait.Until(t, "all counted", func() bool { return r.Stats().Closes.Read()[wire.ProtocolError] == 4 })
	})
}

func TestAdmission(t *testing.T) {
	clock := newManualClock()
	both(t, manual(clock, func(c *Config, _ *fakeNode) { c.LoginRate = 1 }), func(t *testing.T, r *rig, dial func() client) {
		r.login(dial(), "a")
		r.login(dial(), "b")
		c := dial()
		if k := expectKick(t, c, wire.Busy); k.RetryMS < 500 || k.RetryMS > 30_000 || len(k.Addrs) != 1 {
			t.Errorf("%+v", k)
		}
		clock.mu.Lock()
		clock.now = clock.now.Add(time.Second)
		clock.mu.Unlock()
		r.login(dial(), "c")
		wait.Until(t, "three logins and one refusal to be counted", func() bool {
			st := r.Stats()
			return st.Drops()[DropAdmission] == 1 && st.Logins[wire.Busy].Load() == 1 && st.Logins[wire.OK].Load() == 3
		})
	})
}

func TestMaxSessions(t *testing.T) {
	both(t, func(c *Config, _ *fakeNode) { c.MaxSessions = 1 }, func(t *testing.T, r *rig, dial func() client) {
		first := dial()
		s := r.login(first, "a")
		expectKick(t, dial(), wire.Busy)
		first.hangUp()
		<-s.Done()
		r.login(dial(), "b")
	})
}

// TestAdmissionOverTLS: a refused client is told why, although that costs a handshake.
func TestAdmissionOverTLS(t *testing.T) {
	cert := selfSigned(t)
	r := newRig(t, func(c *Config, _ *fakeNode) {
		c.clock = newManualClock()
		c.LoginRate = 1
		c.TLS = &tls.Config{Certificates: []tls.Certificate{cert}}
	})
	r.tls = &tls.Config{InsecureSkipVerify: true}
	r.login(r.dial(), "a")
	r.login(r.dial(), "b")
	_, addr := r.Addrs()
	ws, _, err := websocket.Dial(t.Context(), "wss://"+addr+transport.PathWS, &websocket.DialOptions{
		Subprotocols: []string{Subprotocol}, HTTPClient: &http.Client{Transport: &http.Transport{TLSClientConfig: r.tls}},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []client{r.dial(), &wsClient{t, ws}} {
		c.send(loginFrame("c"))
		if k := expectKick(t, c, wire.Busy); k.RetryMS == 0 {
			t.Errorf("%+v", k)
		}
	}
}

// FuzzFirstFrameTCP sends any bytes to a connection. The gateway must end this connection
// without an effect on others.
func FuzzFirstFrameTCP(f *testing.F) {
	for _, x := range malformed {
		f.Add([]byte(x.bytes))
	}
	f.Add(wire.AppendFrame(wire.AppendFrame(nil, loginFrame("bob")), &wire.Frame{Type: wire.TypeSend, To: "x", ID: 1}))
	f.Fuzz(func(t *testing.T, b []byte) {
		in, out := net.Pipe()
		c := newTCPConn(out, nil)
		fuzzSession(t, c, func() {
			_ = in.SetDeadline(time.Now().Add(patience))
			go func() {
				_, _ = in.Write(b)
				_ = in.Close()
			}()
		})
		if len(b) >= 4 && binary.BigEndian.Uint32(b) > 10_000+wire.MaxHeader && c.buffered() > 64<<10 {
			t.Error("a lying length made it buffer")
		}
	})
}

// fuzzSession runs one session over c from start to end.
func fuzzSession(t *testing.T, c conn, feed func()) {
	n := &fakeNode{logins: map[*Session]int{}, closed: map[*Session]int{}, bySess: map[wire.ClientID]*Session{}}
	n.send = func(s *Session, f *wire.Frame) {
		if f.To == "" || f.ID == 0 {
			t.Errorf("not validated: %+v", f)
		}
	}
	cfg := Config{TCP: "127.0.0.1:0", DevMode: true, Backend: n, MaxPayload: 10_000, tuning: defaultTuning}
	cfg.kickTimeout = 10 * time.Millisecond
	g, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	g.SetAccepting(true, wire.None)
	feed()
	g.admit(c)
	g.wg.Wait()
	for s := range n.logins {
		if s.Client().Validate() != nil || s.ID().Instance == 0 || n.closed[s] != 1 {
			t.Errorf("logged in: %v %v, closed %d times", s.Client(), s.ID(), n.closed[s])
		}
	}
	if err := g.Close(t.Context()); err != nil {
		t.Error(err)
	}
}
