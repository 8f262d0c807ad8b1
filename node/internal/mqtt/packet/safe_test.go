package packet_test

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"imroute/node/internal/mqtt/packet"
)

// allowed is section 1.5.4 of MQTT 5.0, without the help of package unicode.
func allowed(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool {
		return r <= 0x1f || r >= 0x7f && r <= 0x9f || r >= 0xfdd0 && r <= 0xfdef || r&0xfffe == 0xfffe
	})
}

func anyText() *rapid.Generator[string] {
	edges := rapid.SampledFrom([]string{
		"a", "/", "+", "#", "é", "\x00", "\n", "\x1f", "\x7f", "\u0085", "\u009f", "\u00a0", "\ufdcf", "\ufdd0", "\ufdef", "\ufeff",
		"\ufffd", "\ufffe", "\uffff", "\U0001fffe", "\U0010ffff", "\xff", "\xc0\x80", "\xed\xa0\x80", "\xef\xbf",
	})
	return rapid.Map(rapid.SliceOfN(rapid.OneOf(edges, rapid.StringN(0, 2, -1)), 0, 3), func(parts []string) string {
		return strings.Join(parts, "")
	})
}

// eachString calls do for all strings in v.
func eachString(v reflect.Value, do func(reflect.Value)) {
	switch v.Kind() {
	case reflect.String:
		do(v)
	case reflect.Pointer:
		eachString(v.Elem(), do)
	case reflect.Struct:
		for _, field := range v.Fields() {
			eachString(field, do)
		}
	case reflect.Slice:
		for i := range v.Len() {
			eachString(v.Index(i), do)
		}
	}
}

type failer interface{ Fatalf(string, ...any) }

// received returns p as a client reads it after MakeSafe, and fails if that client may close.
func received(t failer, p packet.Packet) packet.Packet {
	packet.MakeSafe(p)
	b := p.Append(nil, packet.V5)
	h, err := packet.ParseHeader(b)
	if err != nil {
		t.Fatalf("%+v: %v", p, err)
	}
	got, err := packet.Decode(h, b[h.Size:], packet.V5, packet.FromServer)
	if err != nil {
		t.Fatalf("%+v: %v", p, err)
	}
	eachString(reflect.ValueOf(got), func(s reflect.Value) {
		if !allowed(s.String()) {
			t.Fatalf("%T has %+q", got, s.String())
		}
	})
	if m, is := got.(*packet.Publish); is && m.Properties.PayloadFormat.Value == 1 && !utf8.Valid(m.Payload) {
		t.Fatalf("%+q is marked as UTF-8", m.Payload)
	}
	return got
}

// The strings are found by reflection, so a field that MakeSafe does not know fails the test.
func TestNoStringLetsAClientClose(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		user := func() []packet.UserProperty { return make([]packet.UserProperty, 2) }
		reasons := []packet.Reason{packet.Success}
		for _, p := range []packet.Packet{
			&packet.Connack{User: user()},
			&packet.Ack{Kind: packet.PUBACK, PacketID: 1, User: user()},
			&packet.Suback{PacketID: 1, Reasons: reasons, User: user()},
			&packet.Unsuback{PacketID: 1, Reasons: reasons, User: user()},
			&packet.Disconnect{User: user()},
		} {
			eachString(reflect.ValueOf(p), func(s reflect.Value) { s.SetString(anyText().Draw(t, "text")) })
			if connack, is := p.(*packet.Connack); is {
				connack.AuthMethod = packet.Optional[string]{} // it would be the client's own
			}
			received(t, p)
		}
	})
}

func TestSafeMessagesKeepWhatIsAllowed(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := func() string { return anyText().Draw(t, "text") }
		sent := packet.Properties{
			PayloadFormat: packet.Some[byte](1), ContentType: packet.Some(text()), ResponseTopic: text(),
			CorrelationData: []byte("\x00" + text()), User: []packet.UserProperty{{Name: text(), Value: text()}},
		}
		topic, payload, shared := "t"+text(), text(), sent.Forwarded()
		p := &packet.Publish{Topic: topic, Payload: []byte(payload), Forwarded: shared}
		if rapid.Bool().Draw(t, "decoded") {
			p.Properties, p.Forwarded = sent, nil
		}
		got := received(t, p).(*packet.Publish)
		props := got.Properties
		if !bytes.Equal(shared, sent.Forwarded()) {
			t.Fatal("the message of the other subscribers has changed")
		}
		if string(got.Payload) != payload || !bytes.Equal(props.CorrelationData, sent.CorrelationData) ||
			props.PayloadFormat.Set != utf8.ValidString(payload) {
			t.Fatalf("got %+v", got)
		}
		for _, pair := range [][2]string{
			{sent.ContentType.Value, props.ContentType.Value},
			{sent.User[0].Name, props.User[0].Name},
			{sent.User[0].Value, props.User[0].Value},
		} {
			if allowed(pair[0]) && pair[0] != pair[1] {
				t.Fatalf("%+q became %+q", pair[0], pair[1])
			}
		}
		if packet.CheckTopic(topic) == nil && got.Topic != topic {
			t.Fatalf("the topic %+q became %+q", topic, got.Topic)
		}
		if kept := props.ResponseTopic == sent.ResponseTopic; !kept && (props.ResponseTopic != "" || packet.CheckTopic(sent.ResponseTopic) == nil) {
			t.Fatalf("the response topic %+q became %+q", sent.ResponseTopic, props.ResponseTopic)
		}
	})
}

func TestSafeMessagesAllocateNothing(t *testing.T) {
	props := packet.Properties{PayloadFormat: packet.Some[byte](1), User: []packet.UserProperty{{Name: "größe", Value: "世"}}}
	p := packet.Publish{Topic: "räume/1", Payload: []byte("é"), Forwarded: props.Forwarded()}
	if n := testing.AllocsPerRun(10, p.MakeSafe); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func FuzzMakeSafe(f *testing.F) {
	f.Add("room\uffff", "two\nlines", "$u/a+b", []byte("\xff"), []byte("\x26\x00\x01"))
	f.Fuzz(func(t *testing.T, topic, text, response string, payload, damaged []byte) {
		props := packet.Properties{
			PayloadFormat: packet.Some[byte](1), ResponseTopic: response, User: []packet.UserProperty{{Name: text, Value: text}},
		}
		received(t, &packet.Publish{Topic: "t" + topic, Payload: payload, Forwarded: props.Forwarded()})
		packet.MakeSafe(&packet.Publish{Forwarded: damaged}) // must not panic
	})
}
