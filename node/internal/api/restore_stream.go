package api

import (
	"bytes"
	"encoding/binary"
	"hash"
	"hash/crc64"
	"io"
)

// checksumBytes is the size of the first number in a copy of the embedded store, and of the checksum at its end.
const checksumBytes = 8

// holdEnd passes on a copy of the embedded store that has that size. If the copy is whole, it calls whole before
// it passes on the checksum, without which no writer takes the copy. So whole comes before the conversations
// take effect, and never for a damaged file.
func holdEnd(r io.Reader, size int64, whole func() error) io.Reader {
	end := &heldEnd{from: r, sum: crc64.New(crc64.MakeTable(crc64.ECMA)), whole: whole}
	return io.MultiReader(io.LimitReader(r, checksumBytes), io.TeeReader(io.LimitReader(r, size-2*checksumBytes), end.sum), end)
}

type heldEnd struct {
	from  io.Reader
	sum   hash.Hash64
	whole func() error
	rest  io.Reader // nil: the checksum has not been read
}

func (e *heldEnd) Read(p []byte) (int, error) {
	if e.rest == nil {
		end, err := io.ReadAll(io.LimitReader(e.from, checksumBytes))
		if err == nil && len(end) == checksumBytes && binary.BigEndian.Uint64(end) == e.sum.Sum64() {
			err = e.whole()
		}
		if err != nil {
			return 0, err
		}
		e.rest = bytes.NewReader(end)
	}
	return e.rest.Read(p)
}
