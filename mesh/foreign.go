package mesh

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/quic-go/quic-go"
)

// A cluster keeps dialling each of its members. If a node of another cluster answers there, the dialler ends the
// handshake before it shows its certificate. So it names its cluster in the TLS server name, which is all that the
// other node gets to see.

const serverSuffix = ".imroute"

func serverName(cluster uint64) string { return fmt.Sprintf("%016x%s", cluster, serverSuffix) }

// foreignLasts is many times the longest pause between two dials.
const foreignLasts = 15 * time.Second

// foreignDial is an attempt of another cluster to reach its member at this node's address.
type foreignDial struct {
	cluster uint64
	from    string
	at      time.Time
}

func (m *Mesh) noteDial(h *tls.ClientHelloInfo) {
	if d := dialOf(h); d != nil && d.cluster != m.identity.Load().Cluster {
		m.foreign.Store(d)
	}
}

// dialOf returns nil unless the dialler looks for a member of a cluster.
func dialOf(h *tls.ClientHelloInfo) *foreignDial {
	name, named := strings.CutSuffix(h.ServerName, serverSuffix)
	cluster, err := strconv.ParseUint(name, 16, 64)
	if !named || err != nil {
		return nil
	}
	return &foreignDial{cluster, h.Conn.RemoteAddr().String(), time.Now()}
}

// ExpectedBy returns another cluster that looks for one of its members at this node's address, and where it dials
// from. The cluster is 0 if there is none. The claim is not authenticated, so only report it.
func (m *Mesh) ExpectedBy() (cluster uint64, from string) {
	if d := m.foreign.Load(); d != nil && time.Since(d.at) < foreignLasts {
		return d.cluster, d.from
	}
	return 0, ""
}

// DialGap is longer than the time between two packets to a member that does not answer.
const DialGap = 2 * time.Second

// AwaitDial is ExpectedBy for a node that has no mesh yet. It listens at bind, and returns the cluster 0 if no packet at
// all arrives within quiet. After any packet it waits until a cluster would have given up its connections and dialled.
func AwaitDial(ctx context.Context, listen PacketListener, bind string, quiet time.Duration) (cluster uint64, from string, err error) {
	conn, err := listen.listen(bind)
	if err != nil {
		return 0, "", err
	}
	s := &socket{&quic.Transport{Conn: conn, DisableVersionNegotiationPackets: true}, conn} // only members answer a probe
	defer s.close()
	if err := conn.SetReadDeadline(time.Now().Add(quiet)); err != nil {
		return 0, "", err
	}
	if _, _, err := conn.ReadFrom(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		return 0, "", context.Cause(ctx)
	}
	if err := conn.SetReadDeadline(time.Time{}); err != nil {
		return 0, "", err
	}
	dials := make(chan *foreignDial, 1)
	refuseAll := func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		if d := dialOf(h); d != nil {
			select {
			case dials <- d:
			default: // the first one suffices
			}
		}
		return nil, ErrClosed
	}
	if _, err := s.Listen(&tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: refuseAll}, nil); err != nil {
		return 0, "", err
	}
	select {
	case d := <-dials:
		return d.cluster, d.from, nil
	case <-time.After(defaultLimits.idleTimeout + DialGap):
	case <-ctx.Done():
	}
	return 0, "", context.Cause(ctx)
}

// Knock sends one byte to an address. A mesh ignores that, and AwaitDial takes it as a reason to wait. The mesh must be open.
func (m *Mesh) Knock(ctx context.Context, addr string) {
	if to, err := resolve(ctx, addr, m.Addr()); err == nil {
		_, _ = m.transport.WriteTo([]byte{0}, to) // the caller repeats it
	}
}
