// Package listener describes a node's MQTT listeners: it reads their URLs, checks their settings, and
// loads their certificates.
package listener

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Spec describes one listener.
type Spec struct {
	Addr      string // host:port
	Network   string // tcp4 or tcp6 for every address of one family; empty: tcp
	Interface string // see ResolveInterfaces
	Encrypted bool
	WebSocket bool

	CertFile, KeyFile string // empty: the node's
	Chain             string // a file or folder with intermediate certificates; may be empty

	ClientCert ClientCert
	ClientCA   string   // a file; empty: the node's
	Identity   Identity // empty: the node chooses

	NoAnonymous bool // refuses anonymous clients, even if the node takes them
}

// ClientCert says whether clients need a certificate. Empty: they are not asked for one.
type ClientCert string

const (
	Optional ClientCert = "optional"
	Required ClientCert = "required"
)

// Identity says what a client's certificate stands for.
type Identity string

const (
	ClientID Identity = "id"      // its common name is the client's id
	User     Identity = "user"    // its common name is the user name
	Subject  Identity = "subject" // its whole subject is the user name
	None     Identity = "none"    // the client must log in as without it
)

// Scheme returns the scheme of the listener's URL.
func (s Spec) Scheme() string {
	scheme := "mqtt"
	if s.WebSocket {
		scheme = "ws"
	}
	if s.Encrypted {
		return scheme + "s"
	}
	return scheme
}

// families keeps 0.0.0.0 and :: to their own family, as Mosquitto does. Package net would open both.
var families = map[string]string{"0.0.0.0": "tcp4", "::": "tcp6"}

// Parse reads a URL such as mqtts://:8883?client-cert=required.
func Parse(text string) (Spec, error) {
	u, err := url.Parse(text)
	if err != nil || !slices.Contains([]string{"mqtt", "mqtts", "ws", "wss"}, u.Scheme) || u.Opaque != "" {
		return Spec{}, errors.New("want mqtt://HOST:PORT for plain MQTT, mqtts:// for TLS, or ws:// or wss:// for WebSocket")
	}
	s := Spec{Addr: u.Host, Encrypted: u.Scheme == "mqtts" || u.Scheme == "wss", WebSocket: strings.HasPrefix(u.Scheme, "ws")}
	host, port, err := net.SplitHostPort(u.Host)
	if _, notPort := strconv.ParseUint(port, 10, 16); err != nil || notPort != nil {
		return Spec{}, fmt.Errorf("want HOST:PORT after %s://, or :PORT for every address", u.Scheme)
	}
	s.Network = families[host]
	if u.User != nil || u.Fragment != "" || u.Path != "" && u.Path != "/" {
		return Spec{}, errors.New("a listener has no user, path or fragment; one for WebSocket serves every path")
	}
	options, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return Spec{}, fmt.Errorf("want options as ?NAME=VALUE&NAME=VALUE: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(options)) {
		if values := options[name]; len(values) > 1 || values[0] == "" {
			return Spec{}, fmt.Errorf("the option %q needs exactly one value", name)
		}
		if err := s.set(name, options.Get(name)); err != nil {
			return Spec{}, err
		}
	}
	return s, s.check()
}

func (s *Spec) set(name, value string) error {
	var allowed []string
	switch name {
	case "cert":
		s.CertFile = value
	case "key":
		s.KeyFile = value
	case "chain":
		s.Chain = value
	case "interface":
		s.Interface = value
	case "client-ca":
		s.ClientCA = value
	case "client-cert":
		s.ClientCert, allowed = ClientCert(value), []string{string(Required), string(Optional)}
	case "identity":
		s.Identity, allowed = Identity(value), []string{string(User), string(Subject), string(ClientID), string(None)}
	case "anonymous":
		s.NoAnonymous, allowed = true, []string{"false"}
	default:
		return fmt.Errorf("there is no option %q: want cert, key, chain, client-cert, client-ca, identity, interface or anonymous", name)
	}
	if allowed != nil && !slices.Contains(allowed, value) {
		return fmt.Errorf("%s is %q: want %s", name, value, strings.Join(allowed, " or "))
	}
	return nil
}

func (s *Spec) check() error {
	switch {
	case !s.Encrypted && (s.CertFile+s.KeyFile+s.Chain+s.ClientCA != "" || s.ClientCert != "" || s.Identity != ""):
		return fmt.Errorf("%s:// has no TLS, so it takes no options for certificates: use %[1]ss://", s.Scheme())
	case (s.CertFile == "") != (s.KeyFile == ""):
		return errors.New("give both cert=FILE and key=FILE")
	case s.ClientCert == "" && (s.ClientCA != "" || s.Identity != ""):
		return errors.New("client-ca and identity are about clients' certificates: add client-cert=required or client-cert=optional")
	}
	return nil
}
