package gateway

import (
	"crypto/tls"
	"net"

	"imroute/mesh/wire"
	"imroute/node/internal/transport"
)

// conn is a client's connection as a session uses it: frames in, encoded frames out. The read
// goroutine may replace Codec when it has read the first frame; nothing is encoded before that.
// For a front with a protocol, socket.speak sets Codec.
type conn struct {
	transport.Transport
	transport.Codec
	front *Front
}

// Front is one way for clients to connect. It has OverStream, OverWebSocket or Speak.
type Front struct {
	Name  string // in logs, in the API and in Session.Transport
	Title string // in messages for people

	// OverStream makes the codec for a connection to Addr, where the front has a TCP listener of
	// its own. An empty address is off.
	OverStream func(*transport.Stream) transport.Codec
	Addr       string
	Network    string // of Addr; empty: tcp

	// OverWebSocket makes the codec for a WebSocket at Path of the gateway's HTTP port. Clients
	// must offer Subprotocol, or one of its Aliases. A client that offers Preferred gets that instead.
	OverWebSocket func(*transport.WebSocket) transport.Codec
	Path          string
	Subprotocol   string
	Aliases       []string
	Preferred     string

	// Speak makes the protocol for a connection to Addr, or to Path if the front has one. With both, Addr
	// is an HTTP port of the front's own, which takes its WebSockets at every path.
	Speak func(*Session, transport.ByteStream, transport.ProtocolSession) transport.Protocol

	// TLS is for the listener at Addr. Nil: that of the gateway, or with Plain none.
	TLS   *tls.Config
	Plain bool

	// Listener names the listener at Addr where several fronts have the same Name.
	Listener string

	// AnyOrigin lets web pages of any origin connect.
	AnyOrigin bool
}

// fronts lists the ways in which clients connect.
func (c *Config) fronts() []*Front {
	return append([]*Front{
		{Name: transport.TCP, Title: "TCP", OverStream: transport.NewBinary, Addr: c.TCP},
		{
			Name: transport.WS, Title: "WebSocket", OverWebSocket: transport.NewWebSocketCodec, Path: transport.PathWS,
			Subprotocol: Subprotocol, Preferred: transport.BinarySubprotocol,
		},
	}, c.Fronts...)
}

func streamConn(f *Front, raw net.Conn, e transport.Encryption) conn {
	stream := e.Stream(raw)
	if f.Speak != nil {
		return conn{stream, nil, f}
	}
	return conn{stream, f.OverStream(stream), f}
}

func webSocketConn(f *Front, ws *transport.WebSocket) conn {
	if f.Speak != nil {
		return conn{ws.Bytes(), nil, f}
	}
	return conn{ws, f.OverWebSocket(ws), f}
}

// readLogin reads the first frame, which also settles the codec.
func (c *conn) readLogin(f *wire.Frame) (err error) {
	c.Codec, err = c.Login(f)
	return err
}

// write writes a chunk, which may be nil. After an error, the first `touched` frames may have left in
// part or whole, and nothing of the others ever will.
func (c *conn) write(frames *chunk) (touched int, err error) {
	if frames == nil || len(frames.items) == 0 {
		return 0, nil
	}
	n, err := c.Write(frames.buf, frames)
	if err == nil {
		return len(frames.items), nil
	}
	start := 0
	for _, it := range frames.items {
		if start >= n {
			break
		}
		touched++
		start = it.end
	}
	return touched, err
}

// close closes the connection at once, and frees its memory.
func (c *conn) close() {
	c.Close()
	c.Release()
}
