package packet_test

import (
	"slices"
	"strings"

	"pgregory.net/rapid"

	"imroute/node/internal/mqtt/packet"
)

// drawer draws valid packets of one version. It sets only the fields that the version has.
type drawer struct {
	*rapid.T
	v    packet.Version
	from packet.Sender

	// paho leaves out what Paho's types cannot hold: several subscription identifiers, and
	// properties that are present but empty.
	paho bool
}

func (d *drawer) v5() bool { return d.v == packet.V5 }

func (d *drawer) bool() bool { return rapid.Bool().Draw(d.T, "bool") }

func (d *drawer) int(least, most int) int { return rapid.IntRange(least, most).Draw(d.T, "int") }

func (d *drawer) uint16() uint16 { return rapid.Uint16().Draw(d.T, "uint16") }

func (d *drawer) uint32() uint32 { return rapid.Uint32().Draw(d.T, "uint32") }

func (d *drawer) id() uint16 { return max(d.uint16(), 1) }

func (d *drawer) qos() byte { return byte(d.int(0, 2)) }

// text is sometimes long enough for lengths of two and three bytes.
func (d *drawer) text() string {
	short := rapid.StringOfN(rapid.RuneFrom([]rune("ab/ $é\uFEFF世😀")), 0, 8, -1).Draw(d.T, "text")
	return short + strings.Repeat("x", rapid.SampledFrom([]int{0, 0, 0, 0, 110, 16_370}).Draw(d.T, "padding"))
}

func (d *drawer) bytes() []byte { return append([]byte{}, "\x00\xff"[:d.int(0, 2)]+d.text()...) }

func (d *drawer) optionalBytes() []byte {
	if b := d.bytes(); d.bool() && (len(b) > 0 || !d.paho) {
		return b
	}
	return nil
}

func (d *drawer) optionalText() packet.Optional[string] {
	if s := d.text(); d.bool() && (s != "" || !d.paho) {
		return packet.Some(s)
	}
	return packet.Optional[string]{}
}

func maybe[T any](d *drawer, value T) (o packet.Optional[T]) {
	if d.bool() {
		return packet.Some(value)
	}
	return o
}

func (d *drawer) topic() string { return "t" + d.text() }

func (d *drawer) filter() string {
	return rapid.SampledFrom([]string{"#", "+", "/+/#", "$share/g/+", d.topic(), d.topic() + "/#"}).Draw(d.T, "filter")
}

func (d *drawer) user() (list []packet.UserProperty) {
	for range d.int(0, 3) {
		list = append(list, packet.UserProperty{Name: d.text(), Value: d.text()})
	}
	return list
}

func (d *drawer) reason(in packet.Type) packet.Reason {
	var valid []packet.Reason
	for r := range 256 {
		if packet.Reason(r).ValidIn(in) {
			valid = append(valid, packet.Reason(r))
		}
	}
	return rapid.SampledFrom(valid).Draw(d.T, "reason")
}

func (d *drawer) properties() packet.Properties {
	if !d.v5() {
		return packet.Properties{}
	}
	return packet.Properties{
		PayloadFormat:   maybe(d, byte(d.int(0, 1))),
		MessageExpiry:   maybe(d, d.uint32()),
		ContentType:     d.optionalText(),
		ResponseTopic:   d.text(),
		CorrelationData: d.optionalBytes(),
		User:            d.user(),
	}
}

// packet draws a side, and a packet that this side may send.
func (d *drawer) packet() packet.Packet {
	kinds := []func() packet.Packet{d.publish, d.ack}
	if d.from = packet.Sender(d.int(0, 1)); d.from == packet.FromClient {
		ping := func() packet.Packet { return &packet.Pingreq{} }
		kinds = append(kinds, d.connect, d.subscribe, d.unsubscribe, ping)
	} else {
		pong := func() packet.Packet { return &packet.Pingresp{} }
		kinds = append(kinds, d.connack, d.suback, d.unsuback, pong)
	}
	if d.v5() || d.from == packet.FromClient {
		kinds = append(kinds, d.disconnect)
	}
	if d.v5() {
		kinds = append(kinds, d.auth)
	}
	return kinds[d.int(0, len(kinds)-1)]()
}

func (d *drawer) connect() packet.Packet {
	p := &packet.Connect{Version: d.v, ClientID: d.text(), CleanStart: d.bool(), KeepAlive: d.uint16()}
	p.UserName = d.optionalText()
	if d.v5() || p.UserName.Set {
		p.Password = d.optionalBytes()
	}
	if d.bool() {
		p.Will = &packet.Will{Topic: d.topic(), Payload: d.bytes(), QoS: d.qos(), Retain: d.bool()}
		p.Will.Properties = d.properties()
	}
	if !d.v5() {
		return p
	}
	if p.Will != nil {
		p.Will.Delay = d.uint32()
	}
	p.SessionExpiry, p.MaximumPacketSize = d.uint32(), d.uint32()
	p.ReceiveMaximum, p.TopicAliasMaximum = d.uint16(), d.uint16()
	p.RequestResponseInfo, p.NoProblemInfo = d.bool(), d.bool()
	p.AuthMethod, p.User = d.optionalText(), d.user()
	if p.AuthMethod.Set {
		p.AuthData = d.optionalBytes()
	}
	return p
}

