package packet_test

import (
	"bytes"
	"reflect"
	"testing"

	paho "github.com/eclipse/paho.golang/packets"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"imroute/node/internal/mqtt/packet"
)

// Properties may come in any order, so each codec decodes what the other wrote.
func TestAgreesWithPaho5(t *testing.T) {
	check(t, packet.V5, func(d *drawer) {
		d.paho = true
		p := d.packet()
		want := toPaho5(p)
		read, err := paho.ReadPacket(bytes.NewReader(p.Append(nil, d.v)))
		if err != nil {
			d.Fatalf("Paho cannot read our %s: %v", p.Type(), err)
		}
		if diff := cmp.Diff(want, read.Content, cmpopts.EquateEmpty()); diff != "" {
			d.Fatalf("Paho reads another %s:\n%s", p.Type(), diff)
		}
		if hello, ok := p.(*packet.Connect); ok && hello.Will != nil {
			// Paho reads all message properties of a will, but writes only these.
			hello.Will.Properties = packet.Properties{User: hello.Will.Properties.User}
		}
		var theirs bytes.Buffer
		if _, err := want.WriteTo(&theirs); err != nil {
			d.Fatal(err)
		}
		got, err := decode(theirs.Bytes(), d.v, d.from)
		if err != nil || !reflect.DeepEqual(got, p) {
			d.Fatalf("%s of Paho: %v\n%s", p.Type(), err, cmp.Diff(p, got))
		}
	})
}

func toPaho5(p packet.Packet) paho.Packet {
	switch p := p.(type) {
	case *packet.Connect:
		return pahoConnect(p)
	case *packet.Connack:
		return pahoConnack(p)
	case *packet.Publish:
		props := pahoProperties(p.Properties)
		props.TopicAlias = unlessZero(p.TopicAlias)
		for _, id := range p.SubscriptionIDs {
			props.SubscriptionIdentifier = new(int(id))
		}
		return &paho.Publish{
			Topic: p.Topic, Payload: p.Payload, PacketID: p.PacketID,
			QoS: p.QoS, Duplicate: p.Dup, Retain: p.Retain, Properties: props,
		}
	case *packet.Ack:
		return pahoAck(p)
	case *packet.Subscribe:
		out := &paho.Subscribe{PacketID: p.PacketID, Properties: diagnostics("", p.User)}
		out.Properties.SubscriptionIdentifier = unlessZero(int(p.SubscriptionID))
		for _, s := range p.Subscriptions {
			out.Subscriptions = append(out.Subscriptions, paho.SubOptions{
				Topic: s.Filter, QoS: s.QoS, NoLocal: s.NoLocal,
				RetainAsPublished: s.RetainAsPublished, RetainHandling: byte(s.RetainHandling),
			})
		}
		return out
	case *packet.Suback:
		return &paho.Suback{PacketID: p.PacketID, Reasons: codes(p.Reasons), Properties: diagnostics(p.ReasonString, p.User)}
	case *packet.Unsubscribe:
		return &paho.Unsubscribe{PacketID: p.PacketID, Topics: p.Filters, Properties: diagnostics("", p.User)}
	case *packet.Unsuback:
		return &paho.Unsuback{PacketID: p.PacketID, Reasons: codes(p.Reasons), Properties: diagnostics(p.ReasonString, p.User)}
	case *packet.Disconnect:
		props := diagnostics(p.ReasonString, p.User)
		props.SessionExpiryInterval, props.ServerReference = pointer(p.SessionExpiry), p.ServerReference
		return &paho.Disconnect{ReasonCode: byte(p.Reason), Properties: props}
	case *packet.Auth:
		props := diagnostics(p.ReasonString, p.User)
		props.AuthMethod, props.AuthData = p.AuthMethod.Value, p.AuthData
		return &paho.Auth{ReasonCode: byte(p.Reason), Properties: props}
	case *packet.Pingreq:
		return &paho.Pingreq{}
	}
	return &paho.Pingresp{}
}

