package transport

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"imroute/mesh/wire"
)

// FuzzExpect: a stream either passes unchanged, or fails before its first byte. One that begins in the
// expected dialect passes.
func FuzzExpect(f *testing.F) {
	for _, first := range []string{"", "\x00\x00", "\x10\x0c", "\x16\x03", "GET /", "POST /", "PROXY TCP4", "\r\n\r\n\x00\r\nQUIT\n"} {
		f.Add([]byte(first))
	}
	f.Fuzz(func(t *testing.T, stream []byte) {
		for want, begins := range map[Dialect]string{SpeaksBinary: "\x00", SpeaksMQTT: "\x10", SpeaksHTTP: "POST"} {
			got, err := io.ReadAll(Expect(want, bytes.NewReader(stream)))
			passed := err == nil && bytes.Equal(got, stream)
			refused := errors.Is(err, wire.ErrMalformed) && len(got) == 0
			if !passed && (!refused || bytes.HasPrefix(stream, []byte(begins))) {
				t.Errorf("dialect %d, stream %q: %q, %v", want, stream, got, err)
			}
		}
	})
}
