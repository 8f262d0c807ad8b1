package transport

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/gobwas/ws"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/wsconn"
)

// header returns the start of a client's WebSocket frame. Its mask changes nothing.
func header(op ws.OpCode, final bool, length int64) []byte {
	var b bytes.Buffer
	_ = ws.WriteHeader(&b, ws.Header{OpCode: op, Fin: final, Length: length, Masked: true})
	return b.Bytes()
}

func TestEndlessJSONFrameIsRefused(t *testing.T) {
	const start = `{"type":"send","id":"1","payload":"`
	begun := append(header(ws.OpText, false, int64(len(start))), start...)
	fragment := append(header(ws.OpContinuation, false, 1<<20), bytes.Repeat([]byte("x"), 1<<20)...)
	end := append(header(ws.OpContinuation, true, 2), `"}`...)
	for name, c := range map[string]struct {
		pieces     [][]byte
		maxPayload int
		skipped    bool
	}{
		"announced":           {pieces: [][]byte{header(ws.OpText, true, 1<<40)}, maxPayload: 1 << 20},
		"announced as binary": {pieces: [][]byte{header(ws.OpBinary, true, 1<<40)}, maxPayload: 1 << 20},
		"announced as login":  {pieces: [][]byte{header(ws.OpText, true, 1<<20)}},
		"announced later":     {pieces: [][]byte{begun, header(ws.OpContinuation, true, 1<<63-1)}, maxPayload: 1 << 20},
		"in fragments":        {pieces: slices.Concat([][]byte{begun}, slices.Repeat([][]byte{fragment}, 40)), maxPayload: 100},
		"only too large":      {pieces: [][]byte{begun, fragment, fragment, end}, maxPayload: 100, skipped: true},
	} {
		var readers []io.Reader
		for _, piece := range c.pieces {
			readers = append(readers, bytes.NewReader(piece))
		}
		codec := newJSON(&WebSocket{ws: wsconn.NewServer(io.MultiReader(readers...), io.Discard, nil)})
		if c.maxPayload > 0 {
			codec.Limit(c.maxPayload, nil)
		}
		if err := codec.Next(&wire.Frame{}); !errors.Is(err, wire.ErrTooLarge) || errors.Is(err, wire.ErrReadPast) != c.skipped {
			t.Errorf("%s: %v", name, err)
		}
		codec.Release()
	}
}
