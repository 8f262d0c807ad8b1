package listener

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"imroute/node/internal/access/revocation"
)

// certIdentity returns what a client's certificate stands for, unless its listener says so.
func (c Config) certIdentity() Identity {
	if c.HasACL && len(c.CertTopics) == 0 {
		return User
	}
	return ClientID
}

func asksForCertificates(s Spec) bool    { return s.ClientCert != "" }
func takesIDFromCertificate(s Spec) bool { return s.Identity == ClientID }

// CertificatesNameUsers reports whether a listener takes user names from certificates.
func (c Config) CertificatesNameUsers() bool {
	return c.Has(func(s Spec) bool { return s.Identity == User || s.Identity == Subject })
}

// ValidateCertificates refuses settings for clients' certificates that no listener would apply.
func (c Config) ValidateCertificates() error {
	switch {
	case c.ClientCA != "" && !c.Has(func(s Spec) bool { return s.ClientCA == c.ClientCA }):
		return errors.New("--mqtt-client-ca needs TLS at this node: give --mqtt with --client-cert FILE and --client-key FILE, " +
			"or a --mqtt-listener with client-cert=required")
	case len(c.CertTopics) > 0 && !c.Has(asksForCertificates):
		return errors.New("--mqtt-cert-topics is for clients with a certificate: give --mqtt-client-ca FILE")
	case len(c.CertTopics) > 0 && !c.Has(takesIDFromCertificate):
		return errors.New("--mqtt-cert-topics is for listeners with identity=id: give users their rights in --mqtt-acl-file")
	case c.ClientCRL != "" && !c.Has(asksForCertificates):
		return errors.New("--mqtt-client-crl is for clients with a certificate: give --mqtt-client-ca FILE")
	}
	return nil
}

// Hints advises operators whose devices can publish in each other's name, or whose revocation list is old.
// revoked may be nil.
func (c Config) Hints(revoked *revocation.Lists) (hints []string) {
	unlimited := len(c.CertTopics) == 0 || slices.Contains(c.CertTopics, "#")
	if unlimited && !c.HasLoginWebhook && c.Has(takesIDFromCertificate) {
		hints = append(hints, "an MQTT client with a certificate may publish to every topic, and read those of all devices: "+
			"give each device its own, for example with --mqtt-cert-topics 'devices/%c/#'")
	}
	if !c.HasACL && !c.HasLoginWebhook && c.CertificatesNameUsers() {
		hints = append(hints, "an MQTT client whose certificate names a user may publish to every topic, and read those of all devices: "+
			"confine it with --mqtt-acl-file")
	}
	if revoked == nil {
		return hints
	}
	for _, issuer := range revoked.Overdue(time.Now()) {
		hints = append(hints, fmt.Sprintf("the revocation list of %q is past its next update, and stays in force: "+
			"put a new one into the file of --mqtt-client-crl", issuer))
	}
	return hints
}
