package mesh

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"math/big"
	"net"
	"net/url"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/testdata/kit/wait"
)

// TestMain makes all meshes patient. On a busy machine, a handshake under the race detector can
// take longer than a node waits. Tests that need a dial to fail use impatient.
func TestMain(m *testing.M) {
	l := &defaultLimits
	l.dialTimeout, l.idleTimeout, l.twinWait, l.retireMin = testWait, testWait, testWait, testWait
	l.stallWait = testWait
	goleak.VerifyTestMain(m)
}

// nodeLimits are the limits before TestMain changes them.
var nodeLimits = defaultLimits

// impatient gives a mesh the limits of a real node. Any of its dials may fail on a busy machine.
var impatient = limited(func(l *limits) { *l = nodeLimits })

const testWait = 3 * time.Minute // limit for a test that hangs

// directory is the member list of a test cluster. All its meshes share it.
type directory struct {
	mu    sync.Mutex
	addrs map[wire.NodeID]string
}

func (d *directory) set(id wire.NodeID, addr string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.addrs[id] = addr
}

func (d *directory) remove(id wire.NodeID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.addrs, id)
}

func (d *directory) lookup(id wire.NodeID) (string, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	a, ok := d.addrs[id]
	return a, ok
}

// stub is the Directory and the Membership of one mesh. It accepts every member, and no other node.
type stub struct {
	dir          *directory
	alternatives []string
	join         func(context.Context, *JoinRequest, net.Addr) (*JoinReply, error)
	standing     func(wire.NodeID) Standing
	heard        func(Standing)
	rejected     func(error)
}

func newStub(dir *directory) *stub {
	return &stub{
		dir: dir, standing: func(wire.NodeID) Standing { return Standing{} }, heard: func(Standing) {}, rejected: func(error) {},
		join: func(context.Context, *JoinRequest, net.Addr) (*JoinReply, error) {
			return nil, wire.Errorf(wire.Refused, "this node takes no join requests")
		},
	}
}

func (s *stub) OnHello(_ wire.NodeID, _ string, theirs Standing) error {
	s.heard(theirs)
	return nil
}

func stubOf(cfg *Config) *stub { return cfg.Membership.(*stub) }

func (s *stub) Addr(id wire.NodeID) (string, bool)                 { return s.dir.lookup(id) }
func (s *stub) Alternatives(wire.NodeID) []string                  { return slices.Clone(s.alternatives) }
func (*stub) Found(wire.NodeID, string)                            {}
func (s *stub) Standing(to wire.NodeID) Standing                   { return s.standing(to) }
func (*stub) VerifyPeer(Standing) error                            { return nil }
func (s *stub) OnRejected(err error)                               { s.rejected(err) }
func (*stub) Refused(wire.NodeID)                                  {}
func (*stub) Dismiss(context.Context, wire.NodeID) (uint64, error) { return 0, nil }
func (*stub) GuestKeys(func([]byte) bool)                          {}

func (s *stub) AdmitJoiner(ctx context.Context, q *JoinRequest, remote net.Addr) (*JoinReply, error) {
	return s.join(ctx, q, remote)
}

// cluster creates meshes with certificates of one CA.
type cluster struct {
	t   *testing.T
	ca  *identity.CA
	dir *directory
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	ca, err := identity.NewCA(0xc1)
	if err != nil {
		t.Fatal(err)
	}
	return &cluster{t, ca, &directory{addrs: map[wire.NodeID]string{}}}
}

func (c *cluster) identity(id wire.NodeID) *identity.Identity {
	c.t.Helper()
	return issueIdentity(c.t, c.ca, c.ca.Cluster(), id, time.Now().Add(-time.Hour), time.Now().Add(time.Hour))
}

