package mqtt

import (
	"bytes"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/routing/message"
)

func TestSharedMessageIsMadeSafeOnce(t *testing.T) {
	risky := packet.Properties{PayloadFormat: packet.Some[byte](1), ContentType: packet.Some("a\x01b")}
	want := packet.Properties{ContentType: packet.Some("a b")}
	props := Props(&message.Message{Properties: risky.Forwarded()})
	for topic, safe := range map[string]bool{"plain": true, "bell\a": false} {
		f := &wire.Frame{Kind: wire.ToTopic, To: topic, Props: props, Payload: []byte("\xff")}
		m := new(server).fromFrame("", f).(*message.Message)
		if m.Topic != topic || m.Safe != safe || !bytes.Equal(m.Properties, want.Forwarded()) {
			t.Errorf("to %q: %+v", topic, m)
		}
	}
}
