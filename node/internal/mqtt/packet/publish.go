package packet

// Properties are the properties of an application message, which a server forwards to subscribers.
type Properties struct {
	PayloadFormat   Optional[byte]   // 1 if the payload is UTF-8; the payload is not checked
	MessageExpiry   Optional[uint32] // seconds
	ContentType     Optional[string]
	ResponseTopic   string
	CorrelationData []byte // nil if absent
	User            []UserProperty
}

// Append appends the properties as a PUBLISH has them, but without their length. It appends
// nothing if none is set. ParseProperties reverses it.
func (p *Properties) Append(dst []byte) []byte {
	dst = putByte(dst, propPayloadFormat, p.PayloadFormat)
	dst = putUint32(dst, propMessageExpiry, p.MessageExpiry)
	dst = putString(dst, propContentType, p.ContentType)
	dst = putString(dst, propResponseTopic, present(p.ResponseTopic))
	dst = putBinary(dst, propCorrelationData, p.CorrelationData)
	return putUser(dst, p.User)
}

// Forwarded returns the encoded properties that reach subscribers unchanged, which are all but the
// expiry. It returns nil if there are none.
func (p *Properties) Forwarded() []byte {
	unchanged := *p
	unchanged.MessageExpiry = Optional[uint32]{}
	return unchanged.Append(nil)
}

// ParseProperties decodes what Properties.Append wrote. CorrelationData points into b.
func ParseProperties(b []byte) (Properties, error) {
	var p Properties
	d := decoder{rest: b, typ: PUBLISH, v: V5}
	d.propertyList(func(id property) bool { return p.read(&d, id) })
	return p, d.end()
}

func (p *Properties) read(d *decoder, id property) bool {
	switch id {
	case propPayloadFormat:
		p.PayloadFormat = Some(bit(d.bool(), 1))
	case propMessageExpiry:
		p.MessageExpiry = Some(d.uint32())
	case propContentType:
		p.ContentType = Some(d.string())
	case propResponseTopic:
		p.ResponseTopic = d.topic()
	case propCorrelationData:
		p.CorrelationData = d.binary()
	default:
		return d.user(id, &p.User)
	}
	return true
}

// Publish is a PUBLISH packet.
type Publish struct {
	Topic    string // empty only with a TopicAlias
	Payload  []byte
	QoS      byte
	Retain   bool
	Dup      bool
	PacketID uint16 // only with QoS 1 and 2

	// Only in 5.0.
	Properties      Properties
	TopicAlias      uint16   // 0 if absent
	SubscriptionIDs []uint32 // only from a server

	// Forwarded is a result of Properties.Forwarded, which is sent as it is, before Properties. The
	// two may have only user properties in common. Decoding leaves it nil.
	Forwarded []byte
}

// The flags of a PUBLISH.
const (
	publishRetain   = 0x01
	publishQoSShift = 1
	publishDup      = 0x08
)

// Type implements Packet.
func (*Publish) Type() Type { return PUBLISH }

// Append implements Packet.
func (p *Publish) Append(dst []byte, v Version) []byte {
	return append(p.AppendHead(dst, v), p.Payload...)
}

// AppendHead appends everything that comes before the payload.
func (p *Publish) AppendHead(dst []byte, v Version) []byte {
	flags := bit(p.Dup, publishDup) | p.QoS<<publishQoSShift | bit(p.Retain, publishRetain)
	dst, mark := reserve(append(dst, byte(PUBLISH)<<4|flags))
	dst = appendString(dst, p.Topic)
	if p.QoS > 0 {
		dst = appendUint16(dst, p.PacketID)
	}
	if v == V5 {
		dst = p.appendProperties(dst)
	}
	return setLength(dst, mark, len(dst)-mark-1+len(p.Payload))
}

