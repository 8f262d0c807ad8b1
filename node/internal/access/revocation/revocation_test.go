package revocation

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

var key = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// issue returns a certificate that may sign others. Without an issuer it signs itself.
func issue(t testing.TB, name string, serial int64, issuer *x509.Certificate) *x509.Certificate {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, SerialNumber: big.NewInt(serial), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	if issuer == nil {
		issuer = template
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer, key.Public(), key)
	check(t, err)
	cert, err := x509.ParseCertificate(der)
	check(t, err)
	return cert
}

// listOf returns a list in DER that is due in an hour.
func listOf(t testing.TB, issuer *x509.Certificate, serials ...int64) []byte {
	template := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(time.Hour)}
	for _, serial := range serials {
		entry := x509.RevocationListEntry{SerialNumber: big.NewInt(serial), RevocationTime: time.Now(), ReasonCode: 1}
		template.RevokedCertificateEntries = append(template.RevokedCertificateEntries, entry)
	}
	der, err := x509.CreateRevocationList(rand.Reader, template, issuer, key)
	check(t, err)
	return der
}

func inPEM(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

func load(t *testing.T, l *Lists, parts ...[]byte) error {
	file := filepath.Join(t.TempDir(), "crl")
	check(t, os.WriteFile(file, slices.Concat(parts...), 0o600))
	return l.Loader(file)()
}

func TestWhatIsRevoked(t *testing.T) {
	root, other := issue(t, "root", 1, nil), issue(t, "other", 1, nil)
	factory := issue(t, "factory", 2, root)
	chains := Chains{{issue(t, "pump", 13, factory), factory, root}} // in DER, 13 looks like a line end
	pump, none := inPEM(pemType, listOf(t, factory, 12, 13)), inPEM(pemType, listOf(t, root))
	for name, c := range map[string]struct {
		file    []byte
		revoked bool
	}{
		"an empty list":           {none, false},
		"another serial number":   {listOf(t, factory, 14), false},
		"another authority":       {listOf(t, other, 13), false},
		"DER":                     {listOf(t, factory, 13), true},
		"its authority":           {listOf(t, root, 2), true},
		"among other blocks":      {slices.Concat(inPEM("CERTIFICATE", root.Raw), none, pump), true},
		"before a second list":    {slices.Concat(pump, inPEM(pemType, listOf(t, factory))), true},
		"as Windows has saved it": {append([]byte("\uFEFF"), bytes.ReplaceAll(pump, []byte("\n"), []byte("\r\n"))...), true},
	} {
		var l Lists
		check(t, load(t, &l, c.file))
		if err := l.Check(chains); (err != nil) != c.revoked {
			t.Errorf("%s: %v", name, err)
		}
	}

	var l Lists
	check(t, load(t, &l, pump))
	for name, file := range map[string][]byte{
		"empty": nil, "a certificate": inPEM("CERTIFICATE", root.Raw), "a certificate in DER": root.Raw,
		"cut off": slices.Concat(none, pump[:len(pump)/2]),
	} {
		if load(t, &l, file) == nil || l.Check(chains) == nil {
			t.Errorf("%s: the file has replaced the list", name)
		}
	}
	if now, later := l.Overdue(time.Now()), l.Overdue(time.Now().Add(2*time.Hour)); now != nil || len(later) != 1 {
		t.Errorf("overdue are %q, and later %q", now, later)
	}
}

type holder struct{ why error }

func (h *holder) Revoked(why error) { h.why = why }

func TestHoldersAreTold(t *testing.T) {
	root := issue(t, "root", 1, nil)
	lost, kept := Chains{{issue(t, "lost", 2, root), root}}, Chains{{issue(t, "kept", 3, root), root}}
	var l Lists
	var open, closed, innocent holder
	check(t, l.Watch(&open, lost))
	check(t, l.Watch(&closed, lost))
	check(t, l.Watch(&innocent, kept))
	l.Forget(&closed)
	check(t, load(t, &l, listOf(t, root, 2)))
	if open.why == nil || closed.why != nil || innocent.why != nil {
		t.Errorf("open: %v, closed: %v, innocent: %v", open.why, closed.why, innocent.why)
	}
	if l.Watch(new(holder), lost) == nil {
		t.Error("a login that began before the list came is let in")
	}
}

// TestListOfOpenSSL reads version 1, which the smallest configuration gives.
func TestListOfOpenSSL(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("openssl is not installed")
	}
	root, dir := issue(t, "root", 1, nil), t.TempDir()
	pump := issue(t, "pump", 0xabcd, root)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	check(t, err)
	for name, content := range map[string][]byte{
		"ca.pem": inPEM("CERTIFICATE", root.Raw), "key.pem": inPEM("PRIVATE KEY", private),
		"pump.pem": inPEM("CERTIFICATE", pump.Raw), "index": nil,
		"conf": []byte("[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=default\ndefault_crl_days=1\n"),
	} {
		check(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	for _, args := range [][]string{{"-revoke", "pump.pem"}, {"-gencrl", "-out", "crl.pem"}} {
		cmd := exec.Command("openssl", append([]string{"ca", "-config", "conf", "-cert", "ca.pem", "-keyfile", "key.pem"}, args...)...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	var l Lists
	check(t, l.Loader(filepath.Join(dir, "crl.pem"))())
	if l.Check(Chains{{pump, root}}) == nil {
		t.Error("the certificate is not revoked")
	}
}

// FuzzParse: a file has a list or an error.
func FuzzParse(f *testing.F) {
	der := listOf(f, issue(f, "root", 1, nil), 2, 3)
	f.Add(der)
	f.Add(inPEM(pemType, der))
	f.Fuzz(func(t *testing.T, data []byte) {
		if lists, err := parse(data); (err == nil) == (len(lists) == 0) {
			t.Errorf("%d lists, %v", len(lists), err)
		}
	})
}