// returnCodes has the reason that each CONNACK return code of 3.1.1 stands for.
var returnCodes = []packet.Reason{0, 0x84, 0x85, 0x88, 0x86, 0x87}

func (d *drawer) connack() packet.Packet {
	p := &packet.Connack{Reason: returnCodes[d.int(0, len(returnCodes)-1)]}
	if d.v5() {
		p = &packet.Connack{
			Reason:        d.reason(packet.CONNACK),
			SessionExpiry: maybe(d, d.uint32()), ServerKeepAlive: maybe(d, d.uint16()),
			ReceiveMaximum: d.uint16(), MaximumPacketSize: d.uint32(), TopicAliasMaximum: d.uint16(),
			MaximumQoS: maybe(d, byte(d.int(0, 1))),
			NoRetain:   d.bool(), NoWildcards: d.bool(), NoSubscriptionIDs: d.bool(), NoShared: d.bool(),
			AssignedClientID: d.text(), ResponseInfo: d.text(), ServerReference: d.text(),
			AuthMethod: d.optionalText(), AuthData: d.optionalBytes(),
			ReasonString: d.text(), User: d.user(),
		}
	}
	p.SessionPresent = p.Reason == packet.Success && d.bool()
	return p
}

func (d *drawer) publish() packet.Packet {
	p := &packet.Publish{Topic: d.topic(), Payload: d.bytes(), QoS: d.qos(), Retain: d.bool()}
	if p.QoS > 0 {
		p.PacketID, p.Dup = d.id(), d.bool()
	}
	if !d.v5() {
		return p
	}
	p.Properties, p.TopicAlias = d.properties(), d.uint16()
	if p.TopicAlias != 0 && d.bool() {
		p.Topic = ""
	}
	for d.from == packet.FromServer && d.bool() {
		p.SubscriptionIDs = append(p.SubscriptionIDs, uint32(d.int(1, packet.MaxBody)))
		if d.paho {
			break
		}
	}
	return p
}

func (d *drawer) ack() packet.Packet {
	p := &packet.Ack{Kind: packet.PUBACK + packet.Type(d.int(0, 3)), PacketID: d.id()}
	if d.v5() {
		p.Reason, p.ReasonString, p.User = d.reason(p.Kind), d.text(), d.user()
	}
	return p
}

func (d *drawer) subscribe() packet.Packet {
	p := &packet.Subscribe{PacketID: d.id()}
	for range d.int(1, 3) {
		s := packet.Subscription{Filter: d.filter(), QoS: d.qos()}
		if d.v5() {
			s.NoLocal = !strings.HasPrefix(s.Filter, "$share/") && d.bool()
			s.RetainAsPublished = d.bool()
			s.RetainHandling = packet.RetainHandling(d.int(0, 2))
		}
		p.Subscriptions = append(p.Subscriptions, s)
	}
	if d.v5() {
		p.SubscriptionID, p.User = uint32(d.int(0, packet.MaxBody)), d.user()
	}
	return p
}

func (d *drawer) suback() packet.Packet {
	p := &packet.Suback{PacketID: d.id()}
	for range d.int(1, 3) {
		r := d.reason(packet.SUBACK)
		if !d.v5() {
			r = min(r, packet.UnspecifiedError)
		}
		p.Reasons = append(p.Reasons, r)
	}
	if d.v5() {
		p.ReasonString, p.User = d.text(), d.user()
	}
	return p
}

func (d *drawer) unsubscribe() packet.Packet {
	p := &packet.Unsubscribe{PacketID: d.id()}
	for range d.int(1, 3) {
		p.Filters = append(p.Filters, d.filter())
	}
	if d.v5() {
		p.User = d.user()
	}
	return p
}

func (d *drawer) unsuback() packet.Packet {
	p := &packet.Unsuback{PacketID: d.id()}
	if d.v5() {
		p.Reasons = slices.Repeat([]packet.Reason{d.reason(packet.UNSUBACK)}, d.int(1, 3))
		p.ReasonString, p.User = d.text(), d.user()
	}
	return p
}

func (d *drawer) disconnect() packet.Packet {
	if !d.v5() {
		return &packet.Disconnect{}
	}
	p := &packet.Disconnect{Reason: d.reason(packet.DISCONNECT), ServerReference: d.text()}
	p.ReasonString, p.User = d.text(), d.user()
	if d.from == packet.FromClient {
		p.SessionExpiry = maybe(d, d.uint32())
	}
	return p
}

func (d *drawer) auth() packet.Packet {
	return &packet.Auth{
		Reason: d.reason(packet.AUTH), AuthMethod: packet.Some(d.topic()), AuthData: d.optionalBytes(),
		ReasonString: d.text(), User: d.user(),
	}
}
