package transport

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"net"
	"os"
	"reflect"
	"testing"

	"imroute/mesh/wire"
)

// frozen is a client frame as the last release wrote it: see testdata/formats/write_frames.go.
type frozen struct {
	Frame  wire.Frame
	Binary string
	JSON   json.RawMessage
}

func (s *frozen) bytes(t testing.TB) []byte {
	b, err := hex.DecodeString(s.Binary)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func readFrozen(t testing.TB) (all []frozen) {
	b, err := os.ReadFile("../../../testdata/formats/10/client-frames.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	lines := json.NewDecoder(bytes.NewReader(b))
	lines.DisallowUnknownFields()
	for lines.More() {
		var s frozen
		if err := lines.Decode(&s); err != nil {
			t.Fatal(err)
		}
		all = append(all, s)
	}
	return all
}

// streamOf returns a connection whose client has written b and closed.
func streamOf(t testing.TB, b []byte) *Stream {
	ours, theirs := net.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = theirs.Write(b)
		_ = theirs.Close()
	}()
	t.Cleanup(func() {
		_ = ours.Close()
		<-done
	})
	return NewStream(ours, nil)
}

// TestFrozenFrames: every frame of the last release is read with the same values, and written with
// the same bytes. If this fails, released clients break: add a field instead of changing one.
func TestFrozenFrames(t *testing.T) {
	const fields = 107
	samples := readFrozen(t)
	var all []byte
	for _, s := range samples {
		all = append(all, s.bytes(t)...)
	}
	var login wire.Frame
	codec, err := NewBinary(streamOf(t, append(samples[0].bytes(t), all...))).Login(&login)
	if err != nil || !reflect.DeepEqual(login, samples[0].Frame) {
		t.Fatalf("login: %+v, %v", login, err)
	}
	defer codec.Release()
	codec.Limit(wire.MaxPayload, nil)
	seen := map[int]bool{}
	for _, s := range samples {
		var f wire.Frame
		if err := codec.Next(&f); err != nil || !reflect.DeepEqual(f, s.Frame) {
			t.Errorf("%s is read as %+v, %v", s.Binary, f, err)
		}
		checkCodec(t, codec, &s.Frame, s.bytes(t))
		checkCodec(t, new(JSON), &s.Frame, s.JSON)
		values := reflect.ValueOf(s.Frame)
		for i := range values.NumField() {
			if !values.Field(i).IsZero() {
				seen[i] = true
			}
		}
	}
	if len(seen) != fields {
		t.Errorf("the samples cover %d of the release's %d fields", len(seen), fields)
	}
}

// checkCodec checks all ways in which a codec can write f.
func checkCodec(t *testing.T, c Codec, f *wire.Frame, want []byte) {
	t.Helper()
	check := func(way string, got []byte, err error) {
		t.Helper()
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%T.%s writes %q, %v; want %q", c, way, got, err, want)
		}
	}
	got, err := c.Append(nil, f)
	check("Append", got, err)
	var back wire.Frame
	if err := c.Decode(want, &back); err != nil || !reflect.DeepEqual(&back, f) {
		t.Errorf("%T reads %q as %+v, %v", c, want, back, err)
	}
	if f.Type != wire.TypeDeliver || f.Slot != 0 || len(f.ToSlots) > 0 { // the gateway adds the slots
		return
	}
	if f.At == 0 { // not stored
		got, err = c.AppendDeliver(nil, &wire.Forward{
			From: f.From, To: f.To, Kind: f.Kind, Instance: f.Instance, Counter: f.ID, Ack: f.Ack, LeftMS: f.TimeoutMS,
			Re: f.Re, ReInstance: f.ReInstance, Fault: f.Fault, Trace: f.Trace, Payload: f.Payload,
		}, f.Epoch)
		check("AppendDeliver", got, err)
	}
	if f.Kind != wire.ToService && f.Re == 0 && f.Replayed == 0 { // only live messages share an encoding
		shared := wire.NewShared(f)
		check("AppendShared", c.AppendShared(nil, shared, f.Epoch), nil)
		if n := c.SharedSize(shared, f.Epoch); n != len(want) {
			t.Errorf("%T.SharedSize is %d, want %d", c, n, len(want))
		}
	}
}
