// Package testcert issues chains of certificates for tests.
package testcert

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"testing"
	"time"
)

// Cert is a certificate with its key.
type Cert struct {
	*x509.Certificate
	Key ed25519.PrivateKey
}

// Authority returns an intermediate authority, or a root if issuer is nil.
func Authority(t testing.TB, name string, issuer *Cert) *Cert {
	return issue(t, &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true}, issuer)
}

// Server returns a certificate with a common name and any number of alternative names.
func Server(t testing.TB, name string, issuer *Cert, alternatives ...string) *Cert {
	return issue(t, &x509.Certificate{Subject: pkix.Name{CommonName: name}, DNSNames: alternatives}, issuer)
}

func issue(t testing.TB, template *x509.Certificate, issuer *Cert) *Cert {
	t.Helper()
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(24*time.Hour)
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	if issuer == nil {
		issuer = &Cert{template, key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.Certificate, public, issuer.Key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return &Cert{cert, key}
}

// PEM returns the certificate as a file has it.
func (c *Cert) PEM() string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
}
