package gateway

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"
	"go.uber.org/goleak"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/transport"
	"imroute/testdata/kit/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const patience = 3 * time.Minute

// manualClock moves only by advance and jump.
type manualClock struct {
	mu     sync.Mutex
	now    time.Time
	timers []*manualTimer
}

type manualTimer struct {
	c  *manualClock
	at time.Time // zero: off
	f  func()
}

func newManualClock() *manualClock {
	return &manualClock{now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
}

func (c *manualClock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

func (c *manualClock) AfterFunc(d time.Duration, f func()) timer {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := &manualTimer{c, c.now.Add(d), f}
	c.timers = append(c.timers, t)
	return t
}

func (c *manualClock) hasTimerIn(d time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.timers, func(t *manualTimer) bool { return t.at.Equal(c.now.Add(d)) })
}

func (t *manualTimer) set(at time.Time) (was bool) {
	was, t.at = !t.at.IsZero(), at
	return was
}

func (t *manualTimer) Reset(d time.Duration) bool {
	t.c.mu.Lock()
	defer t.c.mu.Unlock()
	return t.set(t.c.now.Add(d))
}

func (t *manualTimer) Stop() bool {
	t.c.mu.Lock()
	defer t.c.mu.Unlock()
	return t.set(time.Time{})
}

// advance moves the clock in ticks. The functions of expired timers have returned when advance
// returns.
func (c *manualClock) advance(d time.Duration) {
	for ; d > 0; d -= tick {
		c.jump(min(tick, d))
	}
}

// jump moves the clock in one step, as after a suspension.
func (c *manualClock) jump(d time.Duration) {
	c.mu.Lock()
	c.now = c.now.Add(d)
	var due []*manualTimer
	for _, t := range c.timers {
		if !t.at.IsZero() && !t.at.After(c.now) {
			t.at = time.Time{}
			due = append(due, t)
		}
	}
	c.mu.Unlock()
	for _, t := range due {
		t.f()
	}
}

// fakeNode is a Backend. Tests set its hooks before the gateway opens.
type fakeNode struct {
	alone atomic.Bool // it knows no other node

	login func(ctx context.Context, s *Session, waiting func(time.Duration)) (wire.Epoch, error)
	send  func(s *Session, f *wire.Frame)

	instances chan ondemand.Instance // gets the kinds that clients declare
	others    int                    // nodes that take clients
	cutOff    atomic.Bool
	fenced    atomic.Bool // NoteFenced was called

	mayNot   atomic.Bool // true: the node has no lease
	mayCount atomic.Int64
	mayHook  atomic.Pointer[func(n int64) bool]
	lease    atomic.Pointer[func() time.Duration] // what is left; replaces the other fields if set

	mu     sync.Mutex
	epoch  wire.Epoch
	logins map[*Session]int
	closed map[*Session]int
	bySess map[wire.ClientID]*Session
}

func (n *fakeNode) Login(ctx context.Context, s *Session, _ *wire.Frame, waiting func(time.Duration)) (wire.Epoch, error) {
	n.mu.Lock()
	n.logins[s]++
	n.epoch++
	e := n.epoch
	n.bySess[s.Client()] = s
	n.mu.Unlock()
	if n.login != nil {
		return n.login(ctx, s, waiting)
	}
	return e, nil
}

func (n *fakeNode) Send(s *Session, f *wire.Frame) {
	if n.send != nil {
		n.send(s, f)
	}
}

func (n *fakeNode) Join(s *Session, group string, id uint64) {
	s.Result(id, wire.Joined, "", "in "+group)
}

func (n *fakeNode) Serve(s *Session, service string, limit int, id uint64) {
	s.Result(id, wire.Joined, service, "")
}

func (n *fakeNode) Unserve(s *Session, service string, id uint64) {
	s.Result(id, wire.Left, service, "")
}

func (n *fakeNode) Watch(s *Session, f *wire.Frame) {
	for _, c := range f.IDs {
		if f.Type == wire.TypeWatch {
			s.Presence(&wire.Frame{Type: wire.TypePresence, Client: c})
		}
	}
	s.Result(f.ID, wire.OK, f.To, "")
}

// Stored answers all frames but those to "nobody".
func (n *fakeNode) Stored(s *Session, f *wire.Frame) {
	if f.To != "nobody" {
		s.Ended(f.ID, wire.Outcome{Code: wire.OK})
	}
}

func (n *fakeNode) Leave(s *Session, group string, id uint64) {
	s.Result(id, wire.Left, "", "out of "+group)
}

func (n *fakeNode) Closed(s *Session) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed[s]++
}

