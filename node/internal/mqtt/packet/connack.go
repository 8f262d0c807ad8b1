package packet

// Connack is a CONNACK packet. Its zero value accepts a connection and restricts nothing.
type Connack struct {
	SessionPresent bool
	Reason         Reason // for 3.1.1 the nearest return code is sent

	// Only in 5.0.
	SessionExpiry     Optional[uint32] // seconds; replaces the client's
	ServerKeepAlive   Optional[uint16] // seconds; replaces the client's
	ReceiveMaximum    uint16           // 0 if absent, which stands for 65,535
	MaximumPacketSize uint32           // 0 if absent, which stands for no limit
	TopicAliasMaximum uint16
	MaximumQoS        Optional[byte] // 0 or 1; absent stands for 2
	NoRetain          bool
	NoWildcards       bool
	NoSubscriptionIDs bool
	NoShared          bool
	AssignedClientID  string
	ResponseInfo      string
	ServerReference   string
	AuthMethod        Optional[string]
	AuthData          []byte // nil if absent
	ReasonString      string
	User              []UserProperty
}

// Type implements Packet.
func (*Connack) Type() Type { return CONNACK }

// Append implements Packet.
func (p *Connack) Append(dst []byte, v Version) []byte {
	dst, mark := begin(dst, CONNACK)
	dst = append(dst, bit(p.SessionPresent, 1))
	if v == V5 {
		dst = p.appendProperties(append(dst, byte(p.Reason)))
	} else {
		dst = append(dst, p.Reason.returnCode())
	}
	return finish(dst, mark)
}

func (p *Connack) appendProperties(dst []byte) []byte {
	dst, mark := reserve(dst)
	dst = putUint32(dst, propSessionExpiry, p.SessionExpiry)
	dst = putUint16(dst, propServerKeepAlive, p.ServerKeepAlive)
	dst = putUint16(dst, propReceiveMaximum, present(p.ReceiveMaximum))
	dst = putUint32(dst, propMaximumPacketSize, present(p.MaximumPacketSize))
	dst = putUint16(dst, propTopicAliasMaximum, present(p.TopicAliasMaximum))
	dst = putByte(dst, propMaximumQoS, p.MaximumQoS)
	dst = putBool(dst, propRetainAvailable, !p.NoRetain, true)
	dst = putBool(dst, propWildcards, !p.NoWildcards, true)
	dst = putBool(dst, propSubscriptionIDs, !p.NoSubscriptionIDs, true)
	dst = putBool(dst, propShared, !p.NoShared, true)
	dst = putString(dst, propAssignedClientID, present(p.AssignedClientID))
	dst = putString(dst, propResponseInfo, present(p.ResponseInfo))
	dst = putString(dst, propServerReference, present(p.ServerReference))
	dst = putString(dst, propAuthMethod, p.AuthMethod)
	dst = putBinary(dst, propAuthData, p.AuthData)
	dst = putString(dst, propReasonString, present(p.ReasonString))
	dst = putUser(dst, p.User)
	return finish(dst, mark)
}

func (p *Connack) decode(h Header, body []byte, v Version, from Sender) error {
	d := newDecoder(h, body, v, from)
	flags := d.byte()
	if flags > 1 {
		d.fail(MalformedPacket, "reserved flags are set")
	}
	p.SessionPresent = flags == 1
	if v == V5 {
		p.Reason = d.reason()
	} else {
		p.Reason = readReturnCode(&d)
	}
	if p.SessionPresent && p.Reason != Success {
		d.fail(ProtocolError, "a refusal says that a session is present")
	}
	d.properties(func(id property) bool { return p.readProperty(&d, id) })
	return d.end()
}

func readReturnCode(d *decoder) Reason {
	code := int(d.byte())
	if code >= len(connackReasons) {
		d.fail(ProtocolError, "return code %d is reserved", code)
		return UnspecifiedError
	}
	return connackReasons[code]
}

func (p *Connack) readProperty(d *decoder, id property) bool {
	switch id {
	case propSessionExpiry:
		p.SessionExpiry = Some(d.uint32())
	case propServerKeepAlive:
		p.ServerKeepAlive = Some(d.uint16())
	case propReceiveMaximum:
		p.ReceiveMaximum = nonZero(d, d.uint16(), "Receive Maximum")
	case propMaximumPacketSize:
		p.MaximumPacketSize = nonZero(d, d.uint32(), "Maximum Packet Size")
	case propTopicAliasMaximum:
		p.TopicAliasMaximum = d.uint16()
	case propMaximumQoS:
		p.MaximumQoS = Some(bit(d.bool(), 1))
	case propRetainAvailable:
		p.NoRetain = !d.bool()
	case propWildcards:
		p.NoWildcards = !d.bool()
	case propSubscriptionIDs:
		p.NoSubscriptionIDs = !d.bool()
	case propShared:
		p.NoShared = !d.bool()
	case propAssignedClientID:
		p.AssignedClientID = d.string()
	case propResponseInfo:
		p.ResponseInfo = d.string()
	case propServerReference:
		p.ServerReference = d.string()
	case propAuthMethod:
		p.AuthMethod = Some(d.string())
	case propAuthData:
		p.AuthData = d.binary()
	default:
		return d.diagnostic(id, &p.ReasonString, &p.User)
	}
	return true
}
