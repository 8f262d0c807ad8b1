package mqtt

import (
	"crypto/tls"

	"imroute/node/internal/mqtt/listener"
	"imroute/node/internal/transport"
)

// subprotocols are names that older WebSocket clients offer instead of "mqtt".
var subprotocols = []string{"mqttv3.1.1", "mqttv3.1"}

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

// front returns the gateway's front for a listener.
func (s *server) front(l *Listener) *transport.Front {
	f := &transport.Front{
		Name: transport.MQTT, Title: "MQTT", Addr: l.Addr, Network: l.Network, Listener: l.Name,
		TLS: l.TLS, Plain: l.Addr != "" && l.TLS == nil,
		Speak: func(stream transport.ByteStream, host transport.Host) transport.Protocol {
			return s.newConn(l, stream, host)
		},
	}
	if l.WebSocket {
		f.Name, f.Title, f.AnyOrigin = transport.MQTTWebSocket, "MQTT over WebSocket", l.AnyOrigin
		f.Path, f.Subprotocol, f.Aliases = transport.MQTTPath, "mqtt", subprotocols
	}
	return f
}