// issueIdentity signs a node certificate with any contents.
func issueIdentity(t *testing.T, ca *identity.CA, clusterID uint64, id wire.NodeID, from, until time.Time) *identity.Identity {
	t.Helper()
	caKeyPEM := ca.KeyPEM()
	caKey, err := identity.ParseKey(caKeyPEM)
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(ca.CertPEM())
	caCert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	key := identity.NewKey()
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		SerialNumber: big.NewInt(1),
		NotBefore:    from,
		NotAfter:     until,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		URIs:         []*url.URL{{Scheme: "imroute", Host: wire.NodeID(clusterID).String(), Path: "/node/" + id.String()}},
	}, caCert, key.Public(), caKey)
	if err != nil {
		t.Fatal(err)
	}
	keyPEM := identity.KeyPEM(key)
	ident, err := identity.Load(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), keyPEM, ca.CertPEM(), identity.NoKeys)
	if err != nil {
		t.Fatal(err)
	}
	return ident
}

// start opens a mesh and adds its address to the directory. The mesh closes at the end of the
// test.
func (c *cluster) start(id wire.NodeID, change ...func(*Config, *Mesh)) *Mesh {
	c.t.Helper()
	node := newStub(c.dir)
	cfg := Config{
		Bind: "127.0.0.1:0", Identity: c.identity(id), ResetKey: [32]byte{1, byte(id)}, Directory: node, Membership: node,
		Logger:    slog.New(slog.NewTextHandler(testLog{c.t}, nil)).With("node", uint64(id)),
		Succeeded: func(context.Context, wire.NodeID, []byte) {},
		Stream: func(wire.NodeID, []byte) (func(net.Conn), error) {
			return nil, wire.Errorf(wire.Refused, "no streams here")
		},
	}
	for _, f := range change {
		f(&cfg, nil)
	}
	m, err := New(cfg)
	if err != nil {
		c.t.Fatal(err)
	}
	m.HandleLanes(newSink())
	m.Handle(wire.CallDetail, echo)
	m.Handle(wire.CallRenew, echo)
	m.joins.SetLimit(1000)
	for _, f := range change {
		f(&Config{}, m)
	}
	if err := m.Open(); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { closeMesh(c.t, m) })
	c.dir.set(id, m.Addr().String())
	return m
}

func handle(kind wire.CallKind, h Handler) func(*Config, *Mesh) {
	return func(_ *Config, m *Mesh) {
		if m != nil {
			m.Handle(kind, h)
		}
	}
}

func configure(f func(*Config)) func(*Config, *Mesh) {
	return func(c *Config, m *Mesh) {
		if m == nil {
			f(c)
		}
	}
}

func limited(f func(*limits)) func(*Config, *Mesh) {
	return func(_ *Config, m *Mesh) {
		if m != nil {
			f(&m.limits)
		}
	}
}

func echo(_ context.Context, _ wire.NodeID, req []byte) ([]byte, error) { return req, nil }

func closeMesh(t *testing.T, m *Mesh) {
	t.Helper()
	begun := time.Now()
	if err := m.Close(); err != nil {
		t.Errorf("close: %v", err)
	}
	if d := time.Since(begun); d > time.Minute {
		t.Errorf("close took %v", d)
	}
}

// testLog writes log lines to the test's output. Close ends all goroutines, so no line follows
// the end of the test.
type testLog struct{ t *testing.T }

func (l testLog) Write(b []byte) (int, error) {
	l.t.Log(string(b[:len(b)-1]))
	return len(b), nil
}

func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), testWait)
	t.Cleanup(cancel)
	return ctx
}

func mustCall(t *testing.T, from *Mesh, to wire.NodeID, kind wire.CallKind, text string) {
	t.Helper()
	b, err := from.Call(testContext(t), to, kind, []byte(text))
	if err != nil || string(b) != text {
		t.Fatalf("call from %v to %v: %q, %v", from.self, to, b, err)
	}
}

// callUntilAnswered calls on both connections, as often as an impatient mesh needs.
func callUntilAnswered(t *testing.T, from *Mesh, to wire.NodeID) {
	t.Helper()
	for _, kind := range []wire.CallKind{wire.CallDetail, wire.CallRenew} {
		wait.Until(t, "an answer", func() bool {
			b, err := from.Call(testContext(t), to, kind, []byte("ping"))
			return err == nil && string(b) == "ping"
		})
	}
}

// deadPort returns a loopback address without a listener.
func deadPort(t *testing.T) string {
	t.Helper()
	c, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c.LocalAddr().String()
}
