package transport

import (
	"bytes"
	"errors"
	"testing"

	"imroute/mesh/wire"
)

// FuzzAppendInSlot: a frame that gets its slot afterwards has the bytes of one that was encoded with it, wherever
// its tail begins.
func FuzzAppendInSlot(f *testing.F) {
	f.Add(uint8(wire.TypeDeliver), uint32(7), "bob", []byte("hello"), uint16(3))
	f.Add(uint8(wire.TypePong), uint32(1<<32-1), "", []byte(nil), uint16(0))
	f.Add(uint8(wire.TypeEntry), uint32(1), `"type":"deliver"`, []byte{0xff}, uint16(1))
	f.Fuzz(func(t *testing.T, typ uint8, slot uint32, to string, payload []byte, tail uint16) {
		frame := wire.Frame{Type: wire.Type(typ), To: to, Payload: payload}
		if _, err := wire.AppendFrameJSON(nil, &frame); err != nil || slot == 0 {
			return
		}
		inSlot := frame
		inSlot.Slot = slot
		for _, codec := range []SlotCodec{new(Binary), new(JSON)} {
			plain, err1 := codec.Append(nil, &frame)
			want, err2 := codec.Append([]byte("x"), &inSlot)
			if err := errors.Join(err1, err2); err != nil {
				t.Fatal(err)
			}
			cut := len(plain)
			if frame.Type == wire.TypeDeliver {
				cut -= min(int(tail), len(payload))
			}
			if got := codec.AppendInSlot([]byte("x"), slot, plain[:cut], plain[cut:]); !bytes.Equal(got, want) {
				t.Errorf("%T:\n got %q\nwant %q", codec, got, want)
			}
			bundle := frame
			bundle.ToSlots = []uint32{slot, 3}
			want, _ = codec.Append([]byte("x"), &bundle)
			if got := codec.AppendBundle([]byte("x"), bundle.ToSlots, plain); !bytes.Equal(got, want) {
				t.Errorf("%T:\n got %q\nwant %q", codec, got, want)
			}
			if codec.IsDeliver(plain) != (frame.Type == wire.TypeDeliver) {
				t.Errorf("%T is wrong about the type of %q", codec, plain)
			}
		}
	})
}

func TestSkimmerFindsTheSlot(t *testing.T) {
	var skim skimmer
	_, _ = skim.Write([]byte(`{"payload":{"slot":9},"type":"send","slot":7,"id":"3","to":1}`))
	if skim.Slot != 7 || skim.ID != 3 {
		t.Errorf("slot %d, id %d", skim.Slot, skim.ID)
	}
}
