package transport

import (
	"imroute/mesh/wire"
)

// BinarySubprotocol is the WebSocket subprotocol of the binary form. Binary messages carry the bytes that TCP
// would, and their boundaries mean nothing.
const BinarySubprotocol = "imroute.v1.binary"

// NewWebSocketCodec returns the codec of the form that the handshake has agreed on.
func NewWebSocketCodec(ws *WebSocket) Codec {
	if !ws.stream {
		return NewJSON(ws)
	}
	from := ws.newBytes()
	c := &Binary{in: *wire.NewFrameReader(from, 0)}
	c.in.Limit(0, nil)
	return beforeLogin{c, from}
}

// beforeLogin is the binary form on a WebSocket whose first message has not come yet.
type beforeLogin struct {
	*Binary
	from *webSocketBytes
}

// Login turns to JSON if the first message is text. A proxy that answers the client's handshake itself may have
// chosen JSON there, and have forwarded both offers to the node.
func (c beforeLogin) Login(f *wire.Frame) (Codec, error) {
	ws := c.from.WebSocket
	m, err := ws.ws.Next()
	if err != nil {
		return c.Binary, ws.readFailed(err)
	}
	if m.Text {
		ws.stream = false
		text := newJSON(ws)
		return text, text.loginFrom(m, f)
	}
	c.from.in.BeginWith(m)
	return c.Binary.Login(f)
}
