// Package transports knows where a node takes the clients of each transport. So the code that sends
// clients to other nodes need not know their protocols.
package transports

import (
	"strings"

	"imroute/mesh/wire"
	"imroute/node/gateway"
)

// The transports of the MQTT front, as gateway.Session.Transport returns them.
const (
	MQTT          = "mqtt"
	MQTTWebSocket = "mqtt-ws"
)

// MQTTPath is the path of MQTTWebSocket.
const MQTTPath = "/mqtt"

// All has the transports of clients that come over the network.
var All = [...]string{gateway.TransportTCP, gateway.TransportWS, MQTT, MQTTWebSocket}

// Addr returns where a node takes clients by a transport, or "".
func Addr(node wire.Addrs, transport string) string {
	switch transport {
	case gateway.TransportWS:
		return node.ClientWS
	case MQTT:
		return node.MQTT
	case MQTTWebSocket:
		if node.MQTT == "" {
			return ""
		}
		if base, isURL := strings.CutSuffix(node.ClientWS, gateway.PathWS); isURL {
			return base + MQTTPath
		}
		return node.ClientWS
	}
	return node.ClientTCP
}

// URL returns what a client dials for a result of Addr. The API does not assign MQTTWebSocket.
func URL(transport, addr string, secure bool) string {
	if strings.Contains(addr, "://") {
		return addr
	}
	plain, encrypted, path := "tcp", "tls", ""
	switch transport {
	case gateway.TransportWS:
		plain, encrypted, path = "ws", "wss", gateway.PathWS
	case MQTT:
		plain, encrypted = "mqtt", "mqtts"
	}
	if secure {
		return encrypted + "://" + addr + path
	}
	return plain + "://" + addr + path
}
