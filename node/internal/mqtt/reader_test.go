package mqtt

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"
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
		const limit, memory = 100_000, 1 << 20
		r := &reader{from: bytes.NewReader(stream), limit: limit, memory: wire.NewRoom(memory)}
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
		if r.release(); r.memory.Free() != memory {
			t.Errorf("%d bytes were not given back", memory-r.memory.Free())
		}
	})
}

func TestAnnouncedLengthTakesNoMemory(t *testing.T) {
	start := publishOf(1 << 20)[:2*readBuffer]
	r := &reader{from: bytes.NewReader(start), limit: 2 << 20, memory: wire.NewRoom(2 << 20)}
	if _, _, err := r.next(); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Fatal(err)
	}
	if size := len(r.buf.B); size > growFactor*len(start) {
		t.Errorf("a buffer of %d bytes for %d", size, len(start))
	}
}

func TestLargePacketWithoutMemory(t *testing.T) {
	r := &reader{from: bytes.NewReader(publishOf(1 << 20)), limit: 2 << 20, memory: wire.NewRoom(100_000)}
	if _, _, err := r.next(); packet.ReasonOf(err) != packet.ServerBusy {
		t.Errorf("got %v, want the server to be busy", err)
	}
}

// FuzzSkippedPayload: a PUBLISH of any size keeps its topic and packet id, and the next packet is whole.
func FuzzSkippedPayload(f *testing.F) {
	f.Add(uint16(1), uint32(4<<20), byte(1), false)
	f.Add(uint16(packet.MaxString), uint32(100_000), byte(2), false)
	f.Add(uint16(readBuffer), uint32(100_000), byte(0), true)
	f.Fuzz(func(t *testing.T, topic uint16, payload uint32, qos byte, singly bool) {
		const limit, memory = 70_000, 70_000 // no space for what is skipped
		sent := packet.Publish{Topic: strings.Repeat("t", int(max(topic, 1))), QoS: qos % 3, Payload: make([]byte, payload%(8<<20))}
		if sent.QoS > 0 {
			sent.PacketID = 7
		}
		stream := append(sent.Append(nil, packet.V311), publishOf(3)...)
		r := &reader{from: bytes.NewReader(stream), limit: limit, memory: wire.NewRoom(memory), skips: true}
		defer r.release()
		if singly {
			r.from = iotest.OneByteReader(r.from)
		}
		for _, want := range []packet.Publish{sent, {Topic: "t", Payload: make([]byte, 3)}} {
			var got packet.Publish
			h, body, err := r.next()
			if err == nil {
				err = packet.DecodePublish(&got, h, body, packet.V311, packet.FromClient)
			}
			if err != nil || got.Topic != want.Topic || got.PacketID != want.PacketID || len(got.Payload)+r.skipped != len(want.Payload) {
				t.Fatalf("packet id %d, %d bytes and %d skipped: %v", got.PacketID, len(got.Payload), r.skipped, err)
			}
		}
		cut := &reader{from: bytes.NewReader(stream[:sent.Size(packet.V311)-1]), limit: limit, memory: wire.NewRoom(memory), skips: true}
		defer cut.release()
		if _, _, err := cut.next(); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("without its last byte: %v", err)
		}
	})
}
