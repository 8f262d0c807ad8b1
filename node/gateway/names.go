package gateway

// The transports of the SDKs' protocol, as a session reports them.
const (
	TransportTCP = "tcp"
	TransportWS  = "ws"
)

// PathWS is the path of the WebSocket endpoint.
const PathWS = "/v1/ws"
