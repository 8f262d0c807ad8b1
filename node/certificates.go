package node

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"slices"

	"imroute/mesh/identity"
	"imroute/node/internal/api"
	"imroute/node/internal/base/reload"
	"imroute/node/internal/cluster"
	"imroute/node/internal/mqtt/listener"
	"imroute/node/internal/transport"
	"imroute/node/textfile"
)

// Names of the certificates that the cluster issues.
const (
	meshCertificate  = "the mesh"
	adminCertificate = "--admin-node-cert"
)

// trackCertificates adds those that no listener reads from a file.
func (n *Node) trackCertificates() {
	n.files.Track(meshCertificate, func() []*x509.Certificate { return reload.Chain(&n.self.Identity().Cert) })
	n.files.Track(adminCertificate, func() []*x509.Certificate { return reload.Chain(n.member.IssuedAdminCertificate()) })
	for name, path := range n.cfg.outboundCertificates() {
		text, _ := textfile.Read(path, 1<<20) // whoever uses the file reports its faults
		certificates := reload.ParseCertificates(text)
		n.files.Track(name, func() []*x509.Certificate { return certificates })
	}
}

// outboundCertificates names the files for connections to other servers, which are read only at the start.
// A path may be empty.
func (c *Config) outboundCertificates() map[string]string {
	files := c.Spans.CertificateFiles()
	if store, err := url.Parse(c.Store); err == nil && c.Store != "" {
		files["sslcert in --store"] = cmp.Or(store.Query().Get("sslcert"), os.Getenv("PGSSLCERT"))
		files["sslrootcert in --store"] = cmp.Or(store.Query().Get("sslrootcert"), os.Getenv("PGSSLROOTCERT"))
	}
	return files
}

func (n *Node) certificates() []api.CertificateSource {
	return api.SurveyCertificates(n.files.Certificates(), n.wall.Actual())
}

func (n *Node) certificateHints() (hints []string) {
	outbound := n.cfg.outboundCertificates()
	for _, source := range n.certificates() {
		remedy := "replace the file, and the node reads it by itself"
		switch {
		case source.Name == meshCertificate, source.Name == adminCertificate:
			remedy = "the node's log shows why it is not renewed. If it is the cluster's CA, run `imctl cluster rotate ca`"
		case outbound[source.Name] != "":
			remedy = "replace the file, and restart the node"
		}
		hints = append(hints, source.Hints(n.name, remedy, n.wall.Actual())...)
	}
	return hints
}

// adminCertNames returns the names in the certificate of AdminTLS.NodeCert.
func (c *Config) adminCertNames() []string {
	names := cluster.ServerNames(c.Admin.Bind, c.Admin.Advertise)
	for _, name := range c.AdminNames {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// checkAdminNames refuses at the start what no voter would sign later.
func (c *Config) checkAdminNames() error {
	if len(c.AdminNames) == 0 {
		return nil
	}
	if !c.AdminTLS.NodeCert || c.AdminTLS.CertFile != "" {
		return errors.New("admin-names are for the certificate of --admin-node-cert: add that flag, or leave them out")
	}
	const most = identity.MaxServerNames - 8 // the node adds its own
	if len(c.AdminNames) > most {
		return fmt.Errorf("admin-names has %d names: at most %d", len(c.AdminNames), most)
	}
	for _, name := range c.AdminNames {
		ip, err := netip.ParseAddr(name)
		if ip.Zone() != "" || err != nil && !identity.IsHostName(name) {
			return fmt.Errorf("admin-names: %q is neither a host name nor an IP address", name)
		}
	}
	return nil
}

// ClientTLSOptions adapt Config.ClientTLS to small and old devices.
type ClientTLSOptions struct {
	// RecordSize is the most bytes of data in a TLS record, for all clients: 64 to 16,384. Default 0: only
	// clients that ask for small records get them.
	RecordSize int

	// OldCiphers also allows the cipher suites of TLS 1.2 with an RSA key exchange, which has no forward
	// secrecy, and those with CBC and SHA-256. A client that offers a better suite gets that.
	OldCiphers bool
}

// oldCiphers are the suites that package tls leaves out by default, except those with RC4 or 3DES.
var oldCiphers = []uint16{
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256,
	tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256,
	tls.TLS_RSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_RSA_WITH_AES_128_CBC_SHA,
	tls.TLS_RSA_WITH_AES_256_CBC_SHA,
	tls.TLS_RSA_WITH_AES_128_CBC_SHA256,
}

func (c *Config) validateClientTLS() error {
	encrypted := func(s listener.Spec) bool { return s.Encrypted }
	switch o := c.ClientTLSOptions; {
	case o != ClientTLSOptions{} && c.ClientTLS.CertFile == "" && !c.mqttListeners().Has(encrypted):
		return errors.New("--client-tls-record-size and --client-tls-old-ciphers need TLS at this node: " +
			"give --client-cert FILE and --client-key FILE")
	case o.RecordSize != 0 && (o.RecordSize < transport.MinRecord || o.RecordSize > transport.MaxRecord):
		return fmt.Errorf("client-tls-record-size is %d: want %d to %d bytes", o.RecordSize, transport.MinRecord, transport.MaxRecord)
	}
	return nil
}

// cipherSuites returns the value for tls.Config, in which the order does not matter.
func (o ClientTLSOptions) cipherSuites() []uint16 {
	if !o.OldCiphers {
		return nil
	}
	var all []uint16
	for _, suite := range tls.CipherSuites() {
		all = append(all, suite.ID)
	}
	return append(all, oldCiphers...)
}
