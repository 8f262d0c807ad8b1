package certificatetest

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

// writeYearlyCertificate writes a certificate and its key to one file.
func writeYearlyCertificate(t *testing.T, path string, daysLeft int) {
	public, private, _ := ed25519.GenerateKey(nil)
	end := time.Now().AddDate(0, 0, daysLeft)
	template := &x509.Certificate{DNSNames: []string{"chat.test"}, NotBefore: end.AddDate(-1, 0, 0), NotAfter: end}
	cert, _ := x509.CreateCertificate(rand.Reader, template, template, public, private)
	key, _ := x509.MarshalPKCS8PrivateKey(private)
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestExpiringCertificatesAreAnnounced(t *testing.T) {
	file := filepath.Join(t.TempDir(), "pair.pem")
	writeYearlyCertificate(t, file, 13)
	c := testcluster.Start(t, 1, testcluster.WithMQTT, func(cfg *node.Config) {
		cfg.ClientTLS = node.ClientTLS{CertFile: file, KeyFile: file}
		cfg.MQTTOptions.ClientCA = file
	})
	announced := func(want int) func() bool {
		return func() bool {
			st, err := c.Admin.ClusterStatus(t.Context())
			return err == nil && strings.Count(strings.Join(st.Hints, "\n"), `the certificate "chat.test"`) == want
		}
	}
	wait.Until(t, "health names both uses", announced(2))

	defer http.DefaultClient.CloseIdleConnections()
	answer, err := http.Get("http://" + c.Nodes[0].Addrs().Admin + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	metrics, _ := io.ReadAll(answer.Body)
	for _, want := range []string{`"--client-cert and --client-key"} 1`, `"--mqtt-client-ca"} 1`, `"the mesh"} 0`} {
		if !strings.Contains(string(metrics), "imroute_certificates_expiring{source="+want) {
			t.Errorf("the metrics lack %s", want)
		}
	}

	writeYearlyCertificate(t, file, 15)
	c.Nodes[0].Reload()
	wait.Until(t, "the hints end", announced(0))
}
