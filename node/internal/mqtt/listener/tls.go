package listener

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"sync/atomic"
	"time"

	"imroute/node/internal/access/revocation"
	"imroute/node/internal/base/reload"
	"imroute/node/textfile"
)

// TLS makes the TLS configurations of a node's listeners, and keeps them current.
type TLS struct {
	Files        *reload.Files
	Shared       *tls.Config // of the node's other client ports; may be nil
	CipherSuites []uint16
	ClientCA     string            // see Config
	Revoked      *revocation.Lists // may be nil

	Now func() time.Time // the cluster's time; nil: the machine's
}

// FollowRevocations reads the file of Config.ClientCRL, now and whenever it changes. It returns nil if
// there is none.
func (c Config) FollowRevocations(files *reload.Files) (*revocation.Lists, error) {
	if c.ClientCRL == "" {
		return nil, nil //nolint:nilnil // nothing is revoked
	}
	lists := new(revocation.Lists)
	return lists, files.Add("--mqtt-client-crl", lists.Loader(c.ClientCRL), c.ClientCRL)
}

// For returns the TLS configuration of a listener, or nil.
func (t TLS) For(spec Spec) (conf *tls.Config, err error) {
	if !spec.Encrypted {
		return nil, nil //nolint:nilnil // nil stands for no TLS
	}
	conf = t.Shared
	if spec.CertFile != "" {
		if conf, err = t.Files.Certificate("cert and key of --mqtt-listener "+spec.Addr, spec.CertFile, spec.KeyFile); err != nil {
			return nil, err
		}
		conf.CipherSuites = t.CipherSuites
	}
	if spec.Chain != "" {
		if conf, err = t.completeChain(spec, conf); err != nil {
			return nil, err
		}
	}
	if spec.ClientCert == "" {
		return conf, nil
	}
	return t.askForCertificates(spec, conf)
}

// maxCAFile limits a file of authorities in bytes.
const maxCAFile = 1 << 20

// askForCertificates returns a configuration that checks the certificates of clients. The authorities are read
// again when their file changes.
func (t TLS) askForCertificates(spec Spec, base *tls.Config) (*tls.Config, error) {
	asking := base.Clone()
	asking.Time = t.Now
	asking.SessionTicketsDisabled = true // a ticket would outlive its authority
	asking.ClientAuth = tls.VerifyClientCertIfGiven
	if spec.ClientCert == Required {
		asking.ClientAuth = tls.RequireAndVerifyClientCert
	}
	if t.Revoked != nil {
		asking.VerifyConnection = t.refuseRevoked
	}
	var current atomic.Pointer[tls.Config]
	var authorities atomic.Pointer[[]*x509.Certificate]
	load := func() error {
		text, err := textfile.Read(spec.ClientCA, maxCAFile)
		if err != nil {
			return err
		}
		conf := asking.Clone()
		conf.ClientCAs = x509.NewCertPool()
		if !conf.ClientCAs.AppendCertsFromPEM(text) {
			return fmt.Errorf("%s has no certificate in PEM form", spec.ClientCA)
		}
		current.Store(conf)
		authorities.Store(new(reload.ParseCertificates(text)))
		return nil
	}
	flag := "--mqtt-client-ca"
	if spec.ClientCA != t.ClientCA {
		flag = "client-ca of --mqtt-listener " + spec.Addr
	}
	conf := base.Clone()
	conf.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return current.Load(), nil }
	if err := t.Files.Add(flag, load, spec.ClientCA); err != nil {
		return nil, err
	}
	t.Files.Track(flag, func() []*x509.Certificate { return *authorities.Load() })
	return conf, nil
}

func (t TLS) refuseRevoked(state tls.ConnectionState) error {
	if err := t.Revoked.Check(state.VerifiedChains); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
	}
	return nil
}
