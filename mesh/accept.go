package mesh

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/quic-go/quic-go"

	"imroute/mesh/identity"
)

// acceptLoop starts a goroutine for each new connection.
func (m *Mesh) acceptLoop() {
	for {
		conn, err := m.listener.Accept(m.ctx)
		if err != nil {
			return // the mesh closes
		}
		select {
		case m.admits <- struct{}{}:
		default:
			_ = conn.CloseWithError(closeBusy, "too many new connections at once; try again in a second")
			continue
		}
		if !m.spawn(func() { m.admit(conn) }) {
			<-m.admits
			_ = conn.CloseWithError(closeBye, "shutting down")
		}
	}
}

// arrivedKey is the context key for the time of a connection's first packet. slot.offer needs this
// time to find out whether two dials overlapped. On a busy machine, any later time would be too
// late.
type arrivedKey struct{}

func noteArrival(ctx context.Context, _ *quic.ClientInfo) (context.Context, error) {
	return context.WithValue(ctx, arrivedKey{}, time.Now()), nil
}

// admit serves a new connection until its slot takes over, or closes the connection with a reason.
func (m *Mesh) admit(conn *quic.Conn) {
	defer func() { <-m.admits }()
	ctx, cancel := context.WithTimeoutCause(m.ctx, m.limits.dialTimeout, errors.New("no hello in time"))
	defer cancel()
	proto := conn.ConnectionState().TLS.NegotiatedProtocol
	if proto == alpnJoin {
		m.serveJoin(conn)
		return
	}
	var err error
	if proto == alpnGuest {
		err = m.admitGuest(ctx, conn)
	} else {
		err = m.admitMember(ctx, conn, connKind(slices.Index(memberALPN, proto)))
	}
	if err == nil {
		return
	}
	if !errors.Is(err, errCrossed) && m.refusals.Allow() {
		level := slog.LevelWarn
		if errors.Is(err, ErrNotMember) { // usual for a moment when a node joins
			level = slog.LevelInfo
		}
		m.log.Log(ctx, level, "connection refused", "addr", conn.RemoteAddr().String(), "proto", proto, "err", err)
	}
	closeWith(conn, err)
}

func (m *Mesh) admitMember(ctx context.Context, conn *quic.Conn, kind connKind) error {
	id, err := m.identity.Load().VerifyPeer(conn.ConnectionState().TLS.PeerCertificates)
	if err != nil {
		return err
	}
	if id == m.self {
		return fmt.Errorf("node %v dialled itself, or its certificate is used twice: %w", id, identity.ErrRefused)
	}
	st, theirs, err := takeHello(ctx, conn)
	if err != nil {
		return m.explainVersion(id, err)
	}
	if theirs.Node != id {
		return fmt.Errorf("the node says it is %v, but its certificate belongs to %v", theirs.Node, id)
	}
	if err := m.cfg.Membership.OnHello(id, conn.RemoteAddr().String(), theirs.Standing); err != nil {
		return err
	}
	mine := m.hello(id, theirs.Probe)
	// A recovered node may learn whether the cluster works that it would replace, also after its removal.
	checksRecovery := theirs.Probe && len(theirs.Notice) == 0 && !theirs.Resign && theirs.Standing.Lineage > mine.Standing.Lineage
	if _, member := m.cfg.Directory.Addr(id); !member && !checksRecovery {
		if was := theirs.Standing.Lineage; was != 0 && was < mine.Standing.Lineage {
			return refuse(ErrRecovered, "node %v was lost when the cluster was recovered", id)
		}
		return refuse(ErrNotMember, "node %v is not a member (removed, or node %v does not know of it yet)", id, m.self)
	}
	if len(theirs.Notice) > 0 {
		m.takeNotice(ctx, id, newLink(conn, kind, theirs, time.Now()), theirs.Notice)
	}
	if theirs.Resign && theirs.Standing.Lineage == mine.Standing.Lineage {
		mine.Floor = m.takeResignation(ctx, id, newLink(conn, kind, theirs, time.Now()))
	}
	if !theirs.Probe {
		if err := m.cfg.Membership.VerifyPeer(theirs.Standing); err != nil {
			return err
		}
		p, err := m.memberOrErr(id)
		if err != nil {
			return err
		}
		arrived, _ := conn.Context().Value(arrivedKey{}).(time.Time)
		l := newLink(conn, kind, theirs, arrived)
		if kind >= kinds {
			if !m.spawn(func() { l.serveOnDemand(p) }) {
				return ErrClosed
			}
		} else if err := p.slots[kind].offer(l); err != nil {
			return err
		}
	}
	if err := writeHello(st, mine); err != nil {
		return err
	}
	_ = st.Close()
	if theirs.Probe {
		select { // the dialler closes after reading the answer
		case <-conn.Context().Done():
		case <-ctx.Done():
		}
		_ = conn.CloseWithError(closeBye, "")
	}
	return nil
}
