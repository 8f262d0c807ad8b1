package mesh

import (
	"crypto/tls"
	"fmt"
	"slices"

	"github.com/quic-go/quic-go"

	"imroute/mesh/identity"
	"imroute/mesh/wire"
)

// firstPacketSize is the UDP payload of a connection's first packets, the least that QUIC allows.
// quic-go's default of 1,280 bytes does not fit a tunnel with an MTU of 1,280, and nobody reports
// the loss. After the handshake, quic-go probes for larger packets.
const firstPacketSize = 1200

// quicConfig has receive windows for two needs. One lane or Raft snapshot must fill a fast link,
// and all streams of a connection together must not fill the memory. Strangers get the initial
// windows at most, because the mesh reads nothing from them.
func (l *limits) quicConfig() *quic.Config {
	return &quic.Config{
		InitialPacketSize:                firstPacketSize,
		HandshakeIdleTimeout:             l.dialTimeout,
		MaxIdleTimeout:                   l.idleTimeout,
		KeepAlivePeriod:                  keepAlive,
		InitialStreamReceiveWindow:       512 << 10,
		MaxStreamReceiveWindow:           6 << 20,
		InitialConnectionReceiveWindow:   1 << 20,
		MaxConnectionReceiveWindow:       48 << 20,
		MaxIncomingStreams:               1024,
		MaxIncomingUniStreams:            1,    // for credits
		EnableStreamResetPartialDelivery: true, // see answerBytes
		EnableDatagrams:                  true, // for the signals of guests
	}
}

// bytesWindow is so large that unread streams never use it up. Their credit bounds their memory: see credit.go.
const bytesWindow = 1 << 40

// spareStreams are allowed beyond Config.MaxStreams, for the calls and watches of nodes and guests themselves.
const spareStreams = 24

// forBytes adapts settings to a connection on which the peer may open so many streams between programs.
func forBytes(c *quic.Config, streams int) *quic.Config {
	c.InitialConnectionReceiveWindow, c.MaxConnectionReceiveWindow = bytesWindow, bytesWindow
	c.MaxIncomingStreams = max(c.MaxIncomingStreams, int64(streams)+spareStreams)
	return c
}

// configFor returns the settings for an incoming connection. Its kind is not known yet. But a
// member or guest that dials for streams of bytes has another connection from the same address
// already.
func (m *Mesh) configFor(from *quic.ClientInfo) (*quic.Config, error) {
	c, addr := m.limits.quicConfig(), from.RemoteAddr.String()
	for _, p := range *m.peers.Load() {
		for _, s := range p.slots {
			if l := s.current(); l != nil && l.conn.RemoteAddr().String() == addr {
				return forBytes(c, m.cfg.MaxStreams), nil
			}
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, g := range m.guests {
		if g.conn.RemoteAddr().String() == addr {
			return forBytes(c, m.cfg.MaxStreams), nil
		}
	}
	return c, nil
}

// serverTLS asks members for a certificate, and new nodes for none. The handshake proves only that
// the dialler has the certificate's key. admitMember checks the certificate right after the
// handshake, because a refusal can give its reason there. A TLS alert cannot.
func (m *Mesh) serverTLS() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		NextProtos: append([]string{alpnJoin, alpnGuest}, memberALPN...),
		GetConfigForClient: func(h *tls.ClientHelloInfo) (*tls.Config, error) {
			m.noteDial(h)
			conf := &tls.Config{
				MinVersion:             tls.VersionTLS13,
				NextProtos:             memberALPN,
				Certificates:           []tls.Certificate{m.identity.Load().Cert},
				ClientAuth:             tls.RequestClientCert,
				SessionTicketsDisabled: true, // a resumed session would show no certificate
			}
			for _, proto := range []string{alpnJoin, alpnGuest} {
				if slices.Contains(h.SupportedProtos, proto) {
					conf.NextProtos, conf.ClientAuth = []string{proto}, tls.NoClientCert
				}
			}
			return conf, nil
		},
	}
}

// serverCheck is the result of a server's certificate check. The handshake writes it before Dial
// returns.
type serverCheck struct {
	node wire.NodeID
	err  error
}

// clientTLS shows this node's certificate. It accepts only the server want, or any member if want
// is 0.
func clientTLS(id *identity.Identity, alpn string, want wire.NodeID) (*tls.Config, *serverCheck) {
	check, name := &serverCheck{}, "imroute"
	if want != 0 {
		name = serverName(id.Cluster)
	}
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{alpn},
		ServerName:         name,
		InsecureSkipVerify: true, // nodes have no host names: VerifyConnection checks the certificate
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &id.Cert, nil
		},
		VerifyConnection: func(cs tls.ConnectionState) error {
			check.node, check.err = id.VerifyPeer(cs.PeerCertificates)
			if check.err == nil && want != 0 && check.node != want {
				check.err = &elsewhereError{check.node, fmt.Errorf("node %v answers where node %v was expected: %w",
					check.node, want, identity.ErrRefused)}
			}
			return check.err
		},
	}, check
}
