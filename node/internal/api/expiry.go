package api

import (
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"time"
)

// This file finds the certificates that expire soon.

// expiryNotice is how long before its end a certificate is announced, unless a fifth of its life is less.
const expiryNotice = 14 * 24 * time.Hour

// maxExpiringNamed limits the hints about one source, which may be a large bundle of authorities.
const maxExpiringNamed = 5

// CertificateSource describes the certificates of one flag or purpose.
type CertificateSource struct {
	Name   string
	Ends   time.Time           // the earliest end
	Ending []*x509.Certificate // those that expire soon or have expired, the latest end first
}

// SurveyCertificates judges certificates by their source. The result is sorted by name.
func SurveyCertificates(certificates map[string][]*x509.Certificate, now time.Time) (sources []CertificateSource) {
	for _, name := range slices.Sorted(maps.Keys(certificates)) {
		s := CertificateSource{Name: name}
		for _, c := range withoutRenewed(certificates[name]) {
			s.Ends = c.NotAfter
			if c.NotAfter.Sub(now) <= min(expiryNotice, c.NotAfter.Sub(c.NotBefore)/5) {
				s.Ending = append(s.Ending, c)
			}
		}
		if !s.Ends.IsZero() {
			sources = append(sources, s)
		}
	}
	return sources
}

// withoutRenewed sorts by end, the latest first. Of an authority that was renewed with the same name and
// key, it keeps only the later certificate.
func withoutRenewed(all []*x509.Certificate) (current []*x509.Certificate) {
	latestFirst := func(a, b *x509.Certificate) int { return b.NotAfter.Compare(a.NotAfter) }
	seen := map[string]bool{}
	for _, c := range slices.SortedStableFunc(slices.Values(all), latestFirst) {
		if id := string(c.RawSubject) + string(c.RawSubjectPublicKeyInfo); !seen[id] {
			seen[id] = true
			current = append(current, c)
		}
	}
	return current
}

// Hints names the certificates that expire soon or have expired.
func (s CertificateSource) Hints(node, remedy string, now time.Time) (hints []string) {
	for i, c := range s.Ending {
		if i == maxExpiringNamed {
			more := fmt.Sprintf("%d more certificates of %s on node %s end earlier", len(s.Ending)-i, s.Name, node)
			return append(hints, more)
		}
		verb := "expires"
		if now.After(c.NotAfter) {
			verb = "expired"
		}
		hints = append(hints, fmt.Sprintf("the certificate %q of %s on node %s %s at %s: %s",
			certificateName(c), s.Name, node, verb, c.NotAfter.UTC().Format(time.RFC3339), remedy))
	}
	return hints
}

func certificateName(c *x509.Certificate) string {
	if c.Subject.CommonName == "" && len(c.DNSNames) > 0 {
		return c.DNSNames[0]
	}
	return c.Subject.String()
}
