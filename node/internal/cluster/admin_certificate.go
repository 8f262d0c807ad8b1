package cluster

import (
	"bytes"
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"imroute/mesh/identity"
	"imroute/node/internal/base/clock"
)

// adminCert is a server certificate for the admin API, signed by the cluster's CA. The node's own
// certificate names only the node's id, which ordinary HTTP clients cannot check. This one has the
// same key and names the API's addresses. It is kept in memory: each start asks for a new one.
type adminCert struct {
	names []string // empty: the admin API does not use such a certificate
	cert  atomic.Pointer[tls.Certificate]
	ready chan struct{} // closed once there is a certificate, or the first attempts have failed
}

// How long the first handshakes wait for a certificate, and how often it is tried meanwhile and
// later.
const (
	adminCertWait  = 3 * time.Second
	adminCertPause = 50 * time.Millisecond
	adminCertAgain = 10 * time.Second
)

// AdminCertificate returns the certificate that the admin API shows. It is the node's own as long
// as no voter has signed one with the API's names. Connections made while the node starts wait for
// that.
func (m *Member) AdminCertificate(h *tls.ClientHelloInfo) (*tls.Certificate, error) {
	select {
	case <-m.adminCert.ready:
	case <-h.Context().Done():
	}
	if c := m.adminCert.cert.Load(); c != nil && m.Clock.Actual().Before(c.Leaf.NotAfter) {
		return c, nil
	}
	return &m.self.Identity().Cert, nil
}

// IssuedAdminCertificate returns the last certificate that was signed for the admin API, or nil.
func (m *Member) IssuedAdminCertificate() *tls.Certificate { return m.adminCert.cert.Load() }

// keepAdminCertificate gets the first certificate as soon as a voter can be asked, and renews it.
func (m *Member) keepAdminCertificate(ctx context.Context) {
	err := m.firstAdminCertificate(ctx)
	close(m.adminCert.ready)
	if err != nil && ctx.Err() == nil {
		m.log.Warn("the admin API shows the node's own certificate, which names no address, until a voter signs one that does: "+
			"imctl takes it, other clients do not", "err", err)
	}
	for {
		wait := adminCertAgain
		c := m.adminCert.cert.Load()
		if c != nil { // leave time for three tries, however short the certificate is valid
			wait = min(wait, max(time.Second, c.Leaf.NotAfter.Sub(m.Clock.Actual())/3))
		}
		if !clock.Sleep(ctx, wait) {
			return
		}
		now := m.Clock.Actual()
		if c != nil && now.After(c.Leaf.NotBefore) && c.Leaf.NotAfter.Sub(now) > c.Leaf.NotAfter.Sub(c.Leaf.NotBefore)/3 &&
			bytes.Equal(c.Leaf.AuthorityKeyId, m.self.Identity().Cert.Leaf.AuthorityKeyId) { // the same CA
			continue
		}
		if err := m.makeAdminCertificate(ctx); err != nil {
			m.log.Warn("making the certificate of the admin API failed, it is tried again", "err", err)
		}
	}
}

// firstAdminCertificate tries for a while: a node that has just joined does not know the voters
// yet.
func (m *Member) firstAdminCertificate(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, adminCertWait)
	defer cancel()
	err := m.makeAdminCertificate(ctx)
	for err != nil && clock.Sleep(ctx, adminCertPause) {
		if again := m.makeAdminCertificate(ctx); again == nil || ctx.Err() == nil {
			err = again
		}
	}
	return err
}

func (m *Member) makeAdminCertificate(ctx context.Context) error {
	id, names := m.self.Identity(), m.adminCert.names
	certPEM, err := m.sign(ctx, secretsRequest{SignNode: m.self.ID, SignNames: names}, id.Key.Public())
	if err != nil {
		return err
	}
	leaf, err := id.ParseServer(certPEM, names)
	if err != nil {
		return err
	}
	cert := &tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: id.Key, Leaf: leaf}
	cert.Certificate = append(cert.Certificate, id.Cert.Certificate[1:]...) // the CA's
	m.adminCert.cert.Store(cert)
	m.log.Info("admin API certificate made", "names", names, "expires", leaf.NotAfter)
	return nil
}

// ServerNames returns the host names and addresses under which clients reach a server that listens
// at bind. Advertise, which may be empty, is where clients are told to go.
func ServerNames(bind, advertise string) (names []string) {
	add := func(name string) {
		if _, err := netip.ParseAddr(name); (err == nil || identity.IsHostName(name)) &&
			!slices.Contains(names, name) && len(names) < identity.MaxServerNames {
			names = append(names, name)
		}
	}
	host := bind
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	ip, err := netip.ParseAddr(host)
	everywhere := host == "" || err == nil && ip.IsUnspecified()
	switch {
	case everywhere:
	case err == nil:
		add(ip.WithZone("").String())
	default:
		add(host)
	}
	if advertise != "" {
		if h, _, err := net.SplitHostPort(advertise); err == nil {
			advertise = h
		}
		add(advertise)
	}
	loopback := host == "localhost" || err == nil && ip.IsLoopback()
	if everywhere || loopback {
		for _, name := range []string{"localhost", "127.0.0.1", "::1"} {
			add(name)
		}
	}
	if name, err := os.Hostname(); err == nil && !loopback {
		add(name)
	}
	return names
}