func (p *Publish) appendProperties(dst []byte) []byte {
	dst, mark := reserve(dst)
	dst = append(dst, p.Forwarded...)
	dst = p.Properties.Append(dst)
	dst = putUint16(dst, propTopicAlias, present(p.TopicAlias))
	for _, id := range p.SubscriptionIDs {
		dst = putSubscriptionID(dst, id)
	}
	return finish(dst, mark)
}

// Size returns the number of bytes that Append appends.
func (p *Publish) Size(v Version) int {
	var head [256]byte
	return len(p.AppendHead(head[:0], v)) + len(p.Payload)
}

// DecodePublish is Decode for a PUBLISH, into a packet that the caller can reuse. It overwrites
// every field. It allocates nothing for a packet without properties whose topic equals p.Topic.
func DecodePublish(p *Publish, h Header, body []byte, v Version, from Sender) error {
	return p.decode(h, body, v, from)
}

func (p *Publish) decode(h Header, body []byte, v Version, from Sender) error {
	d := newDecoder(h, body, v, from)
	*p = Publish{
		Topic:  p.Topic,
		QoS:    h.Flags >> publishQoSShift & 3,
		Retain: h.Flags&publishRetain != 0,
		Dup:    h.Flags&publishDup != 0,
	}
	if p.QoS == 3 {
		d.fail(MalformedPacket, "there is no QoS 3")
	}
	if p.QoS == 0 && p.Dup {
		d.fail(MalformedPacket, "DUP is set with QoS 0")
	}
	if topic := d.binary(); string(topic) != p.Topic {
		p.Topic = string(topic)
	}
	if p.QoS > 0 {
		p.PacketID = d.packetID()
	}
	d.properties(func(id property) bool { return p.readProperty(&d, id, from) })
	if p.Topic != "" || p.TopicAlias == 0 {
		d.check(CheckTopic(p.Topic))
	}
	p.Payload = d.take(len(d.rest))
	return d.end()
}

func (p *Publish) readProperty(d *decoder, id property, from Sender) bool {
	switch id {
	case propTopicAlias:
		p.TopicAlias = d.uint16()
		if p.TopicAlias == 0 {
			d.fail(TopicAliasInvalid, "the topic alias is 0")
		}
	case propSubscriptionID:
		if from == FromClient {
			d.fail(ProtocolError, "only a server sends subscription identifiers")
		}
		p.SubscriptionIDs = append(p.SubscriptionIDs, nonZero(d, d.varint(), "a subscription identifier"))
	default:
		return p.Properties.read(d, id)
	}
	return true
}

// Ack is a PUBACK, PUBREC, PUBREL or PUBCOMP packet.
type Ack struct {
	Kind     Type
	PacketID uint16

	// Only in 5.0.
	Reason       Reason
	ReasonString string
	User         []UserProperty
}

// Type implements Packet.
func (p *Ack) Type() Type { return p.Kind }

// Append implements Packet.
func (p *Ack) Append(dst []byte, v Version) []byte {
	dst, mark := begin(dst, p.Kind)
	dst = appendUint16(dst, p.PacketID)
	hasProperties := p.ReasonString != "" || len(p.User) > 0
	if v == V5 && (p.Reason != Success || hasProperties) {
		dst = append(dst, byte(p.Reason))
	}
	if v == V5 && hasProperties {
		dst = appendDiagnostics(dst, p.ReasonString, p.User)
	}
	return finish(dst, mark)
}

// DecodeAck is Decode for the four types of Ack, into a packet that the caller can reuse.
func DecodeAck(p *Ack, h Header, body []byte, v Version, from Sender) error {
	return p.decode(h, body, v, from)
}

func (p *Ack) decode(h Header, body []byte, v Version, from Sender) error {
	d := newDecoder(h, body, v, from)
	*p = Ack{Kind: h.Type, PacketID: d.packetID()}
	if v == V5 && d.more() {
		p.Reason = d.reason()
	}
	if d.more() {
		d.properties(func(id property) bool { return d.diagnostic(id, &p.ReasonString, &p.User) })
	}
	return d.end()
}