func pahoConnect(p *packet.Connect) paho.Packet {
	props := diagnostics("", p.User)
	props.SessionExpiryInterval = unlessZero(p.SessionExpiry)
	props.ReceiveMaximum = unlessZero(p.ReceiveMaximum)
	props.MaximumPacketSize = unlessZero(p.MaximumPacketSize)
	props.TopicAliasMaximum = unlessZero(p.TopicAliasMaximum)
	props.RequestResponseInfo = byteIf(p.RequestResponseInfo, 1)
	props.RequestProblemInfo = byteIf(p.NoProblemInfo, 0)
	props.AuthMethod, props.AuthData = p.AuthMethod.Value, p.AuthData
	out := &paho.Connect{
		ProtocolName: "MQTT", ProtocolVersion: 5, Properties: props,
		ClientID: p.ClientID, CleanStart: p.CleanStart, KeepAlive: p.KeepAlive,
		UsernameFlag: p.UserName.Set, Username: p.UserName.Value,
		PasswordFlag: p.Password != nil, Password: p.Password,
	}
	if w := p.Will; w != nil {
		out.WillFlag, out.WillQOS, out.WillRetain = true, w.QoS, w.Retain
		out.WillTopic, out.WillMessage = w.Topic, w.Payload
		out.WillProperties = pahoProperties(w.Properties)
		out.WillProperties.WillDelayInterval = unlessZero(w.Delay)
	}
	return out
}

func pahoConnack(p *packet.Connack) paho.Packet {
	props := diagnostics(p.ReasonString, p.User)
	props.SessionExpiryInterval = pointer(p.SessionExpiry)
	props.ServerKeepAlive = pointer(p.ServerKeepAlive)
	props.ReceiveMaximum = unlessZero(p.ReceiveMaximum)
	props.MaximumPacketSize = unlessZero(p.MaximumPacketSize)
	props.TopicAliasMaximum = unlessZero(p.TopicAliasMaximum)
	props.MaximumQOS = pointer(p.MaximumQoS)
	props.RetainAvailable = byteIf(p.NoRetain, 0)
	props.WildcardSubAvailable = byteIf(p.NoWildcards, 0)
	props.SubIDAvailable = byteIf(p.NoSubscriptionIDs, 0)
	props.SharedSubAvailable = byteIf(p.NoShared, 0)
	props.AssignedClientID, props.ResponseInfo = p.AssignedClientID, p.ResponseInfo
	props.ServerReference = p.ServerReference
	props.AuthMethod, props.AuthData = p.AuthMethod.Value, p.AuthData
	return &paho.Connack{SessionPresent: p.SessionPresent, ReasonCode: byte(p.Reason), Properties: props}
}

func pahoAck(p *packet.Ack) paho.Packet {
	ack := &paho.Puback{PacketID: p.PacketID, ReasonCode: byte(p.Reason), Properties: diagnostics(p.ReasonString, p.User)}
	switch p.Kind {
	case packet.PUBREC:
		return (*paho.Pubrec)(ack)
	case packet.PUBREL:
		return (*paho.Pubrel)(ack)
	case packet.PUBCOMP:
		return (*paho.Pubcomp)(ack)
	}
	return ack
}

func pahoProperties(p packet.Properties) *paho.Properties {
	props := diagnostics("", p.User)
	props.PayloadFormat, props.MessageExpiry = pointer(p.PayloadFormat), pointer(p.MessageExpiry)
	props.ContentType = p.ContentType.Value
	props.ResponseTopic, props.CorrelationData = p.ResponseTopic, p.CorrelationData
	return props
}

func diagnostics(text string, user []packet.UserProperty) *paho.Properties {
	props := &paho.Properties{ReasonString: text}
	for _, u := range user {
		props.User = append(props.User, paho.User{Key: u.Name, Value: u.Value})
	}
	return props
}

func pointer[T any](o packet.Optional[T]) *T {
	if !o.Set {
		return nil
	}
	return &o.Value
}

func unlessZero[T uint16 | uint32 | int](value T) *T {
	return pointer(packet.Optional[T]{Value: value, Set: value != 0})
}

func byteIf(set bool, value byte) *byte {
	return pointer(packet.Optional[byte]{Value: value, Set: set})
}
