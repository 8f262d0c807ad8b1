package node

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"imroute/node/internal/access/revocation"
	"imroute/node/internal/mqtt/listener"
	"imroute/node/reload"
)

// certIdentity returns what a client's certificate stands for, unless its listener says so.
func (o *MQTTOptions) certIdentity() listener.Identity {
	if o.ACLFile != "" && len(o.CertTopics) == 0 {
		return listener.User
	}
	return listener.ClientID
}

func asksForCertificates(s listener.Spec) bool    { return s.ClientCert != "" }
func takesIDFromCertificate(s listener.Spec) bool { return s.Identity == listener.ClientID }

// certificatesNameUsers reports whether a listener takes user names from certificates.
func (c *Config) certificatesNameUsers() bool {
	return c.hasMQTTListener(func(s listener.Spec) bool { return s.Identity == listener.User || s.Identity == listener.Subject })
}

// validateMQTTCertificates refuses settings for clients' certificates that no listener would apply.
func (c *Config) validateMQTTCertificates() error {
	switch o := &c.MQTTOptions; {
	case o.ClientCA != "" && !c.hasMQTTListener(func(s listener.Spec) bool { return s.ClientCA == o.ClientCA }):
		return errors.New("--mqtt-client-ca needs TLS at this node: give --mqtt with --client-cert FILE and --client-key FILE, " +
			"or a --mqtt-listener with client-cert=required")
	case len(o.CertTopics) > 0 && !c.hasMQTTListener(asksForCertificates):
		return errors.New("--mqtt-cert-topics is for clients with a certificate: give --mqtt-client-ca FILE")
	case len(o.CertTopics) > 0 && !c.hasMQTTListener(takesIDFromCertificate):
		return errors.New("--mqtt-cert-topics is for listeners with identity=id: give users their rights in --mqtt-acl-file")
	case o.ClientCRL != "" && !c.hasMQTTListener(asksForCertificates):
		return errors.New("--mqtt-client-crl is for clients with a certificate: give --mqtt-client-ca FILE")
	}
	return nil
}

// certificateHints advises operators whose devices can publish in each other's name, or whose revocation list is old.
func (n *Node) certificateHints() (hints []string) {
	c, o := &n.cfg, &n.cfg.MQTTOptions
	unlimited := len(o.CertTopics) == 0 || slices.Contains(o.CertTopics, "#")
	if unlimited && c.Webhook.LoginURL == "" && c.hasMQTTListener(takesIDFromCertificate) {
		hints = append(hints, "an MQTT client with a certificate may publish and subscribe to every topic: "+
			"give each device its own, for example with --mqtt-cert-topics 'devices/%c/#'")
	}
	if o.ACLFile == "" && c.Webhook.LoginURL == "" && c.certificatesNameUsers() {
		hints = append(hints, "an MQTT client whose certificate names a user may publish and subscribe to every topic: "+
			"confine it with --mqtt-acl-file")
	}
	if n.revoked == nil {
		return hints
	}
	for _, issuer := range n.revoked.Overdue(time.Now()) {
		hints = append(hints, fmt.Sprintf("the revocation list of %q is past its next update, and stays in force: "+
			"put a new one into the file of --mqtt-client-crl", issuer))
	}
	return hints
}

// followRevocations reads the file of MQTTOptions.ClientCRL, now and whenever it changes.
func (n *Node) followRevocations() error {
	file := n.cfg.MQTTOptions.ClientCRL
	if file == "" {
		return nil
	}
	n.revoked = new(revocation.Lists)
	return n.files.Add("--mqtt-client-crl", n.revoked.Loader(file), file)
}

// mqttTLS returns the TLS configuration of a listener, or nil. shared is that of the node's other client ports.
func (n *Node) mqttTLS(spec listener.Spec, shared *tls.Config) (conf *tls.Config, err error) {
	if !spec.Encrypted {
		return nil, nil //nolint:nilnil // nil stands for no TLS
	}
	conf = shared
	if spec.CertFile != "" {
		if conf, err = n.files.Certificate("cert and key of --mqtt-listener "+spec.Addr, spec.CertFile, spec.KeyFile); err != nil {
			return nil, err
		}
		conf.CipherSuites = n.cfg.ClientTLSOptions.cipherSuites()
	}
	if spec.ClientCert == "" {
		return conf, nil
	}
	return n.askForCertificates(spec, conf)
}

// maxCAFile limits a file of authorities in bytes.
const maxCAFile = 1 << 20

// askForCertificates returns a configuration that checks the certificates of clients. The authorities are read
// again when their file changes.
func (n *Node) askForCertificates(spec listener.Spec, base *tls.Config) (*tls.Config, error) {
	asking := base.Clone()
	asking.SessionTicketsDisabled = true // a ticket would outlive its authority
	asking.ClientAuth = tls.VerifyClientCertIfGiven
	if spec.ClientCert == listener.Required {
		asking.ClientAuth = tls.RequireAndVerifyClientCert
	}
	if n.revoked != nil {
		asking.VerifyConnection = n.refuseRevoked
	}
	var current atomic.Pointer[tls.Config]
	load := func() error {
		text, err := reload.ReadText(spec.ClientCA, maxCAFile)
		if err != nil {
			return err
		}
		conf := asking.Clone()
		conf.ClientCAs = x509.NewCertPool()
		if !conf.ClientCAs.AppendCertsFromPEM(text) {
			return fmt.Errorf("%s has no certificate in PEM form", spec.ClientCA)
		}
		current.Store(conf)
		return nil
	}
	flag := "--mqtt-client-ca"
	if spec.ClientCA != n.cfg.MQTTOptions.ClientCA {
		flag = "client-ca of --mqtt-listener " + spec.Addr
	}
	conf := base.Clone()
	conf.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return current.Load(), nil }
	return conf, n.files.Add(flag, load, spec.ClientCA)
}

func (n *Node) refuseRevoked(state tls.ConnectionState) error {
	if err := n.revoked.Check(state.VerifiedChains); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
	}
	return nil
}
