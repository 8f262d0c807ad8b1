package listener

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"imroute/node/auth"
)

// Config has the settings of a node that its listeners depend on. node.MQTTOptions describes them.
type Config struct {
	Addr string   // of --mqtt; may be empty
	URLs []string // of --mqtt-listener

	ClientCA   string
	ClientCRL  string
	CertTopics []string

	HasCertificate  bool // the node has one for its client ports
	HasACL          bool
	HasLoginWebhook bool
	Dev             bool
}

// All returns the listener of Addr and those of URLs, with the node's defaults filled in. It leaves out
// URLs that cannot be parsed.
func (c Config) All() (all []Spec) {
	if c.Addr != "" {
		first := Spec{Addr: c.Addr, Encrypted: c.HasCertificate}
		if first.Encrypted && c.ClientCA != "" {
			first.ClientCert = Optional
		}
		all = append(all, first)
	}
	for _, text := range c.URLs {
		if spec, err := Parse(text); err == nil {
			all = append(all, spec)
		}
	}
	for i := range all {
		if spec := &all[i]; spec.ClientCert != "" {
			spec.ClientCA, spec.Identity = cmp.Or(spec.ClientCA, c.ClientCA), cmp.Or(spec.Identity, c.certIdentity())
		}
	}
	return all
}

// Has reports whether any listener satisfies a condition.
func (c Config) Has(that func(Spec) bool) bool { return slices.ContainsFunc(c.All(), that) }

// Validate checks the URLs, and that one listener can be advertised.
func (c Config) Validate() error {
	for _, text := range c.URLs {
		if err := c.checkURL(text); err != nil {
			return fmt.Errorf("mqtt-listener %.200q: %w", text, err)
		}
	}
	if i, _ := c.Advertised(); i < 0 && len(c.URLs) > 0 {
		return errors.New("all MQTT listeners are for WebSocket, but a node needs one over TCP too: " +
			"add --mqtt-listener mqtt://127.0.0.1:1883")
	}
	return nil
}

func (c Config) checkURL(text string) error {
	spec, err := Parse(text)
	switch {
	case err != nil:
		return err
	case spec.Encrypted && spec.CertFile == "" && !c.HasCertificate:
		return errors.New("TLS needs a certificate: add ?cert=FILE&key=FILE, or give --client-cert FILE and --client-key FILE")
	case spec.ClientCert != "" && spec.ClientCA+c.ClientCA == "":
		return errors.New("client-cert needs the authorities: add &client-ca=FILE, or give --mqtt-client-ca FILE")
	case c.Dev && !auth.Loopback(spec.Addr):
		return errors.New("development mode believes every login, so it listens on 127.0.0.1 only")
	}
	return nil
}

// Advertised returns the listener that other nodes and clients are told of, and its index in All, or
// -1. Without Addr it is the first one over TCP, if possible one that other machines can reach.
func (c Config) Advertised() (int, Spec) {
	all := c.All()
	i := slices.IndexFunc(all, func(s Spec) bool { return !s.WebSocket && (c.Addr != "" || !auth.Loopback(s.Addr)) })
	if i < 0 {
		i = slices.IndexFunc(all, func(s Spec) bool { return !s.WebSocket })
	}
	if i < 0 {
		return i, Spec{}
	}
	return i, all[i]
}
