package transport

import (
	"unicode/utf8"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/wsconn"
)

// A browser shows its page a WebSocket message only when all of it has arrived. On a slow line, that
// looks like a dead node. So a client can ask in its login to get large frames in parts.

// PartSize is the most bytes in one message to such a client.
const PartSize = wsconn.PartSize

// addParts adds a frame to the batch as several messages, behind a pong that counts them.
func (t *WebSocket) addParts(frame []byte) {
	t.addPartsPong(countParts(frame))
	for len(frame) > 0 {
		end := partEnd(frame)
		t.batch.Add(frame[:end])
		frame = frame[end:]
	}
}

func (t *WebSocket) addPartsPong(count uint32) {
	pong, _ := wire.AppendFrameJSON(nil, &wire.Frame{Type: wire.TypePong, Count: count, Progress: 1})
	t.batch.Add(pong)
}

func countParts(text []byte) (count uint32) {
	for ; len(text) > 0; text = text[partEnd(text):] {
		count++
	}
	return count
}

// partEnd returns the length of the first part of text. Each part must be valid UTF-8 by itself.
func partEnd(text []byte) int {
	if len(text) <= PartSize {
		return len(text)
	}
	end := PartSize
	for end > PartSize-utf8.UTFMax && !utf8.RuneStart(text[end]) {
		end--
	}
	return end
}
