package listener

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"imroute/node/internal/base/reload"
	"imroute/node/textfile"
)

// completeChain returns a configuration that also sends the intermediate certificates that it finds in
// Spec.Chain. These and the listener's own certificate may be renewed in any order.
func (t TLS) completeChain(spec Spec, base *tls.Config) (*tls.Config, error) {
	var current atomic.Pointer[issuers]
	load := func() error {
		all, err := readCertificates(spec.Chain)
		if err != nil {
			return err
		}
		if len(all) == 0 {
			return fmt.Errorf("%s has no certificate in PEM form", spec.Chain)
		}
		slices.SortStableFunc(all, func(a, b *x509.Certificate) int { return b.NotAfter.Compare(a.NotAfter) })
		current.Store(&issuers{all: all})
		return nil
	}
	conf := base.Clone()
	conf.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		own, err := base.GetCertificate(hello)
		if err != nil {
			return nil, err
		}
		return current.Load().complete(own)
	}
	flag := "chain of --mqtt-listener " + spec.Addr
	if err := t.Files.Add(flag, load, spec.Chain); err != nil {
		return nil, err
	}
	t.Files.Track(flag, func() []*x509.Certificate {
		whole, err := conf.GetCertificate(nil)
		if err != nil {
			return nil
		}
		return reload.Chain(whole)[1:] // the first is the listener's own
	})
	return conf, nil
}

// issuers is one version of a Spec.Chain. It is safe for concurrent use.
type issuers struct {
	all  []*x509.Certificate // the last to expire comes first
	last atomic.Pointer[completed]
}

type completed struct{ own, whole *tls.Certificate }

// maxChain ends the search among authorities that have signed each other.
const maxChain = 10

// complete returns own with its missing issuers. It leaves out the root, which clients have.
func (s *issuers) complete(own *tls.Certificate) (*tls.Certificate, error) {
	if last := s.last.Load(); last != nil && last.own == own {
		return last.whole, nil
	}
	top, err := x509.ParseCertificate(own.Certificate[len(own.Certificate)-1])
	if err != nil {
		return nil, err
	}
	whole := *own
	for top = s.issuerOf(top); top != nil && len(whole.Certificate) < maxChain; top = s.issuerOf(top) {
		whole.Certificate = append(slices.Clip(whole.Certificate), top.Raw)
	}
	s.last.Store(&completed{own, &whole})
	return &whole, nil
}

// issuerOf returns the intermediate certificate whose key has signed c, or nil.
func (s *issuers) issuerOf(c *x509.Certificate) *x509.Certificate {
	for _, issuer := range s.all {
		isRoot := bytes.Equal(issuer.RawSubject, issuer.RawIssuer)
		if !isRoot && bytes.Equal(issuer.RawSubject, c.RawIssuer) &&
			issuer.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil {
			return issuer
		}
	}
	return nil
}

// readCertificates reads a PEM file, or those in a folder.
func readCertificates(path string) (all []*x509.Certificate, _ error) {
	entries, err := os.ReadDir(path)
	if err != nil {
		return readPEM(path)
	}
	for _, entry := range entries {
		some, _ := readPEM(filepath.Join(path, entry.Name())) // the folder may hold keys and subfolders too
		all = append(all, some...)
	}
	return all, nil
}

func readPEM(file string) ([]*x509.Certificate, error) {
	text, err := textfile.Read(file, maxCAFile)
	return reload.ParseCertificates(text), err
}
