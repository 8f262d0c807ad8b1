package node

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"imroute/node/auth"
	"imroute/node/internal/gateway"
	"imroute/node/internal/mqtt"
	"imroute/node/internal/mqtt/listener"
	"imroute/node/internal/mqtt/packet"
)

// MQTTOptions configure MQTT at a node.
type MQTTOptions struct {
	// Listeners are URLs of listeners beside Config.MQTT, or in its place: mqtt://:1883 is plain, mqtts://:8883 has
	// TLS, and ws:// and wss:// are for WebSocket. docs/mqtt/overview.md#listeners has their options.
	Listeners []string

	// ClientCA is a PEM file with the authorities of client certificates. A client with such a
	// certificate needs no password, and its common name is the client's id. Empty: none.
	ClientCA string

	// ClientCRL is a file with revocation lists for these certificates, in PEM or DER. Empty: none.
	ClientCRL string

	// CertTopics are the filters that such a client may publish and subscribe to. %c stands for its
	// id. Empty: all that the login webhook allows.
	CertTopics []string

	// PasswordFile and ACLFile have Mosquitto's formats, and are read again when they change. The ACL file
	// has the rights of the password file's users and of anonymous clients. Without it they may use all topics.
	PasswordFile string
	ACLFile      string

	// Anonymous lets clients without a user name in. Without PasswordFile it lets in every client, as Mosquitto does.
	Anonymous bool

	// Tenant is that of the password file's users, of anonymous clients and of users that certificates name.
	// Empty: the default tenant.
	Tenant string

	// RefuseFilters are filters, such as #, to which no client may subscribe. They are compared as text,
	// also in shared subscriptions.
	RefuseFilters []string

	MaxKeepAlive     time.Duration // MQTT 5 clients that ask for more get this; default 0: no limit
	MaxSessionExpiry time.Duration // how long a persistent session waits for its client at most; default 0: no limit
	QueueBytes       int           // of the messages that wait for one persistent session; default 64 MiB

	// Window is how many messages a client of MQTT 3.1.1 gets before it must acknowledge one, up to 4,096.
	// Default 0: what it acknowledges in a second, and at least 20.
	Window int
}

// validateMQTT checks the options. validateBinds checks the address.
func (c *Config) validateMQTT() (err error) {
	o := &c.MQTTOptions
	if o.Listeners, err = listener.ResolveInterfaces(o.Listeners); err != nil {
		return err
	}
	if err := c.mqttListeners().Validate(); err != nil {
		return err
	}
	if c.MQTT.Advertise, err = checkAdvertise("mqtt", c.MQTT.Advertise); err != nil {
		return err
	}
	given := c.MQTT.Advertise+o.ClientCA+o.ClientCRL != "" || len(o.CertTopics) > 0 || len(o.RefuseFilters) > 0 ||
		o.MaxKeepAlive != 0 || o.MaxSessionExpiry != 0 || o.QueueBytes != 0 || o.Window != 0 || c.hasAccounts()
	switch {
	case !c.servesMQTT() && given:
		return errors.New("settings for MQTT without --mqtt ADDR: give the address to listen on, for example 127.0.0.1:1883")
	case o.MaxKeepAlive != 0 && (o.MaxKeepAlive < time.Second || o.MaxKeepAlive > 18*time.Hour):
		return fmt.Errorf("mqtt-max-keep-alive is %v: want 1s to 18h, or 0 for no limit", o.MaxKeepAlive)
	case o.MaxSessionExpiry != 0 && o.MaxSessionExpiry < time.Second:
		return fmt.Errorf("mqtt-max-session-expiry is %v: want at least 1s, or 0 for no limit", o.MaxSessionExpiry)
	case o.Window < 0 || o.Window > mqtt.MaxWindow:
		return fmt.Errorf("mqtt-window is %d: want 1 to %d, or 0 to follow each client's pace", o.Window, mqtt.MaxWindow)
	case o.QueueBytes < 0:
		return fmt.Errorf("mqtt-queue-bytes is %d: want a positive size", o.QueueBytes)
	}
	for _, filter := range o.RefuseFilters {
		if _, _, shared := packet.SplitShare(filter); shared || packet.CheckFilter(filter) != nil {
			return fmt.Errorf("mqtt-refuse-filters has %.64q: want topic filters such as # or a/+, without $share", filter)
		}
	}
	if err := c.mqttListeners().ValidateCertificates(); err != nil {
		return err
	}
	if err := c.validateAccounts(); err != nil {
		return err
	}
	_, err = o.certGrants()
	return err
}

// certGrants returns the permissions of clients with a certificate, or nil.
func (o *MQTTOptions) certGrants() (*auth.Grants, error) {
	if len(o.CertTopics) == 0 {
		return nil, nil //nolint:nilnil // nil grants leave the decision to others
	}
	var patterns []string
	for _, filter := range o.CertTopics {
		if strings.HasPrefix(filter, "topic:") { // as in tokens, but here it would match nothing
			return nil, fmt.Errorf(`mqtt-cert-topics has %.64q: want filters without "topic:"`, filter)
		}
		patterns = append(patterns, "topic:"+filter)
	}
	lists := auth.Lists{Send: &patterns, Join: &patterns, Watch: &[]string{}}
	grants, err := auth.ParseGrants("--mqtt-cert-topics", lists)
	if err != nil {
		return nil, fmt.Errorf("mqtt-cert-topics: %w", err)
	}
	return grants, nil
}

