package mesh

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/testdata/kit/wait"
)

// Both sides dial at the same moment, many times. They must agree on one working connection per
// kind.
func TestSimultaneousDialSettles(t *testing.T) {
	for range 8 {
		c := newCluster(t)
		a, b := c.start(1, impatient), c.start(2, impatient)
		var wg sync.WaitGroup
		for _, kind := range []wire.CallKind{wire.CallDetail, wire.CallRenew} {
			wg.Go(func() { _, _ = a.Call(testContext(t), 2, kind, nil) })
			wg.Go(func() { _, _ = b.Call(testContext(t), 1, kind, nil) })
		}
		wg.Wait()
		wait.Until(t, "one connection per kind, the same on both sides", func() bool {
			return agree(a, b) && !dialling(a, b) && !dialling(b, a) && agree(a, b)
		})
		for _, kind := range []wire.CallKind{wire.CallDetail, wire.CallRenew} {
			mustCall(t, a, 2, kind, "from a")
			mustCall(t, b, 1, kind, "from b")
		}
		if !agree(a, b) {
			t.Error("connections changed after they had settled")
		}
		closeMesh(t, a)
		closeMesh(t, b)
	}
}

// A peer that starts during a dial must not be told of voters that have left since the dial began.
func TestDialTellsThePresentStanding(t *testing.T) {
	c := newCluster(t)
	var present, heard atomic.Uint32
	a := c.start(1, configure(func(cfg *Config) {
		stubOf(cfg).standing = func(wire.NodeID) Standing { return Standing{Lineage: present.Load()} }
	}))
	c.start(2, configure(func(cfg *Config) {
		stubOf(cfg).heard = func(theirs Standing) { heard.Store(theirs.Lineage) }
	}))
	mine := a.hello(2, true)
	present.Store(7)
	if _, err := a.greet(testContext(t), 2, mine); err != nil || heard.Load() != 7 {
		t.Errorf("the peer has heard of lineage %d: %v", heard.Load(), err)
	}
}

// The higher node's dial begins first, but reaches the lower node only when that has its own connection.
func TestLateDialReplacesNothing(t *testing.T) {
	c := newCluster(t)
	var delayed atomic.Bool
	begun, proceed := make(chan struct{}), make(chan struct{})
	release := sync.OnceFunc(func() { close(proceed) })
	defer release()
	a, b := c.start(1), c.start(2, configure(func(cfg *Config) {
		stubOf(cfg).standing = func(wire.NodeID) Standing { // a dial asks for it before its first packet
			if delayed.Load() {
				begun <- struct{}{}
				<-proceed
			}
			return Standing{}
		}
	}))
	delayed.Store(true)
	b.Connect(1)
	for range kinds {
		<-begun
	}
	delayed.Store(false)
	a.Connect(2)
	wait.Until(t, "the lower node's connections", func() bool { return agree(a, b) })
	release()
	wait.Until(t, "the end of the late dials", func() bool { return !dialling(b, a) })
	if !agree(a, b) {
		t.Error("the nodes keep different connections")
	}
}

// dialling reports whether a dial is in progress. A slow one may still replace the peer's connection.
func dialling(from, to *Mesh) bool {
	for k := range kinds {
		s := from.peer(to.self).slots[k]
		s.mu.Lock()
		busy := s.diallingLocked()
		s.mu.Unlock()
		if busy {
			return true
		}
	}
	return false
}

// agree reports whether both sides hold the two ends of the same connections.
func agree(a, b *Mesh) bool {
	pa, pb := a.peer(b.self), b.peer(a.self)
	if pa == nil || pb == nil {
		return false
	}
	for k := range kinds {
		la, lb := pa.slots[k].current(), pb.slots[k].current()
		if la == nil || lb == nil || la.dialled == lb.dialled {
			return false
		}
		var keys [2][]byte
		for i, l := range []*link{la, lb} {
			state := l.conn.ConnectionState().TLS
			keys[i], _ = state.ExportKeyingMaterial("imroute test", nil, 16)
		}
		if len(keys[0]) == 0 || !bytes.Equal(keys[0], keys[1]) {
			return false
		}
	}
	return true
}

// The node with the lower id dials an outdated address, and this dial hangs. The node must
// accept the peer's connection meanwhile.
func TestIncomingBeatsHangingDial(t *testing.T) {
	c := newCluster(t)
	a := c.start(1)
	c.dir.set(2, deadPort(t))
	a.Connect(2)
	wait.Until(t, "a dial under way", func() bool {
		s := a.peer(2).slots[kindData]
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.diallingLocked()
	})
	var b *Mesh
	func() {
		old, _ := c.dir.lookup(2)
		b = c.start(2)
		c.dir.set(2, old)
	}()
	begun := time.Now()
	mustCall(t, b, 1, wire.CallDetail, "let me in")
	mustCall(t, a, 2, wire.CallDetail, "welcome")
	if d := time.Since(begun); d > testWait/2 {
		t.Errorf("took %v", d)
	}
}

