package main

import (
	"crypto/x509"
	"testing"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

func TestRootsOnAnEmptySystem(t *testing.T) {
	empty := t.TempDir()
	t.Setenv("SSL_CERT_FILE", empty+"/none")
	t.Setenv("SSL_CERT_DIR", empty)
	func() {
		defer func() { _ = recover() }() // on such a system init has set the roots, and Go allows that once
		useBuiltInRootsWithout(empty + "/none")
	}()
	for root := range bundle.Roots() {
		cert, err := x509.ParseCertificate(root.Certificate)
		if err != nil || cert.Subject.CommonName != "ISRG Root X1" {
			continue
		}
		if _, err := cert.Verify(x509.VerifyOptions{CurrentTime: cert.NotBefore}); err != nil {
			t.Errorf("the root of Let's Encrypt is not trusted: %v", err)
		}
		return
	}
	t.Error("the root of Let's Encrypt is missing")
}
