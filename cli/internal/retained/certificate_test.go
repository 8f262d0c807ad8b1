package retained

import (
	"crypto/tls"
	"crypto/x509"
	"testing"

	"imroute/testdata/kit/testcert"
)

func TestCommonName(t *testing.T) {
	root := testcert.Authority(t, "root", nil)
	middle := testcert.Authority(t, "middle", root)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AddCert(root.Certificate)
	for name, c := range map[string]struct {
		cert  *testcert.Cert
		host  string
		valid bool
	}{
		"a name":                   {testcert.Server(t, "Broker", middle), "broker", true},
		"an address":               {testcert.Server(t, "127.0.0.1", root), "127.0.0.1", true},
		"a wildcard":               {testcert.Server(t, "*.example.com", root), "a.example.com", true},
		"an alternative name":      {testcert.Server(t, "other", root, "broker"), "broker", true},
		"another name":             {testcert.Server(t, "other", root), "broker", false},
		"another alternative name": {testcert.Server(t, "broker", root, "other"), "broker", false},
		"another authority":        {testcert.Server(t, "broker", testcert.Authority(t, "root", nil)), "broker", false},
	} {
		state := tls.ConnectionState{PeerCertificates: []*x509.Certificate{c.cert.Certificate, middle.Certificate}}
		if err := acceptCommonName(config, c.host).VerifyConnection(state); (err == nil) != c.valid {
			t.Errorf("%s: %v", name, err)
		}
	}
}