func TestPeerRestarts(t *testing.T) {
	for _, samePort := range []bool{true, false} {
		c := newCluster(t)
		a := c.start(1, impatient)
		b := c.start(2)
		bind := "127.0.0.1:0"
		if samePort {
			bind = b.Addr().String()
		}
		callUntilAnswered(t, a, 2)
		before := a.Peers()[0].Traffic
		closeMesh(t, b)
		wait.Until(t, "the end of the connections", func() bool { return !a.Connected(2) })
		c.start(2, configure(func(c *Config) { c.Bind = bind }))
		wait.Until(t, "reconnected without being asked", func() bool { return a.Connected(2) })
		callUntilAnswered(t, a, 2)
		if now := a.Peers()[0].Traffic; before.Sent == 0 || before.Received == 0 || now.Sent <= before.Sent || now.Received <= before.Received {
			t.Errorf("traffic of all connections went from %+v to %+v", before, now)
		}
	}
}

// A killed peer does not close its connections. The restarted peer reveals this by a stateless
// reset, whose key survives restarts, or by its hello.
func TestKilledPeerIsNoticed(t *testing.T) {
	c := newCluster(t)
	a := c.start(1, impatient)
	b := c.start(2)
	callUntilAnswered(t, a, 2)
	bind := b.Addr().String()
	old := a.peer(2).slots[kindData].current()
	// Without its socket, the peer cannot send a close frame.
	_ = b.udp.Close()
	_ = b.Close()
	c.start(2, configure(func(c *Config) { c.Bind = bind }))
	wait.Until(t, "new connections", func() bool {
		l := a.peer(2).slots[kindData].current()
		return a.Connected(2) && l != nil && l != old
	})
	callUntilAnswered(t, a, 2)
}

func TestRefusals(t *testing.T) {
	type situation struct {
		name   string
		ident  func(c *cluster, t *testing.T) *identity.Identity // of node 2; nil: a good one
		setup  func(c *cluster)
		is     error
		reason string // expected in the dialler's error
	}
	otherCA := func(clusterID uint64) func(*cluster, *testing.T) *identity.Identity {
		return func(_ *cluster, t *testing.T) *identity.Identity {
			ca, err := identity.NewCA(clusterID)
			if err != nil {
				t.Fatal(err)
			}
			return issueIdentity(t, ca, clusterID, 2, time.Now().Add(-time.Hour), time.Now().Add(time.Hour))
		}
	}
	for _, s := range []situation{
		{"non-member", nil, func(c *cluster) { c.dir.remove(2) }, ErrNotMember, "not a member"},
		{"foreign CA", otherCA(0xc1), nil, identity.ErrRefused, "not issued by this cluster's CA"},
		{"expired", func(c *cluster, t *testing.T) *identity.Identity {
			return issueIdentity(t, c.ca, c.ca.Cluster(), 2, time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour))
		}, nil, identity.ErrRefused, "expired at"},
		{"not yet valid", func(c *cluster, t *testing.T) *identity.Identity {
			return issueIdentity(t, c.ca, c.ca.Cluster(), 2, time.Now().Add(time.Hour), time.Now().Add(2*time.Hour))
		}, nil, identity.ErrRefused, "clocks"},
		{"other cluster, same CA", func(c *cluster, t *testing.T) *identity.Identity {
			return issueIdentity(t, c.ca, 0xc2, 2, time.Now().Add(-time.Hour), time.Now().Add(time.Hour))
		}, nil, identity.ErrRefused, "00000000000000c2"},
	} {
		t.Run(s.name, func(t *testing.T) {
			c := newCluster(t)
			log := &syncBuffer{}
			a := c.start(1, configure(func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(log, nil)) }))
			ident := c.identity(2)
			if s.ident != nil {
				ident = s.ident(c, t)
			}
			// The dialler trusts the acceptor, so only the acceptor's refusal is tested.
			ident.Roots = c.identity(2).Roots
			ident.Cluster = c.ca.Cluster()
			c.dir.set(2, deadPort(t))
			if s.setup != nil {
				s.setup(c)
			}
			_, err := Probe(testContext(t), nil, a.Addr().String(), 0, ident)
			if !errors.Is(err, s.is) || !strings.Contains(err.Error(), s.reason) {
				t.Errorf("dialler: %v", err)
			}
			if !strings.Contains(log.String(), s.reason) {
				t.Errorf("the acceptor's log does not say %q: %s", s.reason, log)
			}
			// In the other direction, the dialler refuses such an acceptor.
			if s.ident == nil {
				return
			}
			c.start(2, configure(func(cfg *Config) { cfg.Identity = ident }))
			_, err = a.Call(testContext(t), 2, wire.CallDetail, nil)
			if !errors.Is(err, ErrUnreachable) || !errors.Is(err, identity.ErrRefused) || !strings.Contains(err.Error(), s.reason) {
				t.Errorf("dialling it: %v", err)
			}
		})
	}
}