// mqttFronts returns the gateway's fronts for MQTT, if the node listens for it. encrypt is the TLS
// configuration of the other listeners, or nil.
func (n *Node) mqttFronts(encrypt *tls.Config) ([]*gateway.Front, error) {
	if !n.cfg.servesMQTT() {
		return nil, nil
	}
	o := &n.cfg.MQTTOptions
	grants, err := o.certGrants()
	if err != nil {
		return nil, err
	}
	listeners, err := n.prepareMQTTListeners(encrypt)
	if err != nil {
		return nil, err
	}
	server := mqtt.NewServer(mqtt.Config{
		Listeners: listeners, Revoked: n.revoked, Version: Version,
		Dev: n.cfg.Dev, CertGrants: grants, RefuseFilters: o.RefuseFilters,
		MaxKeepAlive: o.MaxKeepAlive, MaxSessionExpiry: o.MaxSessionExpiry, QueueBytes: int64(o.QueueBytes),
		Window: o.Window, Hooked: n.policy.ScreensPublishes(),
		Accounts: n.accounts, Rules: n.policy, Store: n.stored, Clock: n.wall,
	})
	return n.sessions.MQTTFronts(server), nil
}

// servesMQTT reports whether the node has a listener for MQTT.
func (c *Config) servesMQTT() bool { return c.MQTT.Bind != "" || len(c.MQTTOptions.Listeners) > 0 }

// mqttListeners returns the settings that the listeners depend on.
func (c *Config) mqttListeners() listener.Config {
	o := &c.MQTTOptions
	return listener.Config{
		Addr: c.MQTT.Bind, URLs: o.Listeners, Dev: c.Dev,
		ClientCA: o.ClientCA, ClientCRL: o.ClientCRL, CertTopics: o.CertTopics,
		HasCertificate:  c.ClientTLS.CertFile != "",
		HasACL:          o.ACLFile != "",
		HasLoginWebhook: c.Webhook.LoginURL != "",
	}
}

// mqttBind returns the addresses of the advertised listener. Bound to every address, it is by default advertised
// with the host at which nodes reach this one.
func (c *Config) mqttBind() Bind {
	_, spec := c.mqttListeners().Advertised()
	b := Bind{Bind: spec.Addr, Advertise: c.MQTT.Advertise}
	host, _, err := net.SplitHostPort(b.Bind)
	if err == nil && b.Advertise == "" && (host == "" || net.ParseIP(host).IsUnspecified()) {
		b.Advertise, _, _ = net.SplitHostPort(advertised(c.Mesh, c.Mesh.Bind)) // validateBinds has checked both
	}
	return b
}

// mqttListenerName is the gateway's name for the listener with this index in listener.Config.All.
func mqttListenerName(i int) string { return "mqtt " + strconv.Itoa(i) }

// prepareMQTTListeners reads the certificates of all listeners. shared is the TLS configuration of the node's
// other client ports, or nil.
func (n *Node) prepareMQTTListeners(shared *tls.Config) (all []*mqtt.Listener, err error) {
	c := &n.cfg
	if n.revoked, err = c.mqttListeners().FollowRevocations(n.files); err != nil {
		return nil, err
	}
	encryption := listener.TLS{
		Now:   n.wall.Now,
		Files: n.files, Shared: shared, CipherSuites: c.ClientTLSOptions.cipherSuites(),
		ClientCA: c.MQTTOptions.ClientCA, Revoked: n.revoked,
	}
	main, _ := c.mqttListeners().Advertised()
	for i, spec := range c.mqttListeners().All() {
		l := &mqtt.Listener{Spec: spec, Name: mqttListenerName(i), Advertised: i == main}
		// A foreign page gains nothing by a login that it must bring itself. But a browser sends its certificate
		// for any page.
		l.AnyOrigin = !c.Dev && len(c.AllowedOrigins) == 0 && spec.ClientCert == ""
		if l.TLS, err = encryption.For(spec); err != nil {
			return nil, err
		}
		all = append(all, l)
	}
	if c.MQTT.Bind != "" {
		all = append(all, &mqtt.Listener{WebSocket: true, Advertised: true})
	}
	return all, nil
}

// MQTTAddr returns the address of the MQTT listener that this node advertises, or "". Valid after Open.
func (n *Node) MQTTAddr() string {
	i, _ := n.cfg.mqttListeners().Advertised()
	return n.gateway.Addr(mqttListenerName(i))
}

// MQTTListeners returns where this node listens for MQTT, as URLs with the ports that the system chose: first
// Config.MQTT if it is set, then MQTTOptions.Listeners in their order. Valid after Open.
func (n *Node) MQTTListeners() (urls []string) {
	for i, spec := range n.cfg.mqttListeners().All() {
		urls = append(urls, spec.Scheme()+"://"+n.gateway.Addr(mqttListenerName(i)))
	}
	return urls
}
