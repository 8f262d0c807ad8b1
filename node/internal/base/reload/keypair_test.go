package reload

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"strings"
	"testing"
)

func encode(kind string, headers map[string]string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Headers: headers, Bytes: der}))
}

func newPair(t testing.TB, seed byte) (cert, key string) {
	private := ed25519.NewKeyFromSeed(bytes.Repeat([]byte{seed}, ed25519.SeedSize))
	template := &x509.Certificate{DNSNames: []string{"localhost"}}
	certDER, certErr := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	keyDER, keyErr := x509.MarshalPKCS8PrivateKey(private)
	if err := errors.Join(certErr, keyErr); err != nil {
		t.Fatal(err)
	}
	return encode("CERTIFICATE", nil, certDER), encode("PRIVATE KEY", nil, keyDER)
}

func TestMistakesAreNamed(t *testing.T) {
	cert, key := newPair(t, 1)
	authority, otherKey := newPair(t, 2)
	legacy := map[string]string{"Proc-Type": "4,ENCRYPTED", "DEK-Info": "AES-256-CBC,00"}
	for name, c := range map[string]struct{ cert, key, want string }{
		"chain":             {cert + authority, key, ""},
		"one file":          {key + cert, key + cert, ""},
		"reversed":          {authority + cert, key, "reversed or out of order: the key belongs to certificate 2 of 2"},
		"own in the middle": {authority + cert + authority, key, "certificate 2 of 3"},
		"encrypted":         {cert, encode("ENCRYPTED PRIVATE KEY", nil, []byte("x")), "the key is encrypted"},
		"old encryption":    {cert, encode("RSA PRIVATE KEY", legacy, []byte("x")), "the key is encrypted"},
		"swapped":           {key, cert, "swapped"},
		"binary":            {"\x30\x82", key, "no CERTIFICATE in PEM form"},
		"no key":            {cert, cert, "no PRIVATE KEY in PEM form"},
		"another key":       {cert, otherKey, "does not match"},
	} {
		_, err := parseKeyPair([]byte(c.cert), []byte(c.key))
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// FuzzKeyPair: the explanations never change which files are accepted.
func FuzzKeyPair(f *testing.F) {
	cert, key := newPair(f, 1)
	f.Add([]byte(cert), []byte(key))
	f.Add([]byte(key), []byte(cert))
	f.Fuzz(func(t *testing.T, cert, key []byte) {
		_, got := parseKeyPair(cert, key)
		if _, want := tls.X509KeyPair(cert, key); (got == nil) != (want == nil) {
			t.Errorf("%v, want %v", got, want)
		}
	})
}
