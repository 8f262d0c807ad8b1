package mqtt

import (
	"crypto/tls"

	"imroute/node/internal/mqtt/listener"
)

// Listener is one way in for MQTT clients. One for WebSocket without an address shares the gateway's HTTP port.
type Listener struct {
	listener.Spec
	Name      string      // for gateway.Gateway.Addr
	TLS       *tls.Config // nil: none
	AnyOrigin bool        // web pages of any origin may connect

	// Advertised says that the nodes tell each other of this listener. Only then can its clients be sent to
	// another node, because any other port may differ in TLS and logins.
	Advertised bool
}
