package mqtt

import (
	"bytes"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/packet"
)

func TestSharedMessageIsMadeSafeOnce(t *testing.T) {
	risky := packet.Properties{PayloadFormat: packet.Some[byte](1), ContentType: packet.Some("a\x01b")}
	want := packet.Properties{ContentType: packet.Some("a b")}
	props := Props(&mqttmsg.Message{Properties: risky.Forwarded()})
	for topic, safe := range map[string]bool{"plain": true, "bell\a": false} {
		f := &wire.Frame{Kind: wire.ToTopic, To: topic, Props: props, Payload: []byte("\xff")}
		m := new(Server).fromFrame("", f).(*mqttmsg.Message)
		if m.Topic != topic || m.Safe != safe || !bytes.Equal(m.Properties, want.Forwarded()) {
			t.Errorf("to %q: %+v", topic, m)
		}
	}
}
