package mesh

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"sync"
	"sync/atomic"

	"github.com/quic-go/quic-go"
	"golang.org/x/time/rate"

	"imroute/mesh/identity"
	"imroute/mesh/lane"
	"imroute/mesh/wire"
)

// Mesh holds this node's connections to the other members. Call New, Handle and Open first, in this
// order and from one goroutine. All other methods may be called from several goroutines.
//
// Lock order: Mesh.mu before slot.mu. No goroutine holds the locks of two slots.
type Mesh struct {
	// Fixed after construction.
	cfg      Config
	limits   limits
	self     wire.NodeID
	process  uint64 // random number of this run of the process
	log      *slog.Logger
	joins    *rate.Limiter
	refusals *rate.Limiter // limits the log lines that strangers can cause
	joining  chan struct{} // join requests in progress
	admits   chan struct{} // accepted connections without hello
	ctx      context.Context
	cancel   context.CancelCauseFunc

	// Fixed by Open. Announce may bind the socket earlier.
	handlers  [256]Handler
	lanes     lane.Handler
	udp       net.PacketConn
	transport *quic.Transport
	listener  *quic.Listener

	identity atomic.Pointer[identity.Identity]
	peers    atomic.Pointer[map[wire.NodeID]*peer] // replaced under mu; a map never changes
	foreign  atomic.Pointer[foreignDial]           // the latest

	wg sync.WaitGroup // all goroutines; they begin under mu, see openLocked

	closing sync.Once

	mu      sync.Mutex
	opened  bool
	joiners map[string]int // join requests in progress, by address
	guests  map[uint64]*Guest
	layers  [layers]*raftLayer
}

// Handler answers one kind of call. ctx ends when the caller gives up, the connection breaks or the
// mesh closes. Close waits for all handlers. A handler must not keep req, nor change the answer
// after returning. The caller gets a *wire.Error as it is, and any other error as wire.Internal.
type Handler func(ctx context.Context, from wire.NodeID, req []byte) ([]byte, error)

// New makes a mesh. It opens no socket and starts no goroutine.
func New(cfg Config) (*Mesh, error) {
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	if cfg.ResetKey == ([32]byte{}) {
		_, _ = rand.Read(cfg.ResetKey[:]) // crypto/rand never returns an error
	}
	m := &Mesh{
		cfg:      cfg,
		limits:   defaultLimits,
		self:     cfg.Identity.Node,
		process:  wire.NewID(),
		log:      cfg.Logger,
		joins:    rate.NewLimiter(joinRate, joinBurst),
		refusals: rate.NewLimiter(1, 50),
		joining:  make(chan struct{}, joinSlots),
		admits:   make(chan struct{}, admitSlots),
		joiners:  map[string]int{},
		guests:   map[uint64]*Guest{},
	}
	m.ctx, m.cancel = context.WithCancelCause(context.Background())
	m.identity.Store(cfg.Identity)
	m.peers.Store(&map[wire.NodeID]*peer{})
	for l := range layers {
		m.layers[l] = newRaftLayer(m, l)
	}
	return m, nil
}

// Handle sets the handler for a kind of call. Call Handle only before Open.
func (m *Mesh) Handle(kind wire.CallKind, h Handler) { m.handlers[kind] = h }

// HandleLanes sets the handler for the messages of all lanes. It must be called before Open.
func (m *Mesh) HandleLanes(h lane.Handler) { m.lanes = h }

// Open binds the socket and accepts connections. A mesh can be opened once.
func (m *Mesh) Open() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.opened || m.ctx.Err() != nil {
		return errors.New("mesh: Open called twice or after Close")
	}
	if _, err := lane.New(m.laneConfig(0, 0)); err != nil { // now, not with the first lane
		return fmt.Errorf("mesh: %w", err)
	}
	if err := m.bindLocked(); err != nil {
		return err
	}
	m.opened = true
	m.spawnLocked(m.acceptLoop)
	return nil
}

// bindLocked binds the socket, unless that is done. Connections of peers then wait for Open.
func (m *Mesh) bindLocked() (err error) {
	if m.listener != nil || m.ctx.Err() != nil {
		return context.Cause(m.ctx)
	}
	if m.udp, err = m.cfg.Listen.listen(m.cfg.Bind); err != nil {
		return fmt.Errorf("mesh: cannot bind %s (is another process using it?): %w", m.cfg.Bind, err)
	}
	handshakes := rate.NewLimiter(handshakeRate, handshakeRate)
	conn := m.udp
	if udp, ok := conn.(*net.UDPConn); ok {
		conn = received(udp, m.packetsProcessed)
	}
	m.transport = &quic.Transport{
		Conn:                conn,
		StatelessResetKey:   (*quic.StatelessResetKey)(&m.cfg.ResetKey),
		VerifySourceAddress: func(net.Addr) bool { return !handshakes.Allow() },
		ConnContext:         noteArrival,
	}
	m.listener, err = m.transport.Listen(m.serverTLS(), &quic.Config{GetConfigForClient: m.configFor})
	if err != nil {
		_ = m.udp.Close()
		return fmt.Errorf("mesh: listen on %s: %w", m.cfg.Bind, err)
	}
	return nil
}

