package scenario

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/coder/websocket"

	"imroute/mesh/wire"
)

// Scenarios name the fields of the JSON form. On a connection with the binary form, the proxy converts each frame.

func isBinary(conn *websocket.Conn) bool { return conn.Subprotocol() == binarySubprotocol }

// readBinary returns the whole frames at the start of stream, and the remaining bytes.
func readBinary(stream []byte) (frames []frame, rest []byte) {
	for len(stream) >= wire.LengthBytes {
		end := wire.LengthBytes + int(binary.BigEndian.Uint32(stream))
		if end > len(stream) {
			break
		}
		frames, stream = append(frames, fromBinary(stream[:end:end])), stream[end:]
	}
	return frames, stream
}

func fromBinary(raw []byte) frame {
	if len(raw) > mostRead {
		return largeFrame(raw)
	}
	var decoded wire.Frame
	var text []byte
	err := wire.DecodeFrame(raw[wire.LengthBytes:], &decoded)
	if err == nil {
		text, err = wire.AppendFrameJSON(nil, &decoded)
	}
	if err != nil {
		text = fmt.Appendf(nil, "%x: %v", raw, err)
	}
	return frame{fields: readFrame(text).fields, raw: raw}
}

// toBinary turns a frame that the binary form cannot express into one of an unknown type.
func toBinary(f frame) []byte {
	if f.raw != nil {
		return f.raw
	}
	var decoded wire.Frame
	if wire.UnmarshalFrameJSON(f.bytes(), &decoded) != nil {
		decoded.Type = math.MaxUint8
	}
	return wire.AppendFrame(nil, &decoded)
}

// writeBinary ends a message inside the frame's length and another inside the frame, as a node may.
func writeBinary(ctx context.Context, to *websocket.Conn, f frame) {
	b := toBinary(f)
	inLength, inBody := wire.LengthBytes-1, max(wire.LengthBytes, len(b)/2)
	for _, part := range [][]byte{b[:inLength], b[inLength:inBody], b[inBody:]} {
		_ = to.Write(ctx, websocket.MessageBinary, part) // see write
	}
}
