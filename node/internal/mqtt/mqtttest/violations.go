package mqtttest

import (
	"encoding/binary"
	"slices"
	"strings"

	"imroute/node/internal/mqtt/packet"
)

// Violation is a client's packet that breaks a rule, whatever the state of its connection.
type Violation struct {
	Name       string
	Statements string // numbers of the normative statements that it breaks, separated by spaces
	Bytes      []byte
	Reason     packet.Reason
}

// IsConnect reports whether the packet is a CONNECT, which has to come first.
func (v Violation) IsConnect() bool { return packet.Type(v.Bytes[0]>>4) == packet.CONNECT }

// Violations returns bad packets of every kind. They are written out as bytes, because the codec
// cannot produce most of them.
func Violations(v packet.Version) []Violation {
	all := slices.Concat(badHeaders(v), badConnects(v), badPublishes(v), badSubscribes(v))
	if v == packet.V5 {
		all = append(all, badProperties()...)
	}
	return all
}

const (
	malformed = packet.MalformedPacket
	illegal   = packet.ProtocolError

	id1     = "\x00\x01"
	notUTF8 = "\xc3\x28"
)

// builder writes packets of one version.
type builder packet.Version

// pick returns the text for this version.
func (b builder) pick(v311, v5 string) string {
	if packet.Version(b) == packet.V5 {
		return v5
	}
	return v311
}

// none returns an empty list of properties.
func (b builder) none() string { return b.pick("", "\x00") }

func (b builder) connect(flags byte, payload ...string) []byte {
	head := str("MQTT") + string([]byte{byte(b), flags, 0, 0})
	return frame(0x10, head, b.none(), strings.Join(payload, ""))
}

func (b builder) publish(topic string) []byte { return frame(0x30, str(topic), b.none(), "x") }

func (b builder) subscribe(filter string, options byte) []byte {
	return frame(0x82, id1, b.none(), str(filter), string([]byte{options}))
}

func frame(first byte, parts ...string) []byte {
	return append([]byte{first}, sized(parts...)...)
}

// sized joins parts after their length, which is a variable byte integer.
func sized(parts ...string) string {
	body := strings.Join(parts, "")
	return string(binary.AppendUvarint(nil, uint64(len(body)))) + body
}

func str(s string) string { return string(binary.BigEndian.AppendUint16(nil, uint16(len(s)))) + s }

func badHeaders(v packet.Version) []Violation {
	b := builder(v)
	flags := b.pick("MQTT-2.2.2-1 MQTT-2.2.2-2", "MQTT-2.1.3-1")
	general := b.pick("MQTT-4.8.0-1", "MQTT-4.13.1-1 MQTT-4.13.2-1")
	return []Violation{
		{"packet type 0", general, frame(0x00), malformed},
		{"length of five bytes", general, []byte("\x30\x80\x80\x80\x80\x01"), malformed},
		{"flags of PUBACK", flags, frame(0x42, id1), malformed},
		{"flags of PUBREC", flags, frame(0x51, id1), malformed},
		{"flags of PUBREL", "MQTT-3.6.1-1", frame(0x60, id1), malformed},
		{"flags of PUBCOMP", flags, frame(0x72, id1), malformed},
		{"flags of SUBSCRIBE", "MQTT-3.8.1-1", frame(0x80, id1, b.none(), str("a"), "\x00"), malformed},
		{"flags of UNSUBSCRIBE", "MQTT-3.10.1-1", frame(0xA0, id1, b.none(), str("a")), malformed},
		{"flags of PINGREQ", flags, frame(0xC1), malformed},
		{"flags of DISCONNECT", "MQTT-3.14.1-1", frame(0xE1), malformed},
		{"flags of AUTH", b.pick(general, "MQTT-3.15.1-1"), frame(0xF1), malformed},
		{"AUTH cut short", general, frame(0xF0, "\x19"), malformed},
		{"PINGREQ with a body", general, frame(0xC0, "x"), malformed},
		{"DISCONNECT too long", general, frame(0xE0, "\x00\x00x"), malformed},
		{"PUBACK cut short", general, frame(0x40, "\x01"), malformed},
		{"PUBACK too long", general, frame(0x40, id1, "\x00\x00x"), malformed},
		{"CONNACK from a client", general, frame(0x20, "\x00\x00", b.none()), illegal},
		{"SUBACK from a client", general, frame(0x90, id1, b.none(), "\x00"), illegal},
		{"UNSUBACK from a client", general, frame(0xB0, id1, b.pick("", "\x00\x00")), illegal},
		{"PINGRESP from a client", general, frame(0xD0), illegal},
	}
}