// Close ends all connections and tells the peers. Calls in progress end with ErrClosed. Close
// returns when no goroutine of the mesh runs any more. It may be called several times, and before
// Open.
func (m *Mesh) Close() (err error) {
	m.closing.Do(func() {
		m.mu.Lock()
		m.cancel(ErrClosed) // under mu, so that no goroutine begins later
		bound := m.listener != nil
		m.mu.Unlock()
		if !bound {
			return
		}
		var peers sync.WaitGroup
		for _, p := range *m.peers.Load() {
			peers.Go(func() { p.end(closeBye, "shutting down") })
		}
		peers.Wait()
		err = errors.Join(m.listener.Close(), m.transport.Close(), m.udp.Close())
		m.wg.Wait()
	})
	return err
}

// openLocked reports whether the mesh is between Open and Close.
func (m *Mesh) openLocked() bool { return m.opened && m.ctx.Err() == nil }

// spawn runs f in a goroutine that Close waits for. It returns false once Close has begun.
func (m *Mesh) spawn(f func()) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.spawnLocked(f)
}

func (m *Mesh) spawnLocked(f func()) bool {
	if !m.openLocked() {
		return false
	}
	m.wg.Go(f)
	return true
}

// Addr is the address of the socket, or nil before Open.
func (m *Mesh) Addr() net.Addr {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.opened {
		return nil
	}
	return m.udp.LocalAddr()
}

// UpdateIdentity replaces the certificate for new handshakes. Existing connections continue. The
// new certificate must be for the same node and cluster.
func (m *Mesh) UpdateIdentity(id *identity.Identity) error {
	if was := m.cfg.Identity; id.Node != was.Node || id.Cluster != was.Cluster {
		return fmt.Errorf("new certificate is for node %v of cluster %016x, this is node %v of cluster %016x: %w",
			id.Node, id.Cluster, was.Node, was.Cluster, identity.ErrRefused)
	}
	m.identity.Store(id)
	return nil
}

// Connect makes the mesh keep connections to a member. It does not wait. Calls and lanes do the
// same. For other nodes Connect does nothing.
func (m *Mesh) Connect(id wire.NodeID) { m.member(id) }

// AwaitRaft waits until there is a Raft connection to a member. It returns ErrNotMember, ErrClosed,
// or the cause of ctx.
func (m *Mesh) AwaitRaft(ctx context.Context, id wire.NodeID) error {
	for {
		p, err := m.memberOrErr(id)
		if err != nil {
			return err
		}
		_, err = p.slots[kindRaft].get(ctx)
		switch {
		case err == nil, errors.Is(err, ErrNotMember), errors.Is(err, ErrClosed):
			return err
		case ctx.Err() != nil:
			return context.Cause(ctx)
		}
	}
}

// Drop closes the connections and lanes of a node that is no longer a member. Directory.Addr must
// know of the removal before. Otherwise the next contact makes new connections.
func (m *Mesh) Drop(id wire.NodeID) {
	m.mu.Lock()
	p := m.peer(id)
	if p != nil {
		peers := maps.Clone(*m.peers.Load())
		delete(peers, id)
		m.peers.Store(&peers)
	}
	m.mu.Unlock()
	if p != nil {
		p.end(closeNotMember, fmt.Sprintf("node %v is no longer a member of this cluster", id))
	}
}

// peer returns a peer that is known already, or nil.
func (m *Mesh) peer(id wire.NodeID) *peer { return (*m.peers.Load())[id] }

// member returns the peer of a member, and makes it if necessary. It returns nil for other nodes,
// for this node, and when the mesh is not open.
func (m *Mesh) member(id wire.NodeID) *peer {
	if p := m.peer(id); p != nil {
		return p
	}
	if _, ok := m.cfg.Directory.Addr(id); !ok || id == m.self {
		return nil
	}
	p := m.addPeer(id)
	if p == nil {
		return nil
	}
	if _, ok := m.cfg.Directory.Addr(id); !ok { // the node was removed, and Drop may have come too early
		m.Drop(id)
		return nil
	}
	return p
}

// memberOrErr is member with a reason.
func (m *Mesh) memberOrErr(id wire.NodeID) (*peer, error) {
	if p := m.member(id); p != nil {
		return p, nil
	}
	if m.ctx.Err() != nil || m.Addr() == nil {
		return nil, ErrClosed
	}
	return nil, fmt.Errorf("node %v: %w", id, ErrNotMember)
}

func (m *Mesh) addPeer(id wire.NodeID) *peer {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.peer(id); p != nil || !m.openLocked() {
		return p
	}
	p := newPeer(m, id)
	peers := maps.Clone(*m.peers.Load())
	peers[id] = p
	m.peers.Store(&peers)
	for _, s := range p.slots {
		m.spawnLocked(s.run)
	}
	return p
}
