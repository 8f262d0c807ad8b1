package mesh

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/quic-go/quic-go"

	"imroute/mesh/identity"
	"imroute/mesh/wire"
)

var errNoAnswer = errors.New("no answer in time: is that node running, and is its UDP port reachable?")

// errNoPort is for a member that lets the system choose its port. The table has port 0 until that member is up.
var errNoPort = errors.New("the address has no port yet")

// dial makes a connection to a member and waits until the member has accepted it.
func (m *Mesh) dial(ctx context.Context, kind connKind, id wire.NodeID, addr string, mine *hello) (*link, error) {
	conn, theirs, err := m.connect(ctx, kind, id, addr, mine)
	l, err := m.dialled(conn, theirs, kind, err)
	if err != nil {
		if e, ok := errors.AsType[*elsewhereError](err); ok {
			m.cfg.Directory.Found(e.node, addr)
		}
		return nil, m.explainVersion(id, err)
	}
	return l, nil
}

// connect exchanges hellos with a member, at addr or wherever else locate finds it.
func (m *Mesh) connect(ctx context.Context, kind connKind, id wire.NodeID, addr string, mine *hello) (*quic.Conn, *hello, error) {
	addr, err := m.locate(ctx, id, addr)
	if err != nil {
		return nil, nil, err
	}
	return connect(ctx, m.transport, m.identity.Load(), kind, id, addr, mine)
}

// dialled makes a link of a connection that this node has dialled, unless that has failed with err.
func (m *Mesh) dialled(conn *quic.Conn, theirs *hello, kind connKind, err error) (*link, error) {
	if err != nil {
		return nil, err
	}
	if err = m.cfg.Membership.OnHello(theirs.Node, conn.RemoteAddr().String(), theirs.Standing); err == nil {
		err = m.cfg.Membership.VerifyPeer(theirs.Standing)
	}
	if err != nil {
		closeWith(conn, err)
		return nil, err
	}
	l := newLink(conn, kind, theirs, time.Now())
	l.dialled = true
	return l, nil
}

// connect dials a member, checks the certificate and exchanges hellos. If want is 0, any member may
// answer.
func connect(
	ctx context.Context, from *quic.Transport, id *identity.Identity, kind connKind, want wire.NodeID, addr string, mine *hello,
) (*quic.Conn, *hello, error) {
	to, err := resolve(ctx, addr, from.Conn.LocalAddr())
	if err != nil {
		return nil, nil, err
	}
	if to.Port == 0 {
		return nil, nil, fmt.Errorf("dial %s: %w", addr, errNoPort)
	}
	conn, theirs, err := shakeHands(ctx, from, id, kind, want, to, mine)
	if err != nil {
		return nil, nil, fmt.Errorf("dial %s: %w", addr, err)
	}
	return conn, theirs, nil
}

// shakeHands is connect for an address that is resolved.
func shakeHands(
	ctx context.Context, from *quic.Transport, id *identity.Identity, kind connKind, want wire.NodeID, to net.Addr, mine *hello,
) (*quic.Conn, *hello, error) {
	tlsConf, check := clientTLS(id, kind.alpn(), want)
	conf := defaultLimits.quicConfig()
	if kind == kindBytes {
		conf = forBytes(conf, 0) // only the dialler opens streams
	}
	conn, err := from.Dial(ctx, to, tlsConf, conf)
	if err != nil {
		if check.err != nil { // the more precise reason
			err = check.err
		}
		return nil, nil, closedBecause(peerVersion(err))
	}
	theirs, err := askHello(ctx, conn, mine)
	if err == nil && theirs.Node != check.node {
		err = fmt.Errorf("the node says it is %v, but its certificate belongs to %v: %w", theirs.Node, check.node, identity.ErrRefused)
	}
	if err != nil {
		_ = conn.CloseWithError(closeNoHello, "hello was not answered")
		return nil, nil, closedBecause(peerVersion(err))
	}
	return conn, theirs, nil
}

// elsewhereError names the member that answered in place of another one.
type elsewhereError struct {
	node wire.NodeID
	error
}

func (e *elsewhereError) Unwrap() error { return e.error }

// Probe asks which member answers at an address, and whether that member accepts this node's
// certificate. If want is 0, any node with a certificate of the cluster may answer. Probe uses a
// socket of its own and leaves the connections of a running mesh alone. ctx must limit the time.
func Probe(ctx context.Context, listen PacketListener, addr string, want wire.NodeID, id *identity.Identity) (wire.NodeID, error) {
	node, _, err := ProbeStanding(ctx, listen, addr, want, id, 0)
	return node, err
}

// ProbeStanding is Probe, and also returns what the member tells of itself. If lineage is later than the member's, it
// answers even a node that is no member.
func ProbeStanding(
	ctx context.Context, listen PacketListener, addr string, want wire.NodeID, id *identity.Identity, lineage uint32,
) (wire.NodeID, Standing, error) {
	s, err := dialSocket(listen)
	if err != nil {
		return 0, Standing{}, err
	}
	defer s.close()
	mine := &hello{Node: id.Node, Process: wire.NewID(), Probe: true, Standing: Standing{Lineage: lineage}}
	conn, theirs, err := connect(ctx, s.Transport, id, kindData, want, addr, mine)
	if err != nil {
		return 0, Standing{}, fmt.Errorf("probe: %w", err)
	}
	_ = conn.CloseWithError(closeBye, "")
	return theirs.Node, theirs.Standing, nil
}
