package node

import (
	"crypto/tls"
	"net"
	"strconv"

	"imroute/node/internal/mqtt"
	"imroute/node/internal/mqtt/listener"
)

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
		all = append(all, &mqtt.Listener{Spec: listener.Spec{WebSocket: true}, Advertised: true})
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
