package packet_test

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

const noLimit = packet.MaxHeader + packet.MaxBody

var versions = []packet.Version{packet.V311, packet.V5}

func decode(b []byte, v packet.Version, from packet.Sender) (packet.Packet, error) {
	return packet.Read(bytes.NewReader(b), v, from, noLimit)
}

// check runs a property. Each run draws several packets, since there are many kinds.
func check(t *testing.T, v packet.Version, property func(d *drawer)) {
	rapid.Check(t, func(t *rapid.T) {
		for range 4 {
			property(&drawer{T: t, v: v})
		}
	})
}

func TestBridgeBit(t *testing.T) {
	const connect = "\x10\x0d\x00\x04MQTT\x84\x00\x00\x3c\x00\x01b"
	h, err := packet.ParseHeader([]byte(connect))
	if err != nil {
		t.Fatal(err)
	}
	p, err := packet.Decode(h, []byte(connect[h.Size:]), 0, packet.FromClient)
	hello := p.(*packet.Connect)
	if err != nil || !hello.Bridge || hello.Version != packet.V311 || string(hello.Append(nil, 0)) != connect {
		t.Errorf("got %+v, %v", hello, err)
	}
}

func TestRoundTrip(t *testing.T) {
	for _, v := range versions {
		check(t, v, func(d *drawer) {
			want := d.packet()
			b, kept := bytes.CutPrefix(want.Append([]byte("before"), v), []byte("before"))
			got, err := decode(b, v, d.from)
			if !kept || err != nil || !reflect.DeepEqual(got, want) {
				d.Fatalf("%s: prefix kept: %t, error: %v\n%s", want.Type(), kept, err, cmp.Diff(want, got))
			}
			if p, ok := want.(*packet.Publish); ok && p.Size(v) != len(b) {
				d.Fatalf("Size is %d for %d bytes", p.Size(v), len(b))
			}
		})
	}
}

// A node encodes every packet with the fields of 5.0, also for older clients.
func TestPacketsOfV5AreValidInV311(t *testing.T) {
	check(t, packet.V5, func(d *drawer) {
		d.from = packet.FromServer
		for _, p := range []packet.Packet{d.connack(), d.ack(), d.suback(), d.unsuback(), d.publish()} {
			if m, ok := p.(*packet.Publish); ok {
				m.Topic = "a"
			}
			if _, err := decode(p.Append(nil, packet.V311), packet.V311, d.from); err != nil {
				d.Fatalf("%s: %v", mqtttest.Describe(p), err)
			}
		}
	})
}

func TestViolations(t *testing.T) {
	for _, v := range versions {
		for _, bad := range mqtttest.Violations(v) {
			p, err := decode(bad.Bytes, v, packet.FromClient)
			if packet.ReasonOf(err) != bad.Reason {
				t.Errorf("%v, %s: got %v, want %v", v, bad.Name, err, bad.Reason)
				continue
			}
			if !packet.ValidString(err.Error()) {
				t.Errorf("%v, %s: %q cannot be a reason string", v, bad.Name, err)
			}
			if bad.IsConnect() && p.(*packet.Connect).Version != v {
				t.Errorf("%v, %s: would be refused in %v", v, bad.Name, p.(*packet.Connect).Version)
			}
		}
	}
}