func badConnects(v packet.Version) []Violation {
	b := builder(v)
	id := str("violator")
	will := b.none() + str("a") + str("gone")
	const clean, hasWill, hasPassword, hasUser = 0x02, 0x04, 0x40, 0x80
	all := []Violation{
		{"reserved flag", "MQTT-3.1.2-3 MQTT-3.1.4-1", b.connect(clean|1, id), malformed},
		{"will QoS without a will", b.pick("MQTT-3.1.2-13", "MQTT-3.1.2-11"), b.connect(clean|0x08, id), malformed},
		{"will retain without a will", b.pick("MQTT-3.1.2-15", "MQTT-3.1.2-13"), b.connect(clean|0x20, id), malformed},
		{"will QoS 3", b.pick("MQTT-3.1.2-14", "MQTT-3.1.2-12"), b.connect(clean|hasWill|0x18, id, will), malformed},
		{"will flag without a will", "MQTT-3.1.2-9", b.connect(clean|hasWill, id), malformed},
		{"will without its flag", b.pick("MQTT-3.1.2-11", "MQTT-3.1.3-1"), b.connect(clean, id, will), malformed},
		{"user name without its flag", b.pick("MQTT-3.1.2-18", "MQTT-3.1.2-16"), b.connect(clean, id, str("u")), malformed},
		{"user name flag alone", b.pick("MQTT-3.1.2-19", "MQTT-3.1.2-17"), b.connect(clean|hasUser, id), malformed},
		{
			"password without its flag", b.pick("MQTT-3.1.2-20", "MQTT-3.1.2-18"),
			b.connect(clean|hasUser, id, str("u"), str("p")), malformed,
		},
		{
			"password flag alone", b.pick("MQTT-3.1.2-21", "MQTT-3.1.2-19"),
			b.connect(clean|hasUser|hasPassword, id, str("u")), malformed,
		},
		{"no client id", "MQTT-3.1.3-3", b.connect(clean), malformed},
		{"client id not UTF-8", "MQTT-3.1.3-4", b.connect(clean, str(notUTF8)), malformed},
		{
			"will topic not UTF-8", b.pick("MQTT-3.1.3-10", "MQTT-3.1.3-11"),
			b.connect(clean|hasWill, id, b.none(), str(notUTF8), str("gone")), malformed,
		},
		{
			"will topic with a wildcard", b.pick("MQTT-4.7.1-1", "MQTT-4.7.0-1"),
			b.connect(clean|hasWill, id, b.none(), str("a/#"), str("gone")), illegal,
		},
		{"empty will topic", "MQTT-4.7.3-1", b.connect(clean|hasWill, id, b.none(), str(""), str("gone")), illegal},
		{
			"user name not UTF-8", b.pick("MQTT-3.1.3-11", "MQTT-3.1.3-12"),
			b.connect(clean|hasUser, id, str(notUTF8)), malformed,
		},
	}
	if v == packet.V311 {
		lone := b.connect(clean|hasPassword, id, str("p"))
		all = append(all, Violation{"password without a user name", "MQTT-3.1.2-22", lone, malformed})
	}
	return all
}

