package identity

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"time"

	"imroute/mesh/wire"
)

const (
	// backdate allows for wall clocks that are behind the clock of the node that signs.
	backdate = time.Hour
	// scheme begins the URIs that name clusters and nodes in certificates.
	scheme = "imroute"
)

// The validity of a CA. RFC 5280 reserves the second date for certificates without an end.
var (
	caBegins = time.Unix(0, 0)
	caEnds   = time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC)
)

// MaxServerNames is the largest number of names and addresses in one server certificate.
const MaxServerNames = 32

// CA signs the certificates of one cluster. It never changes, so several goroutines may use it.
type CA struct {
	cluster uint64
	cert    *x509.Certificate
	key     crypto.Signer
	now     time.Time // see At; zero: the machine's clock
}

// NewCA makes a CA with a new key for a cluster. The certificate is valid from 1970 on and does not
// expire, because the clock of the node that bootstraps the cluster may be wrong. The cluster id must not be zero.
func NewCA(clusterID uint64) (*CA, error) {
	if clusterID == 0 {
		return nil, errors.New("cluster CA: the cluster id must not be zero")
	}
	template := &x509.Certificate{
		Subject:        pkix.Name{CommonName: fmt.Sprintf("imroute cluster %016x CA", clusterID)},
		KeyUsage:       x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		NotBefore:      caBegins,
		NotAfter:       caEnds,
		IsCA:           true,
		MaxPathLenZero: true,
		URIs:           []*url.URL{{Scheme: scheme, Host: fmt.Sprintf("%016x", clusterID)}},
	}
	ca := &CA{cluster: clusterID, cert: template, key: NewKey()}
	der, err := ca.certify(template, ca.key.Public())
	if err != nil {
		return nil, fmt.Errorf("cluster CA: %w", err)
	}
	if ca.cert, err = x509.ParseCertificate(der); err != nil {
		return nil, fmt.Errorf("cluster CA: %w", err)
	}
	return ca, nil
}

// LoadCAs returns the CAs of which there are both a certificate and a key, in the order of the
// certificates. certPEM and keyPEM are any number of results of CertPEM and KeyPEM. A damaged key
// counts as missing.
func LoadCAs(certPEM, keyPEM []byte) (cas []*CA, err error) {
	certs, err := parseCerts(certPEM)
	if err != nil {
		return nil, fmt.Errorf("cluster CA: %w", err)
	}
	var keys []crypto.Signer
	for block, rest := pem.Decode(keyPEM); block != nil; block, rest = pem.Decode(rest) {
		if key, err := ParseKey(pem.EncodeToMemory(block)); err == nil {
			keys = append(keys, key)
		}
	}
	for _, cert := range certs {
		i := slices.IndexFunc(keys, func(k crypto.Signer) bool { return samePublic(k.Public(), cert.PublicKey) })
		if i < 0 {
			continue
		}
		ca, err := newCA(cert, keys[i])
		if err != nil {
			return nil, err
		}
		cas = append(cas, ca)
	}
	if len(cas) == 0 {
		return nil, errors.New("cluster CA: the key does not belong to the certificate")
	}
	return cas, nil
}

func newCA(cert *x509.Certificate, key crypto.Signer) (*CA, error) {
	if !cert.IsCA {
		return nil, errors.New("cluster CA: this certificate may not sign others")
	}
	for _, u := range cert.URIs {
		if id, err := wire.ParseNodeID(u.Host); err == nil && u.Scheme == scheme && u.Path == "" {
			return &CA{cluster: uint64(id), cert: cert, key: key}, nil
		}
	}
	return nil, errors.New("cluster CA: the certificate names no cluster (URI imroute://<sixteen hex digits>)")
}

// At returns a copy of the CA that takes now for the present time when it signs.
func (ca *CA) At(now time.Time) *CA {
	dated := *ca
	dated.now = now
	return &dated
}

// Cluster is the id of the CA's cluster.
func (ca *CA) Cluster() uint64 { return ca.cluster }

// CertPEM is the CA's certificate. Every member holds a copy.
func (ca *CA) CertPEM() []byte { return certPEM(ca.cert.Raw) }

// KeyPEM is the CA's private key (PKCS #8). The key can admit any node: store it with mode 0600.
func (ca *CA) KeyPEM() []byte { return KeyPEM(ca.key) }

// Hash is the SHA-256 of the CA's certificate (DER). Join tokens carry this hash.
func (ca *CA) Hash() [32]byte { return sha256.Sum256(ca.cert.Raw) }

// CAHashes returns CA.Hash of each certificate in caPEM.
func CAHashes(caPEM []byte) (hashes []wire.Key, err error) {
	certs, err := parseCerts(caPEM)
	for _, c := range certs {
		hashes = append(hashes, sha256.Sum256(c.Raw))
	}
	return hashes, err
}