func TestImpostor(t *testing.T) {
	c := newCluster(t)
	a := c.start(1)
	x := c.start(3)
	c.dir.set(2, x.Addr().String())
	_, err := a.Call(testContext(t), 2, wire.CallDetail, nil)
	if !errors.Is(err, identity.ErrRefused) || !strings.Contains(err.Error(), "node 0000000000000003 answers where node 0000000000000002 was expected") {
		t.Errorf("got %v", err)
	}
	mustCall(t, a, 3, wire.CallDetail, "the real three")
}

func TestRemovedMemberIsCutOff(t *testing.T) {
	c := newCluster(t)
	a, b := c.start(1), c.start(2)
	mustCall(t, a, 2, wire.CallDetail, "hello")
	mustCall(t, b, 1, wire.CallRenew, "hello")
	c.dir.remove(2)
	a.Drop(2)
	if a.Connected(2) || len(a.Peers()) != 0 {
		t.Error("still there")
	}
	wait.Until(t, "the removed one notices", func() bool { return !b.Connected(1) })
	if _, err := a.Call(testContext(t), 2, wire.CallRenew, nil); !errors.Is(err, ErrNotMember) {
		t.Errorf("call to a removed member: %v", err)
	}
	_, err := b.Call(testContext(t), 1, wire.CallRenew, nil)
	if !errors.Is(err, ErrUnreachable) || !errors.Is(err, ErrNotMember) {
		t.Errorf("call from a removed member: %v", err)
	}
	if p := a.peer(2); p != nil {
		t.Error("a removed member got in again")
	}
	// The peer may return.
	c.dir.set(2, b.Addr().String())
	mustCall(t, b, 1, wire.CallRenew, "back")
}

func TestRenewedIdentityIsUsed(t *testing.T) {
	c := newCluster(t)
	a, b := c.start(1), c.start(2)
	mustCall(t, a, 2, wire.CallDetail, "hello")
	renewed := c.identity(2)
	if err := b.UpdateIdentity(renewed); err != nil {
		t.Fatal(err)
	}
	if err := b.UpdateIdentity(c.identity(3)); !errors.Is(err, identity.ErrRefused) {
		t.Errorf("another node's certificate: %v", err)
	}
	mustCall(t, a, 2, wire.CallDetail, "the old connection goes on")
	_ = a.peer(2).slots[kindData].current().conn.CloseWithError(closeBye, "")
	mustCall(t, a, 2, wire.CallDetail, "and a new one is made")
	l, _ := a.peer(2).slots[kindData].get(testContext(t))
	if got := l.conn.ConnectionState().TLS.PeerCertificates[0].SerialNumber; got.Cmp(renewed.Cert.Leaf.SerialNumber) != 0 {
		t.Error("the old certificate is still shown")
	}
}

