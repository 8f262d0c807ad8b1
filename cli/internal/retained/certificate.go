package retained

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
)

// acceptCommonName returns a configuration that checks a certificate as Mosquitto's clients do: without a DNS
// name among its alternative names, the common name is the host. Public authorities issue no such certificates,
// so a configuration without authorities of its own, or with its own check, stays as it is.
func acceptCommonName(config *tls.Config, host string) *tls.Config {
	if config.RootCAs == nil || config.VerifyConnection != nil {
		return config
	}
	config = config.Clone()
	config.InsecureSkipVerify = true // VerifyConnection checks both the chain and the name
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if err := verify(state.PeerCertificates, config.RootCAs, host); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		return nil
	}
	return config
}

func verify(chain []*x509.Certificate, roots *x509.CertPool, host string) error {
	leaf := *chain[0] // a handshake fails without one
	if name := leaf.Subject.CommonName; len(leaf.DNSNames) == 0 && name != "" {
		if ip := net.ParseIP(name); ip != nil {
			leaf.IPAddresses = append(slices.Clip(leaf.IPAddresses), ip)
		} else {
			leaf.DNSNames = []string{name}
		}
	}
	options := x509.VerifyOptions{DNSName: host, Roots: roots, Intermediates: x509.NewCertPool()}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	_, err := leaf.Verify(options)
	return err
}