func badPublishes(v packet.Version) []Violation {
	b := builder(v)
	utf8 := b.pick("MQTT-1.5.3-1", "MQTT-1.5.4-1")
	wildcard := "MQTT-3.3.2-2 " + b.pick("MQTT-4.7.1-1", "MQTT-4.7.0-1")
	return []Violation{
		{"topic not UTF-8", utf8 + " MQTT-3.3.2-1", b.publish(notUTF8), malformed},
		{"topic with a surrogate", utf8, b.publish("\xed\xa0\x80"), malformed},
		{"topic with an overlong slash", utf8, b.publish("a\xc0\xafb"), malformed},
		{"topic with U+0000", b.pick("MQTT-1.5.3-2", "MQTT-1.5.4-2") + " MQTT-4.7.3-2", b.publish("a\x00b"), malformed},
		{"topic with a control character", "unnumbered", b.publish("a\nb"), malformed},
		{"topic with a non-character", "unnumbered", b.publish("a\uffff"), malformed},
		{"topic with +", wildcard, b.publish("a/+"), illegal},
		{"topic with #", wildcard, b.publish("a#"), illegal},
		{"empty topic", "MQTT-4.7.3-1", b.publish(""), illegal},
		{"topic longer than its packet", "MQTT-3.3.2-1", frame(0x30, "\xff\xffa"), malformed},
		{"PUBLISH without a body", "MQTT-3.3.2-1", frame(0x30), malformed},
		{"QoS 3", "MQTT-3.3.1-4", frame(0x36, str("a"), id1, b.none()), malformed},
		{"DUP with QoS 0", "MQTT-3.3.1-2", frame(0x38, str("a"), b.none()), malformed},
		{"PUBLISH with id 0", b.pick("MQTT-2.3.1-1", "MQTT-2.2.1-3"), frame(0x32, str("a"), "\x00\x00", b.none()), illegal},
	}
}

func badSubscribes(v packet.Version) []Violation {
	b := builder(v)
	zeroID := b.pick("MQTT-2.3.1-1", "MQTT-2.2.1-3")
	hash := b.pick("MQTT-4.7.1-2", "MQTT-4.7.1-1")
	plus := b.pick("MQTT-4.7.1-3", "MQTT-4.7.1-2")
	reserved := b.pick("MQTT-3.8.3-4", "MQTT-3.8.3-5")
	all := []Violation{
		{"SUBSCRIBE with id 0", zeroID, frame(0x82, "\x00\x00", b.none(), str("a"), "\x00"), illegal},
		{"SUBSCRIBE without a filter", b.pick("MQTT-3.8.3-3", "MQTT-3.8.3-2"), frame(0x82, id1, b.none()), illegal},
		{"filter without options", b.pick("MQTT-3.8.3-3", "MQTT-3.8.3-2"), frame(0x82, id1, b.none(), str("a")), malformed},
		{"filter not UTF-8", "MQTT-3.8.3-1", b.subscribe(notUTF8, 0), malformed},
		{"filter with U+0000", "MQTT-4.7.3-2", b.subscribe("a\x00", 0), malformed},
		{"empty filter", "MQTT-4.7.3-1", b.subscribe("", 0), illegal},
		{"# inside a filter", hash, b.subscribe("a/#/b", 0), illegal},
		{"# before an empty level", hash, b.subscribe("#/", 0), illegal},
		{"# in a level", hash, b.subscribe("a#", 0), illegal},
		{"+ in a level", plus, b.subscribe("a/+b", 0), illegal},
		{"reserved options", reserved, b.subscribe("a", 0x40), malformed},
		{"UNSUBSCRIBE with id 0", zeroID, frame(0xA2, "\x00\x00", b.none(), str("a")), illegal},
		{"UNSUBSCRIBE without a filter", "MQTT-3.10.3-2", frame(0xA2, id1, b.none()), illegal},
		{"UNSUBSCRIBE not UTF-8", "MQTT-3.10.3-1", frame(0xA2, id1, b.none(), str(notUTF8)), malformed},
	}
	if v == packet.V311 {
		return append(all,
			Violation{"requested QoS 3", reserved, b.subscribe("a", 3), malformed},
			Violation{"option of 5.0", reserved, b.subscribe("a", 4), malformed},
		)
	}
	return append(all,
		Violation{"requested QoS 3", "MQTT-4.13.1-1", b.subscribe("a", 3), illegal},
		Violation{"retain handling 3", "MQTT-4.13.1-1", b.subscribe("a", 0x30), illegal},
		Violation{"shared and No Local", "MQTT-3.8.3-4", b.subscribe("$share/g/a", 4), illegal},
		Violation{"share without a name", "MQTT-4.8.2-1", b.subscribe("$share//a", 0), illegal},
		Violation{"share without a filter", "MQTT-4.8.2-2", b.subscribe("$share/g", 0), illegal},
		Violation{"share with an empty filter", "MQTT-4.8.2-2", b.subscribe("$share/g/", 0), illegal},
		Violation{"share named +", "MQTT-4.8.2-2", b.subscribe("$share/+/a", 0), illegal},
		Violation{"share named g#", "MQTT-4.8.2-2", b.subscribe("$share/g#/a", 0), illegal},
	)
}