// IssueNode signs a certificate for a node's public key and returns it as PEM. The certificate is
// valid from an hour ago until validity has passed.
func (ca *CA) IssueNode(node wire.NodeID, pub crypto.PublicKey, validity time.Duration) ([]byte, error) {
	if node == 0 {
		return nil, errors.New("node certificate: the node id must not be zero")
	}
	der, err := ca.sign(&x509.Certificate{
		Subject:     pkix.Name{CommonName: "imroute node " + node.String()},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		URIs:        []*url.URL{{Scheme: scheme, Host: fmt.Sprintf("%016x", ca.cluster), Path: "/node/" + node.String()}},
	}, pub, validity)
	if err != nil {
		return nil, fmt.Errorf("node certificate for %v: %w", node, err)
	}
	return certPEM(der), nil
}

// IssueServer signs a certificate for a server and returns it as PEM. Clients reach the server
// under names, which are host names and IP addresses. The certificate names no node, so no member
// accepts it from a peer. The certificate is valid from an hour ago until validity has passed.
func (ca *CA) IssueServer(names []string, pub crypto.PublicKey, validity time.Duration) ([]byte, error) {
	if len(names) == 0 || len(names) > MaxServerNames {
		return nil, fmt.Errorf("server certificate: %d names: want 1 to %d", len(names), MaxServerNames)
	}
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: "imroute admin API"},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	for _, name := range names {
		if ip, err := netip.ParseAddr(name); err == nil {
			template.IPAddresses = append(template.IPAddresses, ip.Unmap().WithZone("").AsSlice())
			continue
		}
		if !IsHostName(name) {
			return nil, fmt.Errorf("server certificate: %q is neither a host name nor an address", name)
		}
		template.DNSNames = append(template.DNSNames, name)
	}
	der, err := ca.sign(template, pub, validity)
	if err != nil {
		return nil, fmt.Errorf("server certificate: %w", err)
	}
	return certPEM(der), nil
}

// sign gives the template its validity, and signs the certificate.
func (ca *CA) sign(template *x509.Certificate, pub crypto.PublicKey, validity time.Duration) ([]byte, error) {
	now := cmp.Or(ca.now, time.Now())
	template.NotBefore, template.NotAfter = now.Add(-backdate), now.Add(validity)
	return ca.certify(template, pub)
}

// certify gives the template a random serial number, and signs the certificate.
func (ca *CA) certify(template *x509.Certificate, pub crypto.PublicKey) ([]byte, error) {
	var serial [16]byte
	_, _ = rand.Read(serial[:]) // crypto/rand never returns an error
	serial[0] &= 0x7f
	serial[15] |= 1
	template.SerialNumber = new(big.Int).SetBytes(serial[:])
	template.BasicConstraintsValid = true
	return x509.CreateCertificate(rand.Reader, template, ca.cert, pub, ca.key)
}

const hostLabel = `[a-zA-Z0-9_]([a-zA-Z0-9_-]{0,61}[a-zA-Z0-9_])?`

var hostName = regexp.MustCompile(`^` + hostLabel + `(\.` + hostLabel + `)*$`)

// IsHostName reports whether a certificate may contain the name. Letters, digits, hyphens,
// underscores and dots are allowed. Wildcards are not.
func IsHostName(name string) bool { return len(name) <= 253 && hostName.MatchString(name) }

// NewKey makes a private key for a node or a CA. It uses P-256, because browsers refuse Ed25519.
func NewKey() crypto.Signer {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // crypto/rand never returns an error
	return key
}

// KeyPEM encodes a key of NewKey or ParseKey as PKCS #8.
func KeyPEM(key crypto.Signer) []byte {
	der, _ := x509.MarshalPKCS8PrivateKey(key) // fails only for other types of keys
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
}

// ParseKey reads a private key in PKCS #8 form. RSA, ECDSA and Ed25519 keys are accepted.
func ParseKey(keyPEM []byte) (crypto.Signer, error) {
	block, _ := pem.Decode(keyPEM)
	if block == nil || block.Type != "PRIVATE KEY" {
		return nil, errors.New("no PEM block \"PRIVATE KEY\" (PKCS #8) found")
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("private key: %w", err)
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("private key of type %T cannot sign", key)
	}
	return signer, nil
}

// undated returns a CA's certificate as a root that is valid at any time. Members know their CA by its
// content, and earlier releases took its dates from the founder's clock.
func undated(ca *x509.Certificate) *x509.Certificate {
	root := *ca
	root.NotBefore, root.NotAfter = caBegins, caEnds
	return &root
}

func samePublic(a, b crypto.PublicKey) bool {
	eq, ok := a.(interface{ Equal(crypto.PublicKey) bool })
	return ok && eq.Equal(b)
}

func certPEM(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func parseCerts(b []byte) ([]*x509.Certificate, error) {
	var certs []*x509.Certificate
	for {
		var block *pem.Block
		if block, b = pem.Decode(b); block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		certs = append(certs, c)
	}
	if len(certs) == 0 {
		return nil, errors.New("no PEM block \"CERTIFICATE\" found")
	}
	return certs, nil
}
