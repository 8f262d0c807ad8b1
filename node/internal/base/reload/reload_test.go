package reload

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A changed file is read anew without a signal. A wrong one leaves the old content in force, and
// the log and the list of problems say so until the file is mended.
func TestChanges(t *testing.T) {
	file := filepath.Join(t.TempDir(), "f")
	synctest.Test(t, func(t *testing.T) {
		write := func(text string) {
			if err := os.WriteFile(file+"~", []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := os.Rename(file+"~", file); err != nil {
				t.Fatal(err)
			}
		}
		var log bytes.Buffer
		f := New(slog.New(slog.NewTextHandler(&log, nil)))
		var now atomic.Value // what was loaded last
		var loads atomic.Int64
		load := func() error {
			loads.Add(1)
			b, err := os.ReadFile(file)
			if err != nil {
				return err
			}
			if strings.HasPrefix(string(b), "wrong") {
				return errors.New("line 1 is " + string(b))
			}
			now.Store(string(b))
			return nil
		}
		if err := f.Add("--f", load, file); err == nil || !strings.HasPrefix(err.Error(), "--f: ") {
			t.Fatalf("a missing file: %v", err)
		}
		write("one")
		if err := f.Add("--f", load, file); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go f.Run(ctx)
		expect := func(want, problem string, wantLoads int64) {
			t.Helper()
			loads.Store(0)
			time.Sleep(checkEvery + time.Millisecond)
			synctest.Wait()
			p := strings.Join(f.Problems(), "; ")
			if now.Load() != want || loads.Load() != wantLoads || !strings.Contains(p, problem) || (p == "") != (problem == "") {
				t.Errorf("%q after %d loads, problems %q; want %q after %d, %q", now.Load(), loads.Load(), p, want, wantLoads, problem)
			}
		}
		expect("one", "", 0)
		write("two")
		expect("two", "", 1)
		write("wrong")
		expect("two", "--f is wrong, and its old content stays in force until you fix it: line 1 is wrong", 1)
		expect("two", "line 1", 1)
		if n := strings.Count(log.String(), "level=ERROR"); n != 1 {
			t.Errorf("%d errors in the log: %s", n, log.String())
		}
		write("six")
		expect("six", "", 1)
		loads.Store(0)
		f.Reload()
		synctest.Wait()
		if n := loads.Load(); n != 1 {
			t.Errorf("%d loads after Reload, want 1", n)
		}
		// Strangers can cause a Reload, so one without a change must not fill the log.
		if n := strings.Count(log.String(), "read anew"); n != 2 {
			t.Errorf("%d changes in the log: %s", n, log.String())
		}
		_ = os.Remove(file)
		expect("six", "no such file", 1)
	})
}

// A certificate that ends while the node runs is a problem, although its files have not changed.
func TestAddressKeepsNoNodeFromStarting(t *testing.T) {
	f := New(slog.New(slog.DiscardHandler))
	f.Follow("--keys", "no address", func([]byte) error { return nil })
	f.read(t.Context(), true)
	if problems, err := f.Problems(), f.Err(); len(problems) != 1 || err != nil {
		t.Errorf("want one problem that fails no start: %q, %v", problems, err)
	}
}

func TestCertificateEnds(t *testing.T) {
	cert, key := filepath.Join(t.TempDir(), "cert"), filepath.Join(t.TempDir(), "key")
	synctest.Test(t, func(t *testing.T) {
		f := New(slog.New(slog.DiscardHandler))
		if _, err := f.Certificate("--c", cert, key); err == nil {
			t.Fatal("missing files were accepted")
		}
		_, priv, _ := ed25519.GenerateKey(nil)
		leaf := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Now(), NotAfter: time.Now().Add(time.Hour)}
		der, err := x509.CreateCertificate(rand.Reader, leaf, leaf, priv.Public(), priv)
		pkcs8, err2 := x509.MarshalPKCS8PrivateKey(priv)
		err3 := os.WriteFile(cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600)
		err4 := os.WriteFile(key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs8}), 0o600)
		_, err5 := f.Certificate("--c", cert, key)
		if err := errors.Join(err, err2, err3, err4, err5); err != nil {
			t.Fatal(err)
		}
		if p := f.Problems(); len(p) > 0 {
			t.Errorf("an hour before the end: %q", p)
		}
		time.Sleep(2 * time.Hour)
		if p := f.Problems(); len(p) != 1 || !strings.Contains(p[0], "the certificate of --c expired on 2000-01-01") {
			t.Errorf("an hour after the end: %q", p)
		}
	})
}

// A certificate without a name is served, and reported once. A renewal with an encrypted key is a
// problem that names the cause.
func TestCertificateMistakes(t *testing.T) {
	certFile, keyFile := filepath.Join(t.TempDir(), "cert"), filepath.Join(t.TempDir(), "key")
	write := func(path, kind string, der []byte, err error) {
		if err := errors.Join(err, os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	issue := func(names ...string) {
		leaf := &x509.Certificate{DNSNames: names, NotAfter: time.Now().Add(time.Hour)}
		der, err := x509.CreateCertificate(rand.Reader, leaf, leaf, key.Public(), key)
		write(certFile, "CERTIFICATE", der, err)
	}
	pkcs8, err := x509.MarshalPKCS8PrivateKey(key)
	write(keyFile, "PRIVATE KEY", pkcs8, err)
	issue()
	var log bytes.Buffer
	f := New(slog.New(slog.NewTextHandler(&log, nil)))
	if _, err := f.Certificate("--c", certFile, keyFile); err != nil {
		t.Fatal(err)
	}
	f.read(t.Context(), true)
	issue("localhost")
	f.read(t.Context(), true)
	if n := strings.Count(log.String(), "the certificate has no name"); n != 1 {
		t.Errorf("reported %d times: %s", n, &log)
	}
	write(keyFile, "ENCRYPTED PRIVATE KEY", []byte("sealed"), nil)
	f.read(t.Context(), true)
	if p := f.Problems(); len(p) != 1 || !strings.Contains(p[0], "the key is encrypted") {
		t.Errorf("problems: %q", p)
	}
}
