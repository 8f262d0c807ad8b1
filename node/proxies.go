package node

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strings"

	"imroute/node/internal/transport"
	"imroute/node/internal/transport/proxy"
)

// encryptedTransports returns the transports whose advertised address needs TLS.
func (c *Config) encryptedTransports() []string {
	encrypted := c.proxyTLS()
	if c.ClientTLS.CertFile != "" {
		encrypted = append(encrypted, transport.TCP, transport.WS)
	}
	if _, spec := c.mqttListeners().Advertised(); spec.Encrypted || c.ClientTLS.CertFile != "" && !c.servesMQTT() {
		encrypted = append(encrypted, transport.MQTT)
	}
	return encrypted
}

// proxyTLS returns the transports for which this node advertises the proxy that encrypts for it.
func (c *Config) proxyTLS() (encrypted []string) {
	if !c.ClientTLS.ByProxy {
		return nil
	}
	if c.ClientTCP.advertisesProxy() {
		encrypted = append(encrypted, transport.TCP)
	}
	if c.ClientWS.advertisesProxy() {
		encrypted = append(encrypted, transport.WS)
	}
	if c.mqttBind().advertisesProxy() {
		encrypted = append(encrypted, transport.MQTT)
	}
	return encrypted
}

// advertisesProxy reports whether the advertised address is somebody else's. A host without a port
// stands for the listener itself, and so does an IP address or the bound host with the bound port.
func (b Bind) advertisesProxy() bool {
	host, port, err := net.SplitHostPort(b.Advertise)
	if err != nil {
		return false
	}
	boundHost, boundPort, _ := net.SplitHostPort(b.Bind)
	_, notIP := netip.ParseAddr(host)
	return port != boundPort || notIP != nil && host != boundHost
}

// webSocketURL completes a proxy's URL, so that a client can dial it as it is.
func webSocketURL(advertised string) string {
	u, err := url.Parse(advertised)
	if err != nil {
		return advertised
	}
	u.Scheme = strings.Replace(u.Scheme, "http", "ws", 1)
	if u.Path == "" || u.Path == "/" {
		u.Path = transport.PathWS
	}
	return u.String()
}

// validateProxies checks what the node is told about the proxies and pages in front of it.
func (c *Config) validateProxies() error {
	if _, err := proxy.ParseTrusted(c.TrustedProxies); err != nil {
		return fmt.Errorf("trusted-proxies: %w", err)
	}
	if _, err := transport.ParseOrigins(c.AllowedOrigins); err != nil {
		return fmt.Errorf("allowed-origins: %w", err)
	}
	return nil
}

// behindProxies makes the listeners of clients and operators believe the trusted proxies.
func (n *Node) behindProxies(listen listenFunc) listenFunc {
	trusted, _ := proxy.ParseTrusted(n.cfg.TrustedProxies) // validateProxies has checked them
	return func(ctx context.Context, network, addr string) (net.Listener, error) {
		l, err := listen(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return trusted.Listener(l), nil
	}
}

type listenFunc = func(ctx context.Context, network, addr string) (net.Listener, error)

// clientListen opens the client ports. Their idle time-out does what TCP keep-alive does.
func (n *Node) clientListen() listenFunc {
	if n.cfg.Host.Listen != nil {
		return n.behindProxies(n.cfg.Host.Listen)
	}
	return n.behindProxies((&net.ListenConfig{KeepAlive: -1}).Listen)
}