// Invalid input from strangers must not affect members.
func TestStrangersCostOnlyThemselves(t *testing.T) {
	c := newCluster(t)
	a, b := c.start(1), c.start(2)
	mustCall(t, a, 2, wire.CallDetail, "before")
	good := a.peer(2).slots[kindData].current()

	raw, err := net.Dial("udp", a.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()
	for i := range 200 {
		_, _ = raw.Write(bytes.Repeat([]byte{byte(i * 37), byte(i)}, 1+i*3))
	}
	s, err := dialSocket(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	dial := func(alpn string, cert *tls.Certificate) (*quic.Conn, error) {
		conf := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{alpn}, MinVersion: tls.VersionTLS13}
		if cert != nil {
			conf.Certificates = []tls.Certificate{*cert}
		}
		return s.Dial(testContext(t), a.Addr(), conf, nil)
	}
	gone := func(what string, conn *quic.Conn, err error, reason string) {
		t.Helper()
		if err == nil {
			select {
			case <-conn.Context().Done():
				err = context.Cause(conn.Context())
			case <-time.After(testWait):
				t.Errorf("%s: still connected", what)
				return
			}
		}
		if !strings.Contains(err.Error(), reason) {
			t.Errorf("%s: %v, want %q", what, err, reason)
		}
	}
	send := func(conn *quic.Conn, b []byte) {
		if st, err := conn.OpenStreamSync(testContext(t)); err == nil {
			_, _ = st.Write(b)
		}
	}
	conn, err := dial(kindData.alpn(), nil)
	gone("no certificate", conn, err, "no certificate")
	conn, err = dial("h3", nil)
	gone("another protocol", conn, err, "")
	c.dir.set(3, "127.0.0.1:1")
	cert := c.identity(3).Cert
	conn, err = dial(kindData.alpn(), &cert)
	if err == nil {
		send(conn, []byte("\x01\xff\xff\xff\xffgarbage"))
	}
	gone("garbage for a hello", conn, err, "at most 1024")
	conn, err = dial(kindRaft.alpn(), &cert)
	if err == nil {
		send(conn, []byte{streamCall, 7, 0, 0})
	}
	gone("a call before the hello", conn, err, "want a hello")
	conn, err = dial(kindRaft.alpn(), &cert)
	if err == nil {
		var buf bytes.Buffer
		_ = writeHello(&buf, &hello{Node: 2, Process: 1}, streamHello)
		send(conn, buf.Bytes())
	}
	gone("somebody else's name", conn, err, "its certificate belongs to")
	conn, err = dial(alpnJoin, nil)
	if err == nil {
		send(conn, []byte("\xff\xff\xff\xff"))
	}
	gone("oversized join", conn, err, "at most")

	// A member that sends invalid data on a stream loses only this stream.
	l := b.peer(1).slots[kindData].current()
	for _, g := range []string{"\x00", "\xff\xff", "\x02raft on the data connection", "\x03\x07\xff\xff\xff\xff\xff\xff\xff\xff", "\x04\xff"} {
		st, err := l.conn.OpenStreamSync(testContext(t))
		if err != nil {
			t.Fatal(err)
		}
		_, _ = st.Write([]byte(g))
		_ = st.SetReadDeadline(time.Now().Add(testWait))
		for err == nil { // the call gets a reply, the other streams a reset
			_, err = st.Read(make([]byte, 100))
		}
		if ne, ok := errors.AsType[net.Error](err); ok && ne.Timeout() {
			t.Errorf("%q: neither answered nor reset", g)
		}
		resetStream(st)
	}
	if now := a.peer(2).slots[kindData].current(); now != good {
		t.Error("the members' connection did not survive")
	}
	mustCall(t, a, 2, wire.CallDetail, "after")
}

func TestProbe(t *testing.T) {
	c := newCluster(t)
	a, b := c.start(1), c.start(2)
	mustCall(t, a, 2, wire.CallDetail, "hello")
	before := b.peer(1).slots[kindData].current()
	id, err := Probe(testContext(t), nil, b.Addr().String(), 0, c.identity(1))
	if err != nil || id != 2 {
		t.Errorf("%v, %v", id, err)
	}
	if b.peer(1).slots[kindData].current() != before {
		t.Error("the probe replaced a connection")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, err := Probe(ctx, nil, deadPort(t), 0, c.identity(1)); err == nil {
		t.Error("nobody answered, and no error")
	}
}

func TestConfigNamesTheField(t *testing.T) {
	c := newCluster(t)
	good := Config{Bind: "127.0.0.1:0", Identity: c.identity(1), Directory: newStub(c.dir), Membership: newStub(c.dir)}
	for field, change := range map[string]func(*Config){
		"Bind":       func(c *Config) { c.Bind = "" },
		"Identity":   func(c *Config) { c.Identity = nil },
		"Directory":  func(c *Config) { c.Directory = nil },
		"Membership": func(c *Config) { c.Membership = nil },
		"Lanes":      func(c *Config) { c.Lanes = 65 },
	} {
		cfg := good
		change(&cfg)
		if _, err := New(cfg); err == nil || !strings.Contains(err.Error(), field) {
			t.Errorf("%s: %v", field, err)
		}
	}
	good.MaxPayload = -1
	m, err := New(good)
	if err != nil {
		t.Fatal(err)
	}
	m.HandleLanes(newSink())
	if err := m.Open(); err == nil || !strings.Contains(err.Error(), "MaxPayload") {
		t.Errorf("MaxPayload: %v", err)
	}
	if err := m.Close(); err != nil {
		t.Errorf("close before open: %v", err)
	}
	if err := m.Open(); err == nil {
		t.Error("opened after close")
	}
}

func TestBufferWarning(t *testing.T) {
	m := newCluster(t).start(1)
	raw, err := m.udp.(*net.UDPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	r, s := socketBuffers(raw)
	if r == 0 || s == 0 {
		t.Errorf("receive %d, send %d", r, s)
	}
	if small := r < wantBuffer || s < wantBuffer; small != (m.BufferWarning() != "") {
		t.Errorf("receive %d, send %d, warning %q", r, s, m.BufferWarning())
	}
}

type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *syncBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *syncBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}
