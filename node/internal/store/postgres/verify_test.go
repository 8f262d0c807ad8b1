package postgres

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"imroute/testdata/kit/testcert"
)

// askForPassword acts as PostgreSQL for one connection. It returns the password that it receives, or "".
func askForPassword(l net.Listener, cert *testcert.Cert) string {
	conn, err := l.Accept()
	if err != nil {
		return ""
	}
	defer conn.Close()
	// After an error in any step, the last one receives no password.
	_, _ = pgproto3.NewBackend(conn, conn).ReceiveStartupMessage()
	_, _ = conn.Write([]byte("S"))
	secure := tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{cert.Raw}, PrivateKey: cert.Key}}})
	server := pgproto3.NewBackend(secure, secure)
	_, _ = server.ReceiveStartupMessage()
	server.Send(&pgproto3.AuthenticationCleartextPassword{})
	_ = server.Flush()
	answer, _ := server.Receive()
	if m, ok := answer.(*pgproto3.PasswordMessage); ok {
		return m.Password
	}
	return ""
}

// publicAuthority stands in for the system's roots, which a process can replace only once.
var publicAuthority *testcert.Cert

func trustPublicAuthority(t *testing.T) *testcert.Cert {
	if publicAuthority == nil {
		t.Setenv("GODEBUG", "x509usefallbackroots=1")
		publicAuthority = testcert.Authority(t, "public", nil)
		roots := x509.NewCertPool()
		roots.AddCert(publicAuthority.Certificate)
		x509.SetFallbackRoots(roots)
	}
	return publicAuthority
}

// Anybody can get a certificate from a public authority, so its signature alone identifies no database.
func TestPasswordGoesOnlyToTheVerifiedHost(t *testing.T) {
	for _, name := range []string{"HOME", "APPDATA"} { // they may have a root.crt
		t.Setenv(name, t.TempDir())
	}
	t.Setenv("PGSSLROOTCERT", "")
	public, own := trustPublicAuthority(t), testcert.Authority(t, "own", nil)
	file := filepath.Join(t.TempDir(), "root.crt")
	if err := os.WriteFile(file, []byte(own.PEM()), 0o600); err != nil {
		t.Fatal(err)
	}
	withRoot := "&sslrootcert=" + url.QueryEscape(file)
	for _, c := range []struct {
		mode, certified string
		issuer          *testcert.Cert
		want            string
	}{
		{"verify-ca", "other.test", public, ""},
		{"verify-ca", "db.test", public, "secret"},
		{"verify-ca&sslrootcert=system", "other.test", public, ""},
		{"verify-ca" + withRoot, "other.test", own, "secret"},
		{"verify-full", "other.test", public, ""},
		{"verify-full" + withRoot, "other.test", own, ""},
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		cfg, err := configure(fmt.Sprintf("postgres://ann:secret@db.test:%d/chat?connect_timeout=60&sslmode=%s", l.Addr().(*net.TCPAddr).Port, c.mode))
		if err != nil {
			t.Fatal(err)
		}
		cfg.ConnConfig.LookupFunc = func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, nil }
		cert, received := testcert.Server(t, c.certified, c.issuer, c.certified), make(chan string)
		go func() { received <- askForPassword(l, cert) }()
		_, err = pgconn.ConnectConfig(t.Context(), &cfg.ConnConfig.Config)
		l.Close()
		_, wrongHost := errors.AsType[x509.HostnameError](err)
		if got := <-received; got != c.want || wrongHost != (c.want == "") {
			t.Errorf("sslmode=%s, a certificate for %s: the server received %q, want %q: %v", c.mode, c.certified, got, c.want, err)
		}
	}
}
