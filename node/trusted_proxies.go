package node

import (
	"context"
	"fmt"
	"net"

	"imroute/node/internal/front/origin"
	"imroute/node/internal/front/proxy"
)

// validateProxies checks what the node is told about the proxies and pages in front of it.
func (c *Config) validateProxies() error {
	if _, err := proxy.ParseTrusted(c.TrustedProxies); err != nil {
		return fmt.Errorf("trusted-proxies: %w", err)
	}
	if _, err := origin.Parse(c.AllowedOrigins); err != nil {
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
