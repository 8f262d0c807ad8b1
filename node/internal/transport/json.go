package transport

import (
	"imroute/mesh/wire"
	"imroute/node/internal/transport/jsonframe"
	"imroute/node/internal/transport/wsconn"
)

// JSON is the Codec of the JSON form: one text message for each frame.
type JSON struct {
	ws    *WebSocket
	limit int        // bytes of one message
	most  int        // bytes of one payload
	room  *wire.Room // for messages that do not fit into the first buffer

	// The last frame shares memory with these.
	large   message
	decoder jsonframe.Decoder
}

// NewJSON returns the codec for a new connection.
func NewJSON(ws *WebSocket) Codec { return newJSON(ws) }

func newJSON(ws *WebSocket) *JSON {
	ws.announce = announce
	return &JSON{ws: ws, limit: wire.MaxLoginHeader}
}

// announce returns the pong that precedes a large frame: see Announced.
func announce(size int) []byte {
	b, _ := wire.AppendFrameJSON(nil, &wire.Frame{Type: wire.TypePong, Count: uint32(size)})
	return b
}

func (c *JSON) Login(f *wire.Frame) (Codec, error) {
	m, err := c.ws.ws.Next()
	if err != nil {
		return c, c.ws.readFailed(err)
	}
	return c, c.loginFrom(m, f)
}

// loginFrom is Login for a first message that has begun.
func (c *JSON) loginFrom(m wsconn.Message, f *wire.Frame) error {
	err := c.take(m, f)
	c.ws.inParts = err == nil && f.Progress != 0
	return err
}

// Limit makes room for a payload however it is escaped.
func (c *JSON) Limit(maxPayload int, room *wire.Room) {
	c.limit, c.room, c.most = mostEscaped*maxPayload+maxJSONHeader, room, maxPayload
}

func (c *JSON) Release() {
	c.decoder.Release()
	if c.large.buf != nil {
		c.large.release(c.room)
	}
}

// Size guesses that the payload is base64 or text with few escapes.
func (*JSON) Size(f *wire.Frame) int { return wire.FrameSize(f) + len(f.Payload)/3 + 160 }

func (*JSON) Append(dst []byte, f *wire.Frame) ([]byte, error) { return jsonframe.Append(dst, f) }

func (*JSON) DeliverSize(m *wire.Forward) int { return wire.DeliverSize(m) + len(m.Payload)/3 + 160 }

func (*JSON) AppendDeliver(dst []byte, m *wire.Forward, epoch wire.Epoch) ([]byte, error) {
	f := wire.DeliverFrame(m, epoch)
	return jsonframe.Append(dst, &f)
}

func (*JSON) SharedSize(f *wire.Shared, epoch wire.Epoch) int { return f.SizeJSON(epoch) }

func (*JSON) AppendShared(dst []byte, f *wire.Shared, epoch wire.Epoch) []byte {
	return f.AppendJSON(dst, epoch)
}

func (*JSON) SplitShared(f *wire.Shared, epoch wire.Epoch) (head, tail []byte) {
	return f.SplitJSON(epoch)
}

func (*JSON) Decode(b []byte, f *wire.Frame) error { return wire.UnmarshalFrameJSON(b, f) }
