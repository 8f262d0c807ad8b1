package reload

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
)

// Track adds to the result of Certificates. inUse must not block, nor call f.
func (f *Files) Track(name string, inUse func() []*x509.Certificate) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.tracked = append(f.tracked, tracked{name, inUse})
}

type tracked struct {
	name  string
	inUse func() []*x509.Certificate
}

// Certificates returns the certificates in use, by the flags that name them.
func (f *Files) Certificates() map[string][]*x509.Certificate {
	f.mu.Lock()
	defer f.mu.Unlock()
	all := map[string][]*x509.Certificate{}
	for _, t := range f.tracked {
		all[t.name] = append(all[t.name], t.inUse()...)
	}
	return all
}

// Chain returns a certificate and the issuers that are sent with it. c may be nil.
func Chain(c *tls.Certificate) (chain []*x509.Certificate) {
	if c == nil {
		return nil
	}
	for _, der := range c.Certificate {
		if parsed, err := x509.ParseCertificate(der); err == nil {
			chain = append(chain, parsed)
		}
	}
	return chain
}

// ParseCertificates reads PEM. It skips what it cannot parse, as some certificates in a system's bundle.
func ParseCertificates(text []byte) (all []*x509.Certificate) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, c)
		}
	}
	return all
}