func TestViolationsOfServers(t *testing.T) {
	for _, c := range []struct {
		name, bytes string
		v           packet.Version
	}{
		{"reserved CONNACK flags", "\x20\x02\x02\x00", packet.V311},
		{"reserved return code", "\x20\x02\x00\x06", packet.V311},
		{"session present in a refusal", "\x20\x03\x01\x87\x00", packet.V5},
		{"Maximum QoS 2", "\x20\x05\x00\x00\x02\x24\x02", packet.V5},
		{"SUBACK code of 5.0", "\x90\x03\x00\x01\x87", packet.V311},
		{"SUBACK without codes", "\x90\x02\x00\x01", packet.V311},
		{"DISCONNECT in 3.1.1", "\xe0\x00", packet.V311},
		{"session expiry in DISCONNECT", "\xe0\x07\x00\x05\x11\x00\x00\x00\x01", packet.V5},
		{"PINGREQ", "\xc0\x00", packet.V5},
	} {
		_, err := decode([]byte(c.bytes), c.v, packet.FromServer)
		if _, ok := errors.AsType[*packet.Error](err); !ok {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestShortForms(t *testing.T) {
	for _, c := range []struct {
		bytes string
		v     packet.Version
		want  packet.Packet
	}{
		{"\x40\x02\x00\x07", packet.V5, &packet.Ack{Kind: packet.PUBACK, PacketID: 7}},
		{"\x50\x03\x00\x07\x10", packet.V5, &packet.Ack{Kind: packet.PUBREC, PacketID: 7, Reason: 0x10}},
		{"\xe0\x00", packet.V5, &packet.Disconnect{}},
		{"\xe0\x01\x04", packet.V5, &packet.Disconnect{Reason: packet.DisconnectWithWill}},
		{"\xf0\x00", packet.V5, &packet.Auth{}},
		{"\xc0\x80\x00", packet.V311, &packet.Pingreq{}},
	} {
		got, err := decode([]byte(c.bytes), c.v, packet.FromClient)
		if err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%q: got %+v, %v", c.bytes, got, err)
		}
	}
}

func TestUnsupportedVersions(t *testing.T) {
	for hello, answerIn := range map[string]packet.Version{
		"\x00\x06MQIsdp\x02": packet.V311,
		"\x00\x04MQTT\x03":   packet.V311,
		"\x00\x04MQTT\x06":   packet.V5,
		"\x00\x04HTTP\x04":   0,
	} {
		p, err := decode(append([]byte{0x10, byte(len(hello))}, hello...), 0, packet.FromClient)
		if packet.ReasonOf(err) != packet.UnsupportedVersion || p.(*packet.Connect).Version != answerIn {
			t.Errorf("%q: got %+v, %v", hello, p, err)
		}
	}
}

func TestEverySizeOfLength(t *testing.T) {
	for length, headerSize := range map[int]int{127: 2, 128: 3, 16_383: 3, 16_384: 4, 2_097_151: 4, 2_097_152: 5} {
		want := &packet.Publish{Topic: "a", Payload: bytes.Repeat([]byte("x"), length-4)}
		b := want.Append(nil, packet.V5)
		got, err := packet.Read(bytes.NewReader(b), packet.V5, packet.FromClient, length+headerSize)
		if err != nil || len(b) != length+headerSize || !reflect.DeepEqual(got, want) {
			t.Errorf("a body of %d became %d bytes: %v", length, len(b), err)
		}
		_, err = packet.Read(bytes.NewReader(b[:headerSize]), packet.V5, packet.FromClient, len(b)-1)
		if packet.ReasonOf(err) != packet.PacketTooLarge {
			t.Errorf("a body of %d, one above the limit: %v", length, err)
		}
	}
}

func TestStreamEndsWithinAPacket(t *testing.T) {
	b := (&packet.Publish{Topic: "a", Payload: make([]byte, 200)}).Append(nil, packet.V5)
	for n := range len(b) {
		want := io.ErrUnexpectedEOF
		if n == 0 {
			want = io.EOF
		}
		if _, err := decode(b[:n], packet.V5, packet.FromClient); err != want {
			t.Errorf("%d bytes: %v", n, err)
		}
	}
}

// widestRead records the largest buffer that it was asked to fill.
type widestRead struct {
	io.Reader
	widest int
}

func (r *widestRead) Read(b []byte) (int, error) {
	r.widest = max(r.widest, cap(b))
	return r.Reader.Read(b)
}

func TestAnnouncedLengthTakesNoMemory(t *testing.T) {
	r := &widestRead{Reader: strings.NewReader("a few bytes")}
	h := packet.Header{Type: packet.PUBLISH, Size: packet.MaxHeader, Len: packet.MaxBody}
	if _, err := packet.ReadBody(r, h, nil, noLimit); err != io.ErrUnexpectedEOF || r.widest > 4096 {
		t.Errorf("took %d bytes: %v", r.widest, err)
	}
}

func TestLongStringIsCutBetweenCharacters(t *testing.T) {
	long := &packet.Disconnect{ReasonString: strings.Repeat("é", packet.MaxString)}
	got, err := decode(long.Append(nil, packet.V5), packet.V5, packet.FromServer)
	if err != nil || len(got.(*packet.Disconnect).ReasonString) != packet.MaxString-1 {
		t.Fatal(err)
	}
}

func TestForwardedProperties(t *testing.T) {
	check(t, packet.V5, func(d *drawer) {
		want := d.properties()
		out := packet.Publish{Topic: "a", Forwarded: want.Forwarded()}
		out.Properties.MessageExpiry = want.MessageExpiry
		got, err := decode(out.Append(nil, packet.V5), packet.V5, packet.FromServer)
		if err != nil || !reflect.DeepEqual(got.(*packet.Publish).Properties, want) {
			d.Fatalf("got %+v, %v", got, err)
		}
		parsed, err := packet.ParseProperties(want.Append(nil))
		if err != nil || !reflect.DeepEqual(parsed, want) {
			d.Fatalf("parsed %+v, %v", parsed, err)
		}
	})
}

func TestPublishAndAckAllocateNothing(t *testing.T) {
	buf := make([]byte, 0, 1024)
	payload := make([]byte, 200)
	var in packet.Publish
	var ack packet.Ack
	allocations := testing.AllocsPerRun(100, func() {
		out := packet.Publish{Topic: "a/b", Payload: payload, QoS: 1, PacketID: 7}
		b := out.Append(buf, packet.V5)
		h, _ := packet.ParseHeader(b)
		if err := packet.DecodePublish(&in, h, b[h.Size:], packet.V5, packet.FromClient); err != nil {
			t.Fatal(err)
		}
		b = (&packet.Ack{Kind: packet.PUBACK, PacketID: in.PacketID}).Append(buf, packet.V5)
		h, _ = packet.ParseHeader(b)
		if err := packet.DecodeAck(&ack, h, b[h.Size:], packet.V5, packet.FromClient); err != nil {
			t.Fatal(err)
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}

// FuzzDecode checks that every input gives a reason to close with, or a packet that survives a
// round trip.
func FuzzDecode(f *testing.F) {
	for _, v := range versions {
		for _, bad := range mqtttest.Violations(v) {
			f.Add(bad.Bytes, v == packet.V5, false)
		}
		valid := rapid.Custom(func(t *rapid.T) packet.Packet { return (&drawer{T: t, v: v}).packet() })
		for seed := range 100 {
			if b := valid.Example(seed).Append(nil, v); len(b) < 1000 {
				f.Add(b, v == packet.V5, seed%2 == 0)
			}
		}
	}
	f.Fuzz(func(t *testing.T, b []byte, v5, fromServer bool) {
		v, from := packet.V311, packet.FromClient
		if v5 {
			v = packet.V5
		}
		if fromServer {
			from = packet.FromServer
		}
		p, err := decode(b, v, from)
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			return
		}
		if err != nil {
			bad, ok := errors.AsType[*packet.Error](err)
			if !ok || !bad.Reason.Failed() || !packet.ValidString(bad.Text) {
				t.Fatalf("cannot close with %q", err)
			}
			return
		}
		again, err := decode(p.Append(nil, v), v, from)
		if err != nil || !reflect.DeepEqual(p, again) {
			t.Fatalf("%+v came back as %+v, %v", p, again, err)
		}
	})
}

func FuzzParseProperties(f *testing.F) {
	f.Add([]byte("\x01\x01\x02\x00\x00\x00\x09\x08\x00\x01a\x09\x00\x00\x26\x00\x01n\x00\x01v"))
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := packet.ParseProperties(b)
		if err != nil {
			return
		}
		encoded := p.Append(nil)
		again, err := packet.ParseProperties(encoded)
		if err != nil || len(encoded) != len(b) || !reflect.DeepEqual(p, again) {
			t.Fatalf("%+v came back as %+v, %v", p, again, err)
		}
	})
}
