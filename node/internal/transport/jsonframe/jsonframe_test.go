package jsonframe

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"imroute/mesh/wire"
)

// usual are frames that must take the fast path in both directions.
var usual = []wire.Frame{
	{Type: wire.TypeSend, To: "bob/phone", ID: 1234567, TimeoutMS: 3 << 30, Payload: make([]byte, 128)},
	{Type: wire.TypeSend, Kind: wire.ToGroup, To: "lobby", ID: 1, Ack: wire.AckOwner, Keep: 1, Payload: []byte(`{"text":"grüß dich\n"}`)},
	{Type: wire.TypeDeliver, From: "alice", ID: 1234567, Instance: 1<<64 - 1, Epoch: 1<<48 + 9, Payload: make([]byte, 128)},
	{Type: wire.TypeDeliver, From: "alice", ID: 7, Instance: 2, Epoch: 3, Seq: 4, At: 5, Time: 1790000000000, Payload: []byte("hello")},
	{Type: wire.TypeDeliver, From: "alice", ID: 7, Instance: 2, Epoch: 3, Re: 8, ReInstance: 9, Ack: wire.AckClient},
	{Type: wire.TypeAck, ID: 7, Instance: 12345678901234567890},
	{Type: wire.TypeResult, ID: 7, Code: wire.Delivered, Node: "n2", Count: 1000},
	{Type: wire.TypePing},
	{Type: wire.TypePong, Clock: 123456},
}

func sameEncoding(t *testing.T, f *wire.Frame) []byte {
	t.Helper()
	want, wantErr := wire.AppendFrameJSON([]byte("x"), f)
	got, err := Append([]byte("x"), f)
	if !bytes.Equal(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
		t.Fatalf("got %s, %v\nwant %s, %v", got, err, want, wantErr)
	}
	return got[1:]
}

func sameDecoding(t *testing.T, text []byte) {
	t.Helper()
	var got, want wire.Frame
	var d Decoder
	defer d.Release()
	input := bytes.Clone(text)
	err, wantErr := d.Decode(input, &got), wire.UnmarshalFrameJSON(text, &want)
	if !reflect.DeepEqual(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
		t.Fatalf("%q: error %v, want %v\n%s", text, err, wantErr, cmp.Diff(want, got))
	}
	if !bytes.Equal(input, text) {
		t.Fatalf("%q was changed to %q", text, input)
	}
}

func TestUsualFramesAreFast(t *testing.T) {
	for _, f := range usual {
		text := sameEncoding(t, &f)
		sameDecoding(t, text)
		var d Decoder
		if hasRareFields(&f) || !d.frequent(text, new(wire.Frame)) {
			t.Errorf("%s takes the general path", text)
		}
	}
	const python = `{"type": "send", "to": "bob", "id": 7, "payload": "gr\u00fc\u00df"}`
	if !new(Decoder).frequent([]byte(python), new(wire.Frame)) {
		t.Errorf("%s takes the general path", python)
	}
}

// TestEveryField also covers the fields that Frame will get later, and their order.
func TestEveryField(t *testing.T) {
	var frequent wire.Frame
	for i := range reflect.TypeFor[wire.Frame]().NumField() {
		var alone wire.Frame
		fill(reflect.ValueOf(&alone).Elem().Field(i))
		alone.Type = wire.TypeDeliver
		sameDecoding(t, sameEncoding(t, &alone))
		if !hasRareFields(&alone) {
			fill(reflect.ValueOf(&frequent).Elem().Field(i))
		}
	}
	frequent.Type = wire.TypeDeliver
	sameDecoding(t, sameEncoding(t, &frequent))
}

// fill gives v a value other than zero.
func fill(v reflect.Value) {
	switch {
	case v.CanUint():
		v.SetUint(1)
	case v.Kind() == reflect.String:
		v.SetString("a")
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	default:
		panic("no value for " + v.Type().String())
	}
}

