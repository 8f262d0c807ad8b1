package gateway

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"imroute/mesh/wire"
	"imroute/testdata/kit/wait"
)

// echoSize answers a message with the size and the start of its payload.
func echoSize(c *Config, n *fakeNode) {
	c.MaxPayload = 30_000
	n.send = func(s *Session, f *wire.Frame) {
		s.Result(f.ID, wire.Delivered, "", fmt.Sprintf("%d bytes: %.20s", len(f.Payload), f.Payload))
	}
}

// escaped writes each character of ASCII text with six bytes.
func escaped(text string) string {
	var b strings.Builder
	for _, c := range text {
		fmt.Fprintf(&b, `\u%04x`, c)
	}
	return b.String()
}

// result reads a result, which may lack an id.
func (c *wsClient) result() (f wire.Frame) {
	c.t.Helper()
	if err := c.recv(&f); f.Type != wire.TypeResult {
		c.t.Fatalf("want a result, got %+v, %v", f, err)
	}
	return f
}

// TestWrongJSONCostsOneFrame sends all cases over one session.
func TestWrongJSONCostsOneFrame(t *testing.T) {
	r := newRig(t, echoSize)
	c := r.dialWS()
	r.login(c, "bob")
	const send = `{"type":"send","id":"7","to":"x",`
	full := strings.Repeat("y", 30_000)
	for _, x := range []struct {
		name, frame string
		id          uint64
		code        wire.Code
		text        string
	}{
		{"an object", send + `"payload":{"seat": [12]}}`, 7, wire.Delivered, `14 bytes: {"seat": [12]}`},
		{"a number", send + `"payload":1.50}`, 7, wire.Delivered, "4 bytes: 1.50"},
		{"false", send + `"payload":false}`, 7, wire.Delivered, "5 bytes: false"},
		{"escaped text", send + `"payload":"` + escaped(full) + `"}`, 7, wire.Delivered, "30000 bytes: yyy"},
		{"escaped base64", send + `"payload_b64":"` + escaped(base64.StdEncoding.EncodeToString([]byte(full))) + `"}`, 7, wire.Delivered, "30000 bytes: yyy"},
		{"a byte too many", send + `"payload":"y` + full + `"}`, 7, wire.TooLarge, "30001"},
		{"far too large", `{"payload":"` + strings.Repeat(full, 40) + `","id":"7","type":"send"}`, 7, wire.TooLarge, "30000"},
		{"endless fields", send + strings.Repeat(`"a":0,`, 20_000) + `"b":0}`, 7, wire.TooLarge, "beside the payload"},
		{"to is a number", `{"type":"send","to":1042,"id":7}`, 7, wire.BadRequest, "to: want a string"},
		{"to has a star", `{"type":"send","to":"a*","id":"7"}`, 7, wire.BadRequest, "to: "},
		{"ack is true", send + `"ack":true}`, 7, wire.BadRequest, "ack"},
		{"broken base64", send + `"payload_b64":"!"}`, 7, wire.BadRequest, "payload_b64"},
		{"Latin-1", send + "\"payload\":\"gr\xf6\xdfe\"}", 7, wire.BadRequest, "UTF-8"},
		{"cut off", send + `"payload":"h`, 7, wire.BadRequest, "JSON"},
		{"unknown type", `{"type":"sned","id":"7"}`, 7, wire.BadRequest, "sned"},
		{"join without a group", `{"type":"join","id":"7"}`, 7, wire.BadRequest, "to is missing"},
		{"ids is a string", `{"type":"watch","id":"7","ids":"ann"}`, 7, wire.BadRequest, "ids"},
		{"no id", `{"type":"send","to":"x"}`, 0, wire.BadRequest, "id is missing"},
		{"id is a word", `{"type":"send","to":"x","id":"m-1"}`, 0, wire.BadRequest, "id: "},
		{"no JSON", `hello`, 0, wire.BadRequest, "JSON"},
	} {
		c.write(x.frame)
		if f := c.result(); f.ID != x.id || f.Code != x.code || !strings.Contains(f.Text, x.text) {
			t.Errorf("%s: id %d, %v, %q", x.name, f.ID, f.Code, f.Text)
		}
	}
	if err := c.ws.Write(t.Context(), websocket.MessageBinary, []byte(send+`"payload":"hi"}`)); err != nil {
		t.Fatal(err)
	}
	if f := c.result(); f.ID != 7 || f.Code != wire.BadRequest || !strings.Contains(f.Text, "binary") {
		t.Errorf("a binary message: %+v", f)
	}
	if n := r.Stats().Drops()[DropMalformed]; n != 13 {
		t.Errorf("%d wrong frames were counted", n)
	}
	wait.Until(t, "the room is free again", func() bool { return r.reserve.Free() == defaultTuning.queueReserve })
}

func TestInvalidRequestCostsOneFrame(t *testing.T) {
	both(t, echoSize, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		r.login(c, "bob")
		for _, f := range []*wire.Frame{
			{Type: wire.TypeSend, ID: 1},
			{Type: wire.TypeSend, ID: 2, To: "a*"},
			{Type: wire.TypeJoin, ID: 3, To: "a*"},
			{Type: wire.TypeWatch, ID: 4},
			{Type: wire.TypeMark, ID: 5, To: "ann"},
		} {
			c.send(f)
			if got := expect(t, c, wire.TypeResult); got.ID != f.ID || got.Code != wire.BadRequest || got.Text == "" {
				t.Errorf("%v: %+v", f.Type, got)
			}
		}
	})
}

func TestNoRoomCostsOneJSONMessage(t *testing.T) {
	r := newRig(t, func(c *Config, n *fakeNode) {
		echoSize(c, n)
		c.queueReserve = 1 << 10
	})
	c := r.dialWS()
	r.login(c, "bob")
	c.write(`{"payload":"` + strings.Repeat("y", 30_000) + `","type":"send","to":"x","id":"1"}`)
	c.write(`{"payload":"small","type":"send","to":"x","id":"2"}`)
	for i, want := range []wire.Code{wire.Overloaded, wire.Delivered} {
		if f := c.result(); f.ID != uint64(i+1) || f.Code != want {
			t.Errorf("message %d: %v, want %v", f.ID, f.Code, want)
		}
	}
}
