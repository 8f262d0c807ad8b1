package mesh

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/quic-go/quic-go"

	"imroute/mesh/wire"
)

const (
	maxNodeName = 255
	maxAddrLen  = 255

	joinRequestWait = time.Second // for a request to arrive
)

// serveJoin handles the request of a node without certificate. All resources are limited: requests
// per second, requests in progress, time and size.
func (m *Mesh) serveJoin(conn *quic.Conn) {
	addr := conn.RemoteAddr().String()
	leave, ok := m.joinFrom(addr)
	defer leave()
	if !ok {
		_ = conn.CloseWithError(closeBusy, "too many joins from this address at once; try again in a few seconds")
		return
	}
	select {
	case m.joining <- struct{}{}:
		defer func() { <-m.joining }()
	default:
		_ = conn.CloseWithError(closeBusy, "too many joins at once; try again in a few seconds")
		return
	}
	if !m.joins.Allow() {
		_ = conn.CloseWithError(closeBusy, "too many join requests; try again in a few seconds")
		return
	}
	ctx, cancel := context.WithTimeout(m.ctx, m.limits.callTimeout)
	defer cancel()
	stop := context.AfterFunc(conn.Context(), cancel)
	defer stop()
	reply, st, err := m.takeJoin(ctx, conn)
	if err == nil {
		err = sendJoinReply(st, reply)
	}
	if err != nil {
		if m.refusals.Allow() {
			m.log.Warn("malformed join request", "addr", addr, "err", err)
		}
		closeWith(conn, err)
		return
	}
	// The new node closes after reading the answer. Closing here could overtake the answer.
	select {
	case <-conn.Context().Done():
	case <-ctx.Done():
		_ = conn.CloseWithError(closeBye, "")
	}
}

// joinFrom counts a join request of an address. It returns false if too many requests of that
// address are in progress. One stranger could otherwise keep all new nodes out.
func (m *Mesh) joinFrom(addr string) (leave func(), ok bool) {
	host, _, _ := net.SplitHostPort(addr)
	if ip, err := netip.ParseAddr(host); err == nil && ip.Unmap().Is6() { // a stranger may have a whole network
		network, _ := ip.WithZone("").Prefix(64) // fits every IPv6 address
		host = network.String()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.joiners[host]++
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.joiners[host]--; m.joiners[host] == 0 {
			delete(m.joiners, host)
		}
	}, m.joiners[host] <= joinSlots/4
}

func (m *Mesh) takeJoin(ctx context.Context, conn *quic.Conn) (*JoinReply, *quic.Stream, error) {
	soon, cancel := context.WithTimeout(ctx, joinRequestWait)
	defer cancel()
	st, err := conn.AcceptStream(soon)
	if err != nil {
		return nil, nil, fmt.Errorf("no request: %w", err)
	}
	_ = st.SetDeadline(time.Now().Add(joinRequestWait))
	b, err := readBlock(st, maxJoinRequest)
	if err != nil {
		return nil, nil, fmt.Errorf("no request: %w", err)
	}
	deadline, _ := ctx.Deadline()
	_ = st.SetDeadline(deadline)
	req, err := parseJoinRequest(b)
	if err != nil {
		return &JoinReply{Code: wire.BadRequest, Text: err.Error()}, st, nil
	}
	reply, err := m.cfg.Membership.AdmitJoiner(ctx, req, conn.RemoteAddr())
	if err != nil {
		e := wire.ErrorOf(err, wire.Internal)
		reply = &JoinReply{Code: e.Code, Text: e.Text}
	}
	// Membership.AdmitJoiner logs the rest.
	m.log.Debug("a join request was answered", "joiner", req.Node, "name", req.Name, "token", req.TokenID,
		"addr", conn.RemoteAddr().String(), "code", reply.Code.String(), "reason", reply.Text)
	// Membership.AdmitJoiner may have used all of the time. The answer needs some more.
	_ = st.SetWriteDeadline(time.Now().Add(m.limits.dialTimeout))
	return reply, st, nil
}

func sendJoinReply(st *quic.Stream, reply *JoinReply) error {
	b, err := wire.Marshal(reply)
	if err != nil {
		return err
	}
	if len(b) > maxJoinReply {
		return fmt.Errorf("join answer of %d bytes: at most %d", len(b), maxJoinReply)
	}
	if err := writeBlock(st, b); err != nil {
		return err
	}
	return st.Close()
}

// parseJoinRequest makes all cheap checks that need no knowledge of the cluster.
func parseJoinRequest(b []byte) (*JoinRequest, error) {
	var req JoinRequest
	if err := wire.Unmarshal(b, &req); err != nil {
		return nil, fmt.Errorf("join request: %w", err)
	}
	switch {
	case req.Node == 0:
		return nil, errors.New("join request: the node id is missing")
	case !req.Token().WellFormed():
		return nil, errors.New("join request: malformed token")
	case len(req.Name) > maxNodeName:
		return nil, fmt.Errorf("join request: the name is longer than %d bytes", maxNodeName)
	}
	for _, a := range []string{req.Addrs.Mesh, req.Addrs.ClientTCP, req.Addrs.ClientWS, req.Addrs.Admin} {
		if len(a) > maxAddrLen {
			return nil, fmt.Errorf("join request: an address is longer than %d bytes", maxAddrLen)
		}
	}
	return &req, nil
}
