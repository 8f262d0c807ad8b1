package transport

import (
	"strings"

	"imroute/mesh/wire"
)

// This file knows where a node takes the clients of each transport. So the code that sends
// clients to other nodes need not know their protocols.

// The transports of the SDKs' protocol, as a session reports them.
const (
	TCP = "tcp"
	WS  = "ws"
)

// PathWS is the path of the WebSocket endpoint.
const PathWS = "/v1/ws"

// The transports of the MQTT front, as gateway.Session.Transport returns them.
const (
	MQTT          = "mqtt"
	MQTTWebSocket = "mqtt-ws"
)

// MQTTPath is the path of MQTTWebSocket.
const MQTTPath = "/mqtt"

// Names has the transports of clients that come over the network.
var Names = [...]string{TCP, WS, MQTT, MQTTWebSocket}

// AddrOf returns where a node takes clients by a transport, or "".
func AddrOf(node wire.Addrs, transport string) string {
	switch transport {
	case WS:
		return node.ClientWS
	case MQTT:
		return node.MQTT
	case MQTTWebSocket:
		if node.MQTT == "" {
			return ""
		}
		if base, isURL := strings.CutSuffix(node.ClientWS, PathWS); isURL {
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
	case WS:
		plain, encrypted, path = "ws", "wss", PathWS
	case MQTT:
		plain, encrypted = "mqtt", "mqtts"
	}
	if secure {
		return encrypted + "://" + addr + path
	}
	return plain + "://" + addr + path
}
