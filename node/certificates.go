package node

import (
	"cmp"
	"crypto/x509"
	"net/url"
	"os"

	"imroute/node/internal/api/expiry"
	"imroute/node/reload"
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
		text, _ := reload.ReadText(path, 1<<20) // whoever uses the file reports its faults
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

func (n *Node) certificates() []expiry.Source {
	return expiry.Survey(n.files.Certificates(), n.wall.Now())
}

func (n *Node) certificateHints() (hints []string) {
	outbound := n.cfg.outboundCertificates()
	for _, source := range n.certificates() {
		remedy := "replace the file, and the node reads it by itself"
		switch {
		case source.Name == meshCertificate, source.Name == adminCertificate:
			remedy = "the node's log says why it is not renewed. If it is the cluster's CA, run `imctl cluster rotate ca`"
		case outbound[source.Name] != "":
			remedy = "replace the file, and restart the node"
		}
		hints = append(hints, source.Hints(n.name, remedy, n.wall.Now())...)
	}
	return hints
}
