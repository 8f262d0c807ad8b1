package membertest

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"os"
	"slices"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
)

// TestAdminCert checks that an HTTP client with only the CA's file reaches the admin API of every
// node.
// Each node is reached under each of its names, also a node that cannot sign its own certificate.
// The client still reaches them after the first certificate has expired.
func TestAdminCert(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		secure := func(cfg *node.Config) {
			cfg.Dev, cfg.AdminTLS.NodeCert, cfg.CertValidity = false, true, 12*time.Second
			cfg.Admin = node.Bind{Bind: "127.0.0.1:0", Advertise: "api.example.org:443"}
			cfg.AdminNames = []string{"imroute.prod.svc", "192.0.2.7", "localhost"}
		}
		n1 := c.Found("n1", secure)
		cfg := c.Joining("n2", n1)
		secure(&cfg)
		cfg.NonVoter = true
		n2 := c.StartNode(cfg)
		for _, n := range []*node.Node{n1, n2} {
			roots := x509.NewCertPool()
			if !roots.AppendCertsFromPEM(n.Parts().Secrets.Identity().CAPEM) {
				t.Fatal("no CA")
			}
			get := func(name string) (*x509.Certificate, error) {
				tr := &http.Transport{DialContext: c.DialContext, DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: name}}
				resp, err := tr.RoundTrip(must(t, "https://"+n.Bound().Admin+"/healthz"))
				if err != nil {
					return nil, err
				}
				defer resp.Body.Close()
				_, _ = io.Copy(io.Discard, resp.Body)
				return resp.TLS.PeerCertificates[0], nil
			}
			var first *x509.Certificate
			// empty: the name in the URL
			for _, name := range []string{"", "localhost", "127.0.0.1", "api.example.org", "imroute.prod.svc", "192.0.2.7"} {
				var err error
				if first, err = get(name); err != nil {
					t.Fatalf("%s as %q: %v", n.Name(), name, err)
				}
			}
			// The certificate is for a server and names no node, so nobody can join the mesh with it.
			if len(first.URIs) != 0 || slices.Contains(first.ExtKeyUsage, x509.ExtKeyUsageClientAuth) {
				t.Errorf("%v %v", first.URIs, first.ExtKeyUsage)
			}
			if _, err := get("example.org"); err == nil {
				t.Errorf("%s under a name that is not its own", n.Name())
			}
			c.Until("a new certificate", func() error {
				now, err := get("")
				if err == nil && now.Equal(first) {
					err = io.EOF
				}
				return err
			})
		}
		if onDisk, err := os.ReadFile(cfg.Data + "/identity/ca.crt"); err != nil || !bytes.Equal(onDisk, n2.Parts().Secrets.Identity().CAPEM) {
			t.Errorf("identity/ca.crt is not the CA: %v", err)
		}
	})
}

func must(t *testing.T, url string) *http.Request {
	t.Helper()
	r, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}
