package identity

import (
	"crypto"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
)

var (
	// ErrRefused is the cause of every error about a certificate. The wrapping error gives the
	// reason.
	ErrRefused = errors.New("certificate refused")
	// ErrWrongCluster means that a server's CA is not the CA that the join token names.
	ErrWrongCluster = errors.New("the token belongs to another cluster")
)

// Identity is a node's certificate, its key and the CAs that the node trusts. An Identity must not
// be changed after Load. A renewed certificate is a new Identity.
type Identity struct {
	Node    wire.NodeID
	Cluster uint64
	Cert    tls.Certificate // the node's certificate, then the CA's: a joining node looks for the CA
	Key     crypto.Signer   // of Cert
	Roots   *x509.CertPool
	CAPEM   []byte // the CAs that the node trusts, newest first
	keyOf   KeyOf
	signer  wire.Key
}

// KeyOf returns the KeyHash that the cluster agreed on for a node, or zero if it does not know
// one.
type KeyOf func(wire.NodeID) wire.Key

// NoKeys is the KeyOf of a caller that does not know the members.
func NoKeys(wire.NodeID) wire.Key { return wire.Key{} }

// KeyHash is the SHA-256 of a public key in PKIX form.
func KeyHash(pub crypto.PublicKey) (wire.Key, error) {
	der, err := x509.MarshalPKIXPublicKey(pub)
	return sha256.Sum256(der), err
}

// Load checks that certificate, key and CA (all PEM) belong together. An expired certificate is
// loaded without error: see Expired. VerifyPeer asks keyOf, which must be safe for concurrent use.
func Load(certPEM, keyPEM, caPEM []byte, keyOf KeyOf) (*Identity, error) {
	certs, err := parseCerts(certPEM)
	if err != nil {
		return nil, fmt.Errorf("node certificate: %w", err)
	}
	cas, err := parseCerts(caPEM)
	if err != nil {
		return nil, fmt.Errorf("CA certificate: %w", err)
	}
	key, err := ParseKey(keyPEM)
	if err != nil {
		return nil, fmt.Errorf("node key: %w", err)
	}
	leaf := certs[0]
	if !samePublic(key.Public(), leaf.PublicKey) {
		return nil, fmt.Errorf("node key: does not belong to the node's certificate: %w", ErrRefused)
	}
	roots := x509.NewCertPool()
	for _, ca := range cas {
		roots.AddCert(undated(ca))
	}
	cluster, node, err := verifyNode(certs, roots, leaf.NotAfter)
	if err != nil {
		return nil, fmt.Errorf("node certificate: %w", err)
	}
	id := &Identity{Node: node, Cluster: cluster, Key: key, Roots: roots, CAPEM: caPEM, keyOf: keyOf}
	id.Cert = tls.Certificate{PrivateKey: key, Leaf: leaf}
	for _, c := range certs {
		id.Cert.Certificate = append(id.Cert.Certificate, c.Raw)
	}
	signed := func(ca *x509.Certificate) bool { return leaf.CheckSignatureFrom(ca) == nil }
	if i := slices.IndexFunc(cas, signed); i >= 0 {
		id.Cert.Certificate = append(id.Cert.Certificate, cas[i].Raw)
		id.signer = sha256.Sum256(cas[i].Raw)
	}
	return id, nil
}

// CAs returns CA.Hash of each CA that the node trusts, newest first.
func (id *Identity) CAs() []wire.Key {
	hashes, _ := CAHashes(id.CAPEM) // Load has read them
	return hashes
}

// CA is CA.Hash of the CA that signed the node's certificate.
func (id *Identity) CA() wire.Key { return id.signer }

// CertPEM is the node's certificate without the CA's.
func (id *Identity) CertPEM() []byte { return certPEM(id.Cert.Leaf.Raw) }

// NotAfter is the time at which the certificate expires.
func (id *Identity) NotAfter() time.Time { return id.Cert.Leaf.NotAfter }

// Expired reports whether the certificate's validity has ended at that time.
func (id *Identity) Expired(now time.Time) bool { return now.After(id.Cert.Leaf.NotAfter) }

// NeedsRenewal reports whether two thirds of the certificate's lifetime have passed, or that
// lifetime has not started.
func (id *Identity) NeedsRenewal(now time.Time) bool {
	leaf := id.Cert.Leaf
	lifetime := leaf.NotAfter.Sub(leaf.NotBefore)
	return now.Before(leaf.NotBefore) || now.After(leaf.NotAfter.Add(-lifetime/3))
}