func (n *fakeNode) LeaseLeft() time.Duration {
	if left := n.lease.Load(); left != nil {
		return (*left)()
	}
	k := n.mayCount.Add(1)
	may := !n.mayNot.Load()
	if h := n.mayHook.Load(); h != nil {
		may = (*h)(k)
	}
	if !may {
		return 0
	}
	return time.Hour
}

func (*fakeNode) Ready(*Session)                {}
func (*fakeNode) Handled(*Session, *wire.Frame) {}

func (*fakeNode) ScreensMessages(*Session) bool { return false }

func (n *fakeNode) Alternatives(transport string) []string {
	if n.alone.Load() {
		return nil
	}
	return []string{transport + ".other:1"}
}

func (n *fakeNode) NodeName() string { return "n1" }

// session returns the session of a logged-in client.
func (n *fakeNode) session(t *testing.T, id string) *Session {
	t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.bySess[wire.ClientID{ID: id}]
	if s == nil {
		t.Fatalf("%s never logged in", id)
	}
	return s
}

// receipts records the receipts of Deliver.
type receipts struct {
	mu   sync.Mutex
	got  map[uint64]wire.Code
	more int // number of repeated receipts
}

func (r *receipts) Receipt(_ wire.ClientID, ref uint64, code wire.Code) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.got == nil {
		r.got = make(map[uint64]wire.Code)
	}
	if _, twice := r.got[ref]; twice {
		r.more++
	}
	r.got[ref] = code
}

func (r *receipts) of(ref uint64) wire.Code {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.got[ref]
}

func (r *receipts) count() (n, twice int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.got), r.more
}

func (r *receipts) wait(t *testing.T, ref uint64, want wire.Code) {
	t.Helper()
	wait.Until(t, "a receipt", func() bool { return r.of(ref) != wire.None })
	if got := r.of(ref); got != want {
		t.Fatalf("receipt %d is %v, want %v", ref, got, want)
	}
}

// rig is a gateway with a fake node.
type rig struct {
	*Gateway
	t    *testing.T
	node *fakeNode
	tls  *tls.Config // for clients
}

func newRig(t *testing.T, change func(c *Config, n *fakeNode)) *rig {
	t.Helper()
	n := &fakeNode{logins: map[*Session]int{}, closed: map[*Session]int{}, bySess: map[wire.ClientID]*Session{}}
	c := Config{TCP: "127.0.0.1:0", WS: "127.0.0.1:0", DevMode: true, Backend: n, tuning: defaultTuning}
	c.kickTimeout = 2 * time.Second
	c.queueBurst = 0 // so that a queue has the same size on every system
	if change != nil {
		change(&c, n)
	}
	g, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	if err := g.Open(t.Context(), n.services()); err != nil {
		t.Fatal(err)
	}
	g.SetAccepting(true, wire.None)
	r := &rig{Gateway: g, t: t, node: n}
	t.Cleanup(r.end)
	return r
}

// gone reports whether the session has ended and the gateway has forgotten it.
func (s *Session) gone() bool { return !s.g.Has(s) }

// Done returns a channel that is closed once the session is gone.
func (s *Session) Done() <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		for !s.gone() {
			time.Sleep(time.Millisecond)
		}
	}()
	return done
}

// writers counts the open sessions that have a writer goroutine.
func (r *rig) writers() (n int) {
	r.Sessions(func(s *Session) bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.writer.writing {
			n++
		}
		return true
	})
	return n
}

// end closes the gateway and checks conditions that hold after every test.
func (r *rig) end() {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := r.Close(ctx); err != nil {
		r.t.Errorf("close: %v", err)
	}
	r.node.mu.Lock()
	defer r.node.mu.Unlock()
	for s, n := range r.node.logins {
		if n != 1 || r.node.closed[s] != 1 {
			r.t.Errorf("%v: %d Login, %d Closed", s.Client(), n, r.node.closed[s])
		}
	}
	st := r.Stats()
	if r.Count() != 0 || st.Connections.Load() != 0 {
		r.t.Errorf("left behind: %d connections, %d sessions", st.Connections.Load(), r.Count())
	}
}

// client is a test client on either transport.
type client interface {
	send(f *wire.Frame)
	recv(f *wire.Frame) error
	hangUp()
}

type tcpClient struct {
	t  *testing.T
	nc net.Conn
}

func (r *rig) dial() *tcpClient {
	r.t.Helper()
	addr, _ := r.Addrs()
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = nc.Close() })
	if r.tls != nil {
		nc = tls.Client(nc, r.tls)
	}
	_ = nc.SetDeadline(time.Now().Add(2 * patience))
	return &tcpClient{r.t, nc}
}

func (c *tcpClient) send(f *wire.Frame) { c.write(wire.AppendFrame(nil, f)) }