// TestEveryByte puts each byte at each place of the words that are scanned at once.
func TestEveryByte(t *testing.T) {
	for c := range 256 {
		for at := range 20 {
			word := []byte(strings.Repeat("1", 20))
			word[at] = byte(c)
			sameEncoding(t, &wire.Frame{Type: wire.TypeSend, To: string(word), Payload: word})
			for _, name := range []string{"to", "id", "payload", "payload_b64"} {
				sameDecoding(t, fmt.Appendf(nil, `{"type":"send","%s":"%s"}`, name, word))
			}
		}
	}
}

// TestBase64: the vector instructions work on 32 bytes at once, and leave the rest to other code.
func TestBase64(t *testing.T) {
	var payload []byte
	for size := range vectorFrom + 100 {
		payload = append(payload, byte(255-size*7))
		sameDecoding(t, sameEncoding(t, &wire.Frame{Type: wire.TypeSend, Payload: payload}))
	}
	for c := range 256 {
		for _, at := range []int{0, 15, 31, 32, 70, 98, 99} {
			word := []byte(strings.Repeat("A", 100))
			word[at] = byte(c)
			sameDecoding(t, fmt.Appendf(nil, `{"type":"send","payload_b64":"%s"}`, word))
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, frame := range usual {
		text, _ := wire.AppendFrameJSON(nil, &frame)
		f.Add(text)
	}
	for _, members := range []string{
		`"id":"18446744073709551615"`, `"id":"18446744073709551616"`, `"id":"000000000000000000001"`, `"id":""`,
		`"id":01`, `"id":1e3`, `"id":9007199254740992`, `"instance":7`, `"code":65536`, `"timeout_ms":4294967296`,
		`"id":"1","id":null`, `"keep":true,"keep":false`, `"ack":"maybe"`, `"kind":""`, `"type":"bye"`,
		`"payload":"\ud800"`, `"payload":"\ud83d\ude00\/"`, `"payload":"a\`, `"payload":{"a":1}`,
		`"payload":"","payload_b64":""`, `"payload_b64":"AA=="`, `"payload_b64":"AB=="`, `"payload_b64":"AA"`,
		`"payload_b64":"AA==AAAA"`, `"payload_b64":"\/\/\/\/"`, "\"payload_b64\":\"AA\n\n\n\nAA\"", `"id":"1"}`, ``,
	} {
		f.Add([]byte(`{"type":"send",` + members + `}`))
	}
	f.Fuzz(sameDecoding)
}

func FuzzAppend(f *testing.F) {
	f.Add(uint8(wire.TypeSend), uint8(0), uint8(0), "bob", uint64(1), []byte("hello"))
	f.Add(uint8(wire.TypeDeliver), uint8(1), uint8(2), "\xff<\u2028", uint64(1<<64-1), []byte("\x00abcd"))
	f.Add(uint8(wire.TypeResult), uint8(9), uint8(3), `"`, uint64(0), []byte("\x00abc"))
	f.Fuzz(func(t *testing.T, typ, kind, ack uint8, name string, n uint64, payload []byte) {
		sameDecoding(t, sameEncoding(t, &wire.Frame{
			Type: wire.Type(typ), Kind: wire.Kind(kind), Ack: wire.AckMode(ack), To: name, From: name, Node: name,
			Trace: name, ID: n, Instance: n >> 8, Epoch: wire.Epoch(n >> 16), Seq: n >> 24, Code: wire.Code(n),
			TimeoutMS: uint32(n), Keep: wire.Flag(n >> 62), Payload: payload,
		}))
	})
}

func BenchmarkAppend(b *testing.B) {
	b.ReportAllocs()
	var text []byte
	for b.Loop() {
		text, _ = Append(text[:0], &usual[2])
	}
}

func BenchmarkDecode(b *testing.B) {
	b.ReportAllocs()
	text, _ := Append(nil, &usual[2])
	var d Decoder
	var f wire.Frame
	for b.Loop() {
		if err := d.Decode(text, &f); err != nil {
			b.Fatal(err)
		}
	}
}
