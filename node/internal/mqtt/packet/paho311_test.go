package packet_test

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	paho "github.com/eclipse/paho.mqtt.golang/packets"
	"github.com/google/go-cmp/cmp"

	"imroute/node/internal/mqtt/packet"
)

// Version 3.1.1 has one encoding for each packet, so both codecs must write the same bytes.
func TestAgreesWithPaho311(t *testing.T) {
	check(t, packet.V311, func(d *drawer) {
		p := d.packet()
		var theirs bytes.Buffer
		if err := toPaho311(p).Write(&theirs); err != nil {
			d.Fatal(err)
		}
		if ours := p.Append(nil, d.v); !bytes.Equal(ours, theirs.Bytes()) {
			d.Fatalf("%s:\nours   %.200x\nPaho's %.200x", p.Type(), ours, theirs.Bytes())
		}
		got, err := decode(theirs.Bytes(), d.v, d.from)
		if err != nil || !reflect.DeepEqual(got, p) {
			d.Fatalf("%s of Paho: %v\n%s", p.Type(), err, cmp.Diff(p, got))
		}
	})
}

func toPaho311(p packet.Packet) paho.ControlPacket {
	out := paho.NewControlPacket(byte(p.Type()))
	switch p := p.(type) {
	case *packet.Connect:
		c := out.(*paho.ConnectPacket)
		c.ProtocolName, c.ProtocolVersion = "MQTT", 4
		c.ClientIdentifier, c.CleanSession, c.Keepalive = p.ClientID, p.CleanStart, p.KeepAlive
		c.UsernameFlag, c.Username = p.UserName.Set, p.UserName.Value
		c.PasswordFlag, c.Password = p.Password != nil, p.Password
		if w := p.Will; w != nil {
			c.WillFlag, c.WillQos, c.WillRetain = true, w.QoS, w.Retain
			c.WillTopic, c.WillMessage = w.Topic, w.Payload
		}
	case *packet.Connack:
		c := out.(*paho.ConnackPacket)
		c.SessionPresent, c.ReturnCode = p.SessionPresent, byte(slices.Index(returnCodes, p.Reason))
	case *packet.Publish:
		c := out.(*paho.PublishPacket)
		c.TopicName, c.Payload, c.MessageID = p.Topic, p.Payload, p.PacketID
		c.Qos, c.Retain, c.Dup = p.QoS, p.Retain, p.Dup
	case *packet.Ack:
		reflect.ValueOf(out).Elem().FieldByName("MessageID").SetUint(uint64(p.PacketID))
	case *packet.Subscribe:
		c := out.(*paho.SubscribePacket)
		c.MessageID = p.PacketID
		for _, s := range p.Subscriptions {
			c.Topics, c.Qoss = append(c.Topics, s.Filter), append(c.Qoss, s.QoS)
		}
	case *packet.Suback:
		c := out.(*paho.SubackPacket)
		c.MessageID, c.ReturnCodes = p.PacketID, codes(p.Reasons)
	case *packet.Unsubscribe:
		c := out.(*paho.UnsubscribePacket)
		c.MessageID, c.Topics = p.PacketID, p.Filters
	case *packet.Unsuback:
		out.(*paho.UnsubackPacket).MessageID = p.PacketID
	}
	return out
}

func codes(reasons []packet.Reason) (b []byte) {
	for _, r := range reasons {
		b = append(b, byte(r))
	}
	return b
}
