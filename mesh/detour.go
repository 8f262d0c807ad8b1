package mesh

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/quic-go/quic-go"

	"imroute/mesh/wire"
)

// A detour is a connection between two members that cannot reach each other, through a third one that
// reaches both. This relay copies the bytes of a tunnel, and cannot read them. DESIGN.md has the rules.

const (
	// relaysAsked bounds the members that one attempt to connect asks for a tunnel.
	relaysAsked = 3
	// steadyProbes is how many probes in a row the direct way must pass before a detour ends.
	steadyProbes = 3
)

// relay returns the member through which a connection goes, or 0.
func (l *link) relay() wire.NodeID {
	via, _ := l.conn.RemoteAddr().(relayAddr)
	return wire.NodeID(via)
}

// carrier returns a peer's connection for the tunnels of a kind of connection, or nil. Tunnels are
// never nested.
func (p *peer) carrier(kind connKind) *link {
	if p == nil {
		return nil
	}
	if l := p.slots[min(kind, kindData)].current(); l != nil && l.relay() == 0 {
		return l
	}
	return nil
}

// noWay reports whether a dial has failed without an answer of the peer.
func noWay(err error) bool {
	_, slow := errors.AsType[*quic.HandshakeTimeoutError](err)
	_, unsent := errors.AsType[*net.OpError](err)
	_, unnamed := errors.AsType[*net.DNSError](err)
	return slow || unsent || unnamed || errors.Is(err, errNoAnswer)
}

// dialDetour connects to a member through some other one, or returns nil.
func (m *Mesh) dialDetour(ctx context.Context, kind connKind, id wire.NodeID, mine *hello) *link {
	var relays []wire.NodeID
	for other, p := range *m.peers.Load() {
		if other != id && p.carrier(kind) != nil {
			relays = append(relays, other)
		}
	}
	rand.Shuffle(len(relays), func(i, j int) { relays[i], relays[j] = relays[j], relays[i] })
	ctx, cancel := context.WithTimeoutCause(ctx, m.limits.dialTimeout, errNoAnswer)
	defer cancel()
	for _, relay := range relays[:min(len(relays), relaysAsked)] {
		l, err := m.dialThrough(ctx, kind, id, relay, mine)
		if err == nil {
			return l
		}
		m.log.Debug("no detour", "peer", id, "conn", kind.String(), "via", relay, "err", err)
	}
	return nil
}

// dialThrough is dial through a relay.
func (m *Mesh) dialThrough(ctx context.Context, kind connKind, id, relay wire.NodeID, mine *hello) (*link, error) {
	stream, err := m.askForTunnel(ctx, m.peer(relay).carrier(kind), streamRelay, binary.BigEndian.AppendUint64(nil, uint64(id)))
	if err != nil {
		return nil, fmt.Errorf("detour through node %v: %v", relay, err) // what the relay says is no refusal by the peer
	}
	t := newTunnel(stream, relay)
	conn, theirs, err := shakeHands(ctx, t.transport, m.identity.Load(), kind, id, t.LocalAddr(), mine)
	l, err := m.dialled(conn, theirs, kind, err)
	if err == nil && !m.spawn(func() { t.closeAfter(m.ctx, conn) }) {
		err = ErrClosed
	}
	if err != nil {
		t.close()
		return nil, fmt.Errorf("detour through node %v: %w", relay, err)
	}
	return l, nil
}

var errNoCarrier = wire.Errorf(wire.Unavailable, "no direct connection can carry the tunnel")

// askForTunnel opens a stream of a kind on a carrier, which may be nil.
func (m *Mesh) askForTunnel(ctx context.Context, carrier *link, kind byte, req []byte) (net.Conn, error) {
	if carrier == nil {
		return nil, errNoCarrier
	}
	st, err := openSoon(ctx, carrier.conn)
	if err == nil {
		err = askStream(ctx, st, kind, req)
	}
	if err != nil {
		return nil, err
	}
	return newStreamConn(st, 0, 0), nil
}

