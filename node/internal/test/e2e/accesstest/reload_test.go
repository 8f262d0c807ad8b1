package accesstest

import (
	"crypto/ed25519"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// A node reads certificates, keys and limits anew without a restart. A wrong file leaves the old
// one in force, and the health says so.
func TestFilesAreReadAnew(t *testing.T) {
	c := testcluster.Parallel(t)
	c.OnLog = func(line string) {
		if strings.Contains(line, "flags=") && !strings.Contains(line, "node=n1") {
			t.Errorf("this line does not name its node: %s", line)
		}
	}
	dir := t.TempDir()
	path := func(name string) string { return filepath.Join(dir, name) }
	write := func(name string, b []byte) {
		t.Helper()
		if err := os.WriteFile(path(name), b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	certificate := func(name string) {
		t.Helper()
		cert, key := serverCert(t, name)
		write("cert", cert)
		write("key", key)
	}
	key := func(id string) auth.Key {
		k := auth.Key{ID: id, Alg: auth.AlgHS256, Key: []byte(strings.Repeat(id, 32))}
		b, _ := json.Marshal([]map[string]any{{"kid": k.ID, "alg": k.Alg, "key": k.Key}})
		write("keys", b)
		return k
	}
	certificate("first.example")
	first := key("1")
	write("tenants", nil)
	n := c.Found("n1", func(cfg *node.Config) {
		cfg.Dev, cfg.ClientKeys, cfg.Limits.File = false, path("keys"), path("tenants")
		cfg.ClientTLS = node.ClientTLS{CertFile: path("cert"), KeyFile: path("key")}
		cfg.AdminTLS = node.AdminTLS{CertFile: path("cert"), KeyFile: path("key")}
	})
	served := func(addr string) string {
		conn, err := tls.Dial("tcp", addr, &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			return err.Error()
		}
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0].DNSNames[0]
	}
	login := func(id string, k auth.Key) error {
		token, err := auth.Sign(k, auth.Token{Client: wire.ClientID{ID: id}, Begins: time.Now(), TTL: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		cfg, u := testcluster.DialConfig(id, n)
		cfg.Addrs, cfg.Token, cfg.TLS = []string{"tls://" + n.Addrs().ClientTCP}, token, &tls.Config{InsecureSkipVerify: true}
		return c.TryDial(cfg, u)
	}
	if err := login("alice", first); err != nil {
		t.Fatal(err)
	}

	certificate("second.example")
	second := key("2")
	n.Reload()
	c.Until("the new files", func() error { return login("bob", second) })
	if e, ok := errors.AsType[*wire.Error](login("carol", first)); !ok || e.Code != wire.BadToken {
		t.Errorf("a token of the old key: %v", e)
	}
	for _, name := range []string{"cert", "keys", "tenants"} {
		write(name, []byte("{"))
	}
	n.Reload()
	c.Until("the problems", func() error {
		s, err := n.Parts().ClusterStatus(c.Ctx)
		if err != nil {
			return err
		}
		all := strings.Join(s.Problems, "\n")
		for _, flag := range []string{"--client-cert and --client-key", "--admin-cert and --admin-key", "--client-keys", "--tenants"} {
			if !strings.Contains(all, flag+" is wrong") || s.Health != admin.HealthDegraded {
				return errors.New(flag + " is not among: " + all)
			}
		}
		return nil
	})
	for _, addr := range []string{n.Bound().ClientTCP, n.Bound().ClientWS, n.Bound().Admin} {
		if name := served(addr); name != "second.example" {
			t.Errorf("%s serves %s", addr, name)
		}
	}
	if err := login("carol", second); err != nil {
		t.Errorf("a token of the key in force: %v", err)
	}
}

// TestIssuerRotatesKeys: an issuer serves its keys over HTTP and replaces them. Clients with a
// token of the new key log in without any change at the nodes.
func TestIssuerRotatesKeys(t *testing.T) {
	tier.Long(t, "waits in real time")
	c := testcluster.Parallel(t)
	var set atomic.Pointer[[]byte]
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if b := set.Load(); b != nil {
			_, _ = w.Write(*b)
			return
		}
		w.WriteHeader(http.StatusBadGateway)
	}))
	defer issuer.Close()
	n := c.Found("n1", func(cfg *node.Config) { cfg.Dev, cfg.ClientJWKS, cfg.ClientAudience = false, issuer.URL, "any" })
	c.Until("the problem", func() error {
		if p := strings.Join(n.Parts().Files.Problems(), "\n"); !strings.Contains(p, "--client-jwks is wrong") || !strings.Contains(p, "502") {
			return errors.New("the problems are: " + p)
		}
		return nil
	})
	for _, kid := range []string{"first", "second"} {
		pub, key, err := ed25519.GenerateKey(nil)
		if err != nil {
			t.Fatal(err)
		}
		b, _ := json.Marshal(map[string]any{"keys": []any{map[string]string{
			"kty": "OKP", "crv": "Ed25519", "kid": kid, "use": "sig", "x": base64.RawURLEncoding.EncodeToString(pub),
		}}})
		set.Store(&b)
		token, err := auth.Sign(auth.Key{ID: kid, Alg: auth.AlgEdDSA, Key: key}, auth.Token{Client: wire.ClientID{ID: kid}, Begins: time.Now(), TTL: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		cfg, u := testcluster.DialConfig(kid, n)
		cfg.Token = token
		c.Until("a login with the "+kid+" key", func() error { return c.TryDial(cfg, u) })
	}
}

// serverCert returns a certificate for a host, and its key, both in PEM.
func serverCert(t *testing.T, host string) (cert, key []byte) {
	t.Helper()
	ca, err := identity.NewCA(1)
	if err != nil {
		t.Fatal(err)
	}
	signer := identity.NewKey()
	if cert, err = ca.IssueServer([]string{host}, signer.Public(), time.Hour); err != nil {
		t.Fatal(err)
	}
	return cert, identity.KeyPEM(signer)
}
