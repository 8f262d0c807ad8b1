package handler

import (
	"imroute/node/internal/gateway"
	"imroute/node/internal/mqtt"
	"imroute/node/internal/transport"
)

// olderSubprotocols are names that older WebSocket clients offer instead of "mqtt".
var olderSubprotocols = []string{"mqttv3.1.1", "mqttv3.1"}

// MQTTFronts returns the gateway's front for each listener of a server.
func (c *Clients) MQTTFronts(server *mqtt.Server) (fronts []*gateway.Front) {
	for _, l := range server.Listeners {
		f := &gateway.Front{
			Name: transport.MQTT, Title: "MQTT", Addr: l.Addr, Network: l.Network, Listener: l.Name,
			TLS: l.TLS, Plain: l.Addr != "" && l.TLS == nil,
			Speak: func(s *gateway.Session, stream transport.ByteStream, host transport.ProtocolSession) transport.Protocol {
				return server.NewConn(l, stream, host, mqttSession{c, s})
			},
		}
		if l.WebSocket {
			f.Name, f.Title, f.AnyOrigin = transport.MQTTWebSocket, "MQTT over WebSocket", l.AnyOrigin
			f.Path, f.Subprotocol, f.Aliases = transport.MQTTPath, "mqtt", olderSubprotocols
		}
		fronts = append(fronts, f)
	}
	return fronts
}