// relayTunnel answers a request for a tunnel to the member that req names.
func (m *Mesh) relayTunnel(kind connKind, req []byte) (serve func(net.Conn), err error) {
	if len(req) != 8 {
		return nil, wire.Errorf(wire.BadRequest, "a request for a tunnel has %d bytes: want 8", len(req))
	}
	carrier := m.peer(wire.NodeID(binary.BigEndian.Uint64(req))).carrier(kind)
	// A member that has only just come back was away during the asker's dial. The next dial will reach it.
	if carrier != nil && time.Since(carrier.installed) < m.limits.dialTimeout {
		return nil, errNoCarrier
	}
	ctx, cancel := context.WithTimeout(m.ctx, m.limits.dialTimeout)
	defer cancel()
	onward, err := m.askForTunnel(ctx, carrier, streamTunnel, nil)
	if err != nil {
		return nil, err
	}
	return func(asker net.Conn) {
		pass := func(to, from net.Conn) {
			_, _ = io.Copy(to, from) // either end notices a failure by itself
			_, _ = to.Close(), from.Close()
		}
		m.spawn(func() { pass(asker, onward) })
		pass(onward, asker)
	}, nil
}

// serveTunnel accepts one connection of a member from a tunnel, and returns at the end of it.
func (m *Mesh) serveTunnel(stream net.Conn, relay wire.NodeID) {
	t := newTunnel(stream, relay)
	defer t.close()
	listener, err := t.transport.Listen(m.serverTLS(), &quic.Config{GetConfigForClient: m.configFor})
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(m.ctx, m.limits.dialTimeout)
	defer cancel()
	conn, err := listener.Accept(ctx)
	_ = listener.Close()
	if err != nil {
		return
	}
	kind := slices.Index(memberALPN, conn.ConnectionState().TLS.NegotiatedProtocol)
	if kind < 0 {
		err = errors.New("only members connect through a tunnel")
	} else {
		err = m.admitMember(ctx, conn, connKind(kind))
	}
	if err != nil {
		m.log.Debug("connection refused", "via", relay, "err", err)
		closeWith(conn, err)
	}
	t.closeAfter(m.ctx, conn)
}

// leaveDetour replaces a connection through a relay once the direct way is steady. It also returns when
// that connection ends.
func (s *slot) leaveDetour(l *link) {
	m, ctx := s.p.m, l.conn.Context()
	for passed := 0; passed < steadyProbes; {
		select {
		case <-time.After(jitter(retryMax)):
		case <-ctx.Done():
			s.lost(l)
			return
		case <-s.p.ctx.Done():
			return
		}
		if passed++; !m.answersDirectly(ctx, s.kind, s.p.id) {
			passed = 0
		}
	}
	s.dial()
}

// answersDirectly probes a member, and leaves the connections to it alone.
func (m *Mesh) answersDirectly(ctx context.Context, kind connKind, id wire.NodeID) bool {
	ctx, cancel := context.WithTimeout(ctx, m.limits.dialTimeout)
	defer cancel()
	addr, _ := m.cfg.Directory.Addr(id)
	conn, _, err := m.connect(ctx, kind, id, addr, m.hello(id, true))
	if err == nil {
		_ = conn.CloseWithError(closeBye, "")
	}
	return err == nil
}

// relay returns the member through which the data connection to a peer goes, or 0.
func (p *peer) relay() wire.NodeID {
	if l := p.slots[kindData].current(); l != nil {
		return l.relay()
	}
	return 0
}

// endWithDetour closes a connection without slot once the peer's data connection is direct again.
func (l *link) endWithDetour(p *peer) {
	s := p.slots[kindData]
	s.mu.Lock()
	for (s.cur == nil || s.cur.relay() != 0) && s.waitLocked(l.conn.Context().Done()) {
	}
	s.mu.Unlock()
	_ = l.conn.CloseWithError(closeReplaced, "the direct way works again")
}