func (c *tcpClient) write(b []byte) {
	c.t.Helper()
	if _, err := c.nc.Write(b); err != nil {
		c.t.Fatalf("write: %v", err)
	}
}

func (c *tcpClient) recv(f *wire.Frame) error {
	var head [4]byte
	if _, err := io.ReadFull(c.nc, head[:]); err != nil {
		return err
	}
	body := make([]byte, binary.BigEndian.Uint32(head[:]))
	if _, err := io.ReadFull(c.nc, body); err != nil {
		return err
	}
	if err := wire.DecodeFrame(body, f); err != nil {
		return err
	}
	return f.Validate(false)
}

func (c *tcpClient) hangUp() { _ = c.nc.Close() }

type wsClient struct {
	t  *testing.T
	ws *websocket.Conn
}

func (r *rig) dialWS() *wsClient {
	r.t.Helper()
	_, addr := r.Addrs()
	ws, res, err := websocket.Dial(r.t.Context(), "ws://"+addr+transport.PathWS, &websocket.DialOptions{Subprotocols: []string{Subprotocol}})
	if err != nil {
		r.t.Fatal(err)
	}
	if res.Body != nil {
		_ = res.Body.Close()
	}
	ws.SetReadLimit(8 << 20)
	r.t.Cleanup(func() { _ = ws.CloseNow() })
	return &wsClient{r.t, ws}
}

func (c *wsClient) send(f *wire.Frame) {
	c.t.Helper()
	b, err := wire.AppendFrameJSON(nil, f)
	if err != nil {
		c.t.Fatal(err)
	}
	c.write(string(b))
}

func (c *wsClient) write(text string) {
	c.t.Helper()
	if err := c.ws.Write(c.t.Context(), websocket.MessageText, []byte(text)); err != nil {
		c.t.Fatalf("write: %v", err)
	}
}

func (c *wsClient) recv(f *wire.Frame) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	defer cancel()
	_, b, err := c.ws.Read(ctx)
	if err != nil {
		return err
	}
	if err := wire.UnmarshalFrameJSON(b, f); err != nil {
		return err
	}
	return f.Validate(false)
}

func (c *wsClient) hangUp() { _ = c.ws.CloseNow() }

func loginFrame(id string) *wire.Frame {
	return &wire.Frame{Type: wire.TypeLogin, Client: id, Instance: wire.NewID(), Attempt: 1, Version: wire.ProtocolVersion}
}

// expect reads one frame and checks its type.
func expect(t *testing.T, c client, want wire.Type) *wire.Frame {
	t.Helper()
	var f wire.Frame
	if err := c.recv(&f); err != nil {
		t.Fatalf("want %v, got %v", want, err)
	}
	if f.Type != want {
		t.Fatalf("want %v, got %+v", want, f)
	}
	return &f
}

// expectKick skips frames up to a kick with the given code. Then the connection must end.
func expectKick(t *testing.T, c client, code wire.Code) *wire.Frame {
	t.Helper()
	f := expect(t, c, wire.TypeKick)
	if f.Code != code {
		t.Fatalf("kicked with %v (%s), want %v", f.Code, f.Text, code)
	}
	expectEnd(t, c)
	return f
}

func expectEnd(t *testing.T, c client) {
	t.Helper()
	var f wire.Frame
	if err := c.recv(&f); err == nil {
		t.Fatalf("want the end of the connection, got %+v", f)
	}
	c.hangUp()
}

// login logs a client in and returns it with its session.
func (r *rig) login(c client, id string) *Session {
	r.t.Helper()
	c.send(loginFrame(id))
	expect(r.t, c, wire.TypeWelcome)
	return r.node.session(r.t, id)
}

// both runs a test on each transport.
func both(t *testing.T, change func(c *Config, n *fakeNode), run func(t *testing.T, r *rig, dial func() client)) {
	t.Run("tcp", func(t *testing.T) {
		r := newRig(t, change)
		run(t, r, func() client { return r.dial() })
	})
	t.Run("ws", func(t *testing.T) {
		r := newRig(t, change)
		run(t, r, func() client { return r.dialWS() })
	})
	t.Run("binary ws", func(t *testing.T) {
		r := newRig(t, change)
		run(t, r, func() client { return r.dialBinaryWS() })
	})
}

// message makes a Forward of one sender instance.
func message(counter uint64, ack wire.AckMode, payload string) *wire.Forward {
	return &wire.Forward{To: "bob", From: "alice", Instance: 7, Counter: counter, Ack: ack, Ref: counter, Payload: []byte(payload)}
}

func (*fakeNode) Permit(context.Context, *Session) (*auth.Grants, error) { return nil, nil }
func (*fakeNode) Regranted(*Session)                                     {}
func (*fakeNode) Advertised(string) string                               { return "" }
