package node

import (
	"crypto/tls"
	"errors"
	"fmt"

	"imroute/node/internal/front"
	"imroute/node/internal/mqtt/listener"
)

// ClientTLSOptions adapt Config.ClientTLS to small and old devices.
type ClientTLSOptions struct {
	// RecordSize is the most bytes of data in a TLS record, for all clients: 64 to 16,384. Default 0: only
	// clients that ask for small records get them.
	RecordSize int

	// OldCiphers also allows the cipher suites of TLS 1.2 with an RSA key exchange, which has no forward
	// secrecy, and those with CBC and SHA-256. A client that offers a better suite gets that.
	OldCiphers bool
}

// oldCiphers are the suites that package tls leaves out by default, except those with RC4 or 3DES.
var oldCiphers = []uint16{
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256,
	tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256,
	tls.TLS_RSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_RSA_WITH_AES_128_CBC_SHA,
	tls.TLS_RSA_WITH_AES_256_CBC_SHA,
	tls.TLS_RSA_WITH_AES_128_CBC_SHA256,
}

func (c *Config) validateClientTLS() error {
	encrypted := func(s listener.Spec) bool { return s.Encrypted }
	switch o := c.ClientTLSOptions; {
	case o != ClientTLSOptions{} && c.ClientTLS.CertFile == "" && !c.mqttListeners().Has(encrypted):
		return errors.New("--client-tls-record-size and --client-tls-old-ciphers need TLS at this node: " +
			"give --client-cert FILE and --client-key FILE")
	case o.RecordSize != 0 && (o.RecordSize < front.MinRecord || o.RecordSize > front.MaxRecord):
		return fmt.Errorf("client-tls-record-size is %d: want %d to %d bytes", o.RecordSize, front.MinRecord, front.MaxRecord)
	}
	return nil
}

// cipherSuites returns the value for tls.Config, in which the order does not matter.
func (o ClientTLSOptions) cipherSuites() []uint16 {
	if !o.OldCiphers {
		return nil
	}
	var all []uint16
	for _, suite := range tls.CipherSuites() {
		all = append(all, suite.ID)
	}
	return append(all, oldCiphers...)
}
