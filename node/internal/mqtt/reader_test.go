package mqtt

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"testing"
	"testing/iotest"

	"imroute/mesh/wire"
	"imroute/node/internal/mqtt/packet"
)

func publishOf(size int) []byte {
	return (&packet.Publish{Topic: "t", Payload: bytes.Repeat([]byte{byte(size)}, size)}).Append(nil, packet.V311)
}

// FuzzReader compares the reader with the plain one of package packet, however the bytes arrive.
func FuzzReader(f *testing.F) {
	f.Add(bytes.Join([][]byte{publishOf(1), publishOf(readBuffer - 9), publishOf(5 * readBuffer), publishOf(200)}, nil), false)
	f.Add(append(publishOf(300), 0x30, 0xff, 0xff, 0xff, 0x7f), true)
	f.Add(publishOf(300)[:100], true)
	f.Fuzz(func(t *testing.T, stream []byte, singly bool) {
		const limit, room = 100_000, 1 << 20
		r := &reader{from: bytes.NewReader(stream), limit: limit, room: wire.NewRoom(room)}
		if singly {
			r.from = iotest.OneByteReader(r.from)
		}
		plain := bufio.NewReader(bytes.NewReader(stream))
		for {
			var want []byte
			h, wantErr := packet.ReadHeader(plain)
			if wantErr == nil {
				want, wantErr = packet.ReadBody(plain, h, nil, limit)
			}
			_, got, err := r.next()
			if !bytes.Equal(got, want) || packet.ReasonOf(err) != packet.ReasonOf(wantErr) || errors.Is(err, io.EOF) != errors.Is(wantErr, io.EOF) {
				t.Fatalf("got %d bytes and %v, want %d and %v", len(got), err, len(want), wantErr)
			}
			if err != nil {
				break
			}
		}
		if r.release(); r.room.Free() != room {
			t.Errorf("%d bytes were not given back", room-r.room.Free())
		}
	})
}

func TestAnnouncedLengthTakesNoMemory(t *testing.T) {
	start := publishOf(1 << 20)[:2*readBuffer]
	r := &reader{from: bytes.NewReader(start), limit: 2 << 20, room: wire.NewRoom(2 << 20)}
	if _, _, err := r.next(); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Fatal(err)
	}
	if size := len(r.buf.B); size > growFactor*len(start) {
		t.Errorf("a buffer of %d bytes for %d", size, len(start))
	}
}

func TestLargePacketWithoutRoom(t *testing.T) {
	r := &reader{from: bytes.NewReader(publishOf(1 << 20)), limit: 2 << 20, room: wire.NewRoom(100_000)}
	if _, _, err := r.next(); packet.ReasonOf(err) != packet.ServerBusy {
		t.Errorf("got %v, want the server to be busy", err)
	}
}