// VerifyPeer checks the certificate chain of a peer and returns the peer's node id. The peer must
// belong to the same cluster. A copied CA key is not enough to pass for a node: the certificate
// must have that node's key. Every error wraps ErrRefused.
//
// The dates do not count for a member whose key is known. It keeps that key until it is removed, and it needs
// a connection to learn the time or to renew its certificate.
func (id *Identity) VerifyPeer(chain []*x509.Certificate) (wire.NodeID, error) {
	now, want := time.Now(), id.agreedKey(chain)
	if want != (wire.Key{}) {
		now = chain[0].NotAfter
	}
	cluster, node, err := verifyNode(chain, id.Roots, now)
	if err != nil {
		return 0, err
	}
	if cluster != id.Cluster {
		return 0, fmt.Errorf("the certificate of node %v is for cluster %016x, this is cluster %016x: %w",
			node, cluster, id.Cluster, ErrRefused)
	}
	if got, err := KeyHash(chain[0].PublicKey); err != nil || want != (wire.Key{}) && got != want {
		return 0, fmt.Errorf("the certificate of node %v has another key than that node: %w", node, ErrRefused)
	}
	return node, nil
}

// agreedKey returns the key of the node that a chain claims to be for, or zero.
func (id *Identity) agreedKey(chain []*x509.Certificate) wire.Key {
	if len(chain) > 0 {
		if _, node, err := namedNode(chain[0]); err == nil {
			return id.keyOf(node)
		}
	}
	return wire.Key{}
}

// ParseServer reads the result of IssueServer. It checks that this node's CA signed the certificate
// for this node's key and for these names.
func (id *Identity) ParseServer(certPEM []byte, names []string) (*x509.Certificate, error) {
	certs, err := parseCerts(certPEM)
	if err != nil {
		return nil, fmt.Errorf("server certificate: %w", err)
	}
	cert := certs[0]
	if !samePublic(id.Key.Public(), cert.PublicKey) {
		return nil, errors.New("server certificate: it is for another key")
	}
	if _, err := cert.Verify(x509.VerifyOptions{Roots: id.Roots, CurrentTime: cert.NotAfter}); err != nil {
		return nil, fmt.Errorf("server certificate: %w", err)
	}
	for _, name := range names {
		if err := cert.VerifyHostname(name); err != nil {
			return nil, fmt.Errorf("server certificate: %w", err)
		}
	}
	return cert, nil
}

// verifyNode checks a certificate chain against the roots and returns the node that the chain
// names. The errors tell an operator what to do.
func verifyNode(chain []*x509.Certificate, roots *x509.CertPool, now time.Time) (cluster uint64, node wire.NodeID, err error) {
	if len(chain) == 0 {
		return 0, 0, fmt.Errorf("no certificate was shown: %w", ErrRefused)
	}
	leaf := chain[0]
	intermediates := x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	cluster, node, err = namedNode(leaf)
	if err != nil {
		return 0, 0, err
	}
	_, err = leaf.Verify(x509.VerifyOptions{
		Roots:         roots,
		Intermediates: intermediates,
		CurrentTime:   now,
		// Verify accepts any one of several usages. A node needs both, so the loop below checks
		// them.
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		if now.Before(leaf.NotBefore) {
			return 0, 0, fmt.Errorf("the certificate of node %v is valid only from %s on; compare the clocks of both machines: %w",
				node, leaf.NotBefore.UTC().Format(time.RFC3339), ErrRefused)
		}
		return 0, 0, fmt.Errorf("the certificate of node %v expired at %s; compare the clocks of both machines. "+
			"If they are right and the cluster works without that node, remove it, and let it join with an empty folder: %w",
			node, leaf.NotAfter.UTC().Format(time.RFC3339), ErrRefused)
	}
	if err != nil {
		return 0, 0, fmt.Errorf("the certificate of node %v (cluster %016x) was not issued by this cluster's CA: %w (%w)",
			node, cluster, ErrRefused, err)
	}
	for _, want := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		if !slices.Contains(leaf.ExtKeyUsage, want) && !slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageAny) {
			return 0, 0, fmt.Errorf("the certificate of node %v must be for both server and client authentication: %w", node, ErrRefused)
		}
	}
	return cluster, node, nil
}

// namedNode reads the URI imroute://<cluster>/node/<node>. A certificate must contain exactly one.
func namedNode(c *x509.Certificate) (cluster uint64, node wire.NodeID, err error) {
	found := 0
	for _, u := range c.URIs {
		hex, ok := strings.CutPrefix(u.Path, "/node/")
		if u.Scheme != scheme || !ok {
			continue
		}
		id, err1 := wire.ParseNodeID(u.Host) // cluster ids are written like node ids
		var err2 error
		cluster = uint64(id)
		node, err2 = wire.ParseNodeID(hex)
		if err1 != nil || err2 != nil {
			return 0, 0, fmt.Errorf("malformed node name %q in a certificate: %w", u, ErrRefused)
		}
		found++
	}
	if found != 1 {
		return 0, 0, fmt.Errorf("the certificate of %q names %d nodes, want one (URI imroute://<cluster>/node/<node>): %w",
			c.Subject.CommonName, found, ErrRefused)
	}
	return cluster, node, nil
}