// badProperties returns what only 5.0 can get wrong.
func badProperties() []Violation {
	connect := func(properties ...string) []byte {
		return frame(0x10, str("MQTT"), "\x05\x02\x00\x00", sized(properties...), str("violator"))
	}
	publish := func(properties ...string) []byte { return frame(0x30, str("a"), sized(properties...)) }
	subscribe := func(properties ...string) []byte { return frame(0x82, id1, sized(properties...), str("a"), "\x00") }
	const general, expiry = "MQTT-4.13.1-1", "\x11\x00\x00\x00\x01"
	return []Violation{
		{"session expiry twice", general, connect(expiry, expiry), illegal},
		{"Receive Maximum 0", general, connect("\x21\x00\x00"), illegal},
		{"Maximum Packet Size 0", general, connect("\x27\x00\x00\x00\x00"), illegal},
		{"Request Problem Information 2", general, connect("\x17\x02"), illegal},
		{"Request Response Information 2", general, connect("\x19\x02"), illegal},
		{"authentication data alone", general, connect("\x16", str("d")), illegal},
		{"will delay outside the will", general, connect("\x18\x00\x00\x00\x01"), malformed},
		{"padded packet length", "MQTT-1.5.5-1", []byte("\xc0\x80\x00"), malformed},
		{"padded property length", "MQTT-1.5.5-1", frame(0x30, str("a"), "\x80\x00"), malformed},
		{"no property length", "MQTT-2.2.2-1", frame(0x30, str("a")), malformed},
		{"properties longer than their packet", general, frame(0x30, str("a"), "\xff\xff\xff\x7f"), malformed},
		{"property longer than its list", general, frame(0x30, str("a"), "\x02\x02\x00\x00\x00\x01"), malformed},
		{"unknown property", general, publish("\x7f\x00"), malformed},
		{"property of another packet", general, publish(expiry), malformed},
		{"content type twice", general, publish("\x03", str(""), "\x03", str("")), illegal},
		{"payload format 2", general, publish("\x01\x02"), illegal},
		{"topic alias 0", "MQTT-3.3.2-8", publish("\x23\x00\x00"), packet.TopicAliasInvalid},
		{"response topic not UTF-8", "MQTT-3.3.2-13", publish("\x08", str(notUTF8)), malformed},
		{"response topic with a wildcard", "MQTT-3.3.2-14", publish("\x08", str("a/+")), illegal},
		{"content type not UTF-8", "MQTT-3.3.2-19", publish("\x03", str(notUTF8)), malformed},
		{"property name not UTF-8", "MQTT-1.5.7-1", publish("\x26", str(notUTF8), str("v")), malformed},
		{"property value with U+0000", "MQTT-1.5.7-1", publish("\x26", str("n"), str("\x00")), malformed},
		{"subscription id from a client", "MQTT-3.3.4-6", publish("\x0b\x01"), illegal},
		{"subscription id 0", general, subscribe("\x0b\x00"), illegal},
		{"subscription id twice", general, subscribe("\x0b\x01\x0b\x02"), illegal},
		{"reason of PUBACK", "MQTT-3.4.2-1", frame(0x40, id1, "\x92"), illegal},
		{"reason of PUBREC", "MQTT-3.5.2-1", frame(0x50, id1, "\x01"), illegal},
		{"reason of PUBREL", "MQTT-3.6.2-1", frame(0x62, id1, "\x80"), illegal},
		{"reason of PUBCOMP", "MQTT-3.7.2-1", frame(0x70, id1, "\x10"), illegal},
		{"reason of DISCONNECT", "MQTT-3.14.2-1", frame(0xE0, "\x01"), illegal},
		{"reason of AUTH", "MQTT-3.15.2-1", frame(0xF0, "\x80", sized("\x15", str("m"))), illegal},
	}
}
