package packet

// RetainHandling says when a subscription receives the retained messages.
type RetainHandling byte

// The values of RetainHandling.
const (
	SendRetained      RetainHandling = 0
	SendRetainedIfNew RetainHandling = 1
	SendNoRetained    RetainHandling = 2
)

// Subscription is a topic filter with its options.
type Subscription struct {
	Filter string // may be "$share/NAME/FILTER", in both versions
	QoS    byte

	// Only in 5.0.
	NoLocal           bool
	RetainAsPublished bool
	RetainHandling    RetainHandling
}

// The bits of a subscription's options.
const (
	optionQoS               = 0x03
	optionNoLocal           = 0x04
	optionRetainAsPublished = 0x08
	optionHandlingShift     = 4
	optionReserved          = 0xC0
)

// Subscribe is a SUBSCRIBE packet.
type Subscribe struct {
	PacketID      uint16
	Subscriptions []Subscription

	// Only in 5.0.
	SubscriptionID uint32 // 0 if absent
	User           []UserProperty
}

// Type implements Packet.
func (*Subscribe) Type() Type { return SUBSCRIBE }

// Append implements Packet.
func (p *Subscribe) Append(dst []byte, v Version) []byte {
	dst, mark := begin(dst, SUBSCRIBE)
	dst = appendUint16(dst, p.PacketID)
	if v == V5 {
		var list int
		dst, list = reserve(dst)
		dst = putSubscriptionID(dst, p.SubscriptionID)
		dst = putUser(dst, p.User)
		dst = finish(dst, list)
	}
	for _, s := range p.Subscriptions {
		options := s.QoS
		if v == V5 {
			options |= bit(s.NoLocal, optionNoLocal)
			options |= bit(s.RetainAsPublished, optionRetainAsPublished)
			options |= byte(s.RetainHandling) << optionHandlingShift
		}
		dst = append(appendString(dst, s.Filter), options)
	}
	return finish(dst, mark)
}

func (p *Subscribe) decode(h Header, body []byte, v Version, from Sender) error {
	d := newDecoder(h, body, v, from)
	p.PacketID = d.packetID()
	d.properties(func(id property) bool {
		if id != propSubscriptionID {
			return d.user(id, &p.User)
		}
		p.SubscriptionID = nonZero(&d, d.varint(), "the subscription identifier")
		return true
	})
	if !d.more() {
		d.fail(ProtocolError, "it has no topic filter")
	}
	for d.more() {
		p.Subscriptions = append(p.Subscriptions, readSubscription(&d))
	}
	return d.end()
}

func readSubscription(d *decoder) Subscription {
	filter := d.filter()
	options := d.byte()
	s := Subscription{
		Filter:            filter,
		QoS:               options & optionQoS,
		NoLocal:           options&optionNoLocal != 0,
		RetainAsPublished: options&optionRetainAsPublished != 0,
		RetainHandling:    RetainHandling(options >> optionHandlingShift),
	}
	_, _, shared := SplitShare(filter)
	switch {
	case options&optionReserved != 0, d.v != V5 && options > 2:
		d.fail(MalformedPacket, "the options of %.64q have reserved bits or values", filter)
	case s.QoS == 3:
		d.fail(ProtocolError, "there is no QoS 3")
	case s.RetainHandling > SendNoRetained:
		d.fail(ProtocolError, "there is no retain handling 3")
	case s.NoLocal && shared:
		d.fail(ProtocolError, "a shared subscription cannot be No Local")
	}
	return s
}

// Suback is a SUBACK packet.
type Suback struct {
	PacketID uint16
	Reasons  []Reason // per filter: Reason(granted QoS) or a failure, which is always 0x80 in 3.1.1

	// Only in 5.0.
	ReasonString string
	User         []UserProperty
}

// Type implements Packet.
func (*Suback) Type() Type { return SUBACK }

// Append implements Packet.
func (p *Suback) Append(dst []byte, v Version) []byte {
	dst, mark := begin(dst, SUBACK)
	dst = appendUint16(dst, p.PacketID)
	if v == V5 {
		dst = appendDiagnostics(dst, p.ReasonString, p.User)
	}
	for _, r := range p.Reasons {
		if v != V5 && r.Failed() {
			r = UnspecifiedError
		}
		dst = append(dst, byte(r))
	}
	return finish(dst, mark)
}

func (p *Suback) decode(h Header, body []byte, v Version, from Sender) error {
	d := newDecoder(h, body, v, from)
	p.PacketID = d.packetID()
	d.properties(func(id property) bool { return d.diagnostic(id, &p.ReasonString, &p.User) })
	p.Reasons = readReasons(&d)
	return d.end()
}

func readReasons(d *decoder) []Reason {
	if !d.more() {
		d.fail(ProtocolError, "it has no reason code")
	}
	list := make([]Reason, 0, len(d.rest))
	for d.more() {
		r := d.reason()
		if d.v != V5 && r > UnspecifiedError {
			d.fail(ProtocolError, "return code 0x%02X is reserved", byte(r))
		}
		list = append(list, r)
	}
	return list
}

// Unsubscribe is an UNSUBSCRIBE packet.
type Unsubscribe struct {
	PacketID uint16
	Filters  []string

	// Only in 5.0.
	User []UserProperty
}

// Type implements Packet.
func (*Unsubscribe) Type() Type { return UNSUBSCRIBE }

// Append implements Packet.
func (p *Unsubscribe) Append(dst []byte, v Version) []byte {
	dst, mark := begin(dst, UNSUBSCRIBE)
	dst = appendUint16(dst, p.PacketID)
	if v == V5 {
		dst = appendDiagnostics(dst, "", p.User)
	}
	for _, filter := range p.Filters {
		dst = appendString(dst, filter)
	}
	return finish(dst, mark)
}

func (p *Unsubscribe) decode(h Header, body []byte, v Version, from Sender) error {
	d := newDecoder(h, body, v, from)
	p.PacketID = d.packetID()
	d.properties(func(id property) bool { return d.user(id, &p.User) })
	if !d.more() {
		d.fail(ProtocolError, "it has no topic filter")
	}
	for d.more() {
		p.Filters = append(p.Filters, d.filter())
	}
	return d.end()
}

// Unsuback is an UNSUBACK packet.
type Unsuback struct {
	PacketID uint16

	// Only in 5.0.
	Reasons      []Reason // one per filter
	ReasonString string
	User         []UserProperty
}

// Type implements Packet.
func (*Unsuback) Type() Type { return UNSUBACK }

// Append implements Packet.
func (p *Unsuback) Append(dst []byte, v Version) []byte {
	dst, mark := begin(dst, UNSUBACK)
	dst = appendUint16(dst, p.PacketID)
	if v == V5 {
		dst = appendDiagnostics(dst, p.ReasonString, p.User)
		for _, r := range p.Reasons {
			dst = append(dst, byte(r))
		}
	}
	return finish(dst, mark)
}

func (p *Unsuback) decode(h Header, body []byte, v Version, from Sender) error {
	d := newDecoder(h, body, v, from)
	p.PacketID = d.packetID()
	if v == V5 {
		d.properties(func(id property) bool { return d.diagnostic(id, &p.ReasonString, &p.User) })
		p.Reasons = readReasons(&d)
	}
	return d.end()
}
