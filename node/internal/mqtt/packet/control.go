package packet

// Pingreq is a PINGREQ packet.
type Pingreq struct{}

// Type implements Packet.
func (*Pingreq) Type() Type { return PINGREQ }

// Append implements Packet.
func (*Pingreq) Append(dst []byte, _ Version) []byte { return finish(begin(dst, PINGREQ)) }

func (*Pingreq) decode(h Header, body []byte, v Version, from Sender) error {
	d := newDecoder(h, body, v, from)
	return d.end()
}

// Pingresp is a PINGRESP packet.
type Pingresp struct{}

// Type implements Packet.
func (*Pingresp) Type() Type { return PINGRESP }

// Append implements Packet.
func (*Pingresp) Append(dst []byte, _ Version) []byte { return finish(begin(dst, PINGRESP)) }

func (*Pingresp) decode(h Header, body []byte, v Version, from Sender) error {
	d := newDecoder(h, body, v, from)
	return d.end()
}

// Disconnect is a DISCONNECT packet. In 3.1.1 only a client may send it.
type Disconnect struct {
	// Only in 5.0.
	Reason          Reason
	SessionExpiry   Optional[uint32] // seconds; only from a client
	ServerReference string
	ReasonString    string
	User            []UserProperty
}

// Type implements Packet.
func (*Disconnect) Type() Type { return DISCONNECT }

// Append implements Packet.
func (p *Disconnect) Append(dst []byte, v Version) []byte {
	dst, mark := begin(dst, DISCONNECT)
	if v != V5 {
		return finish(dst, mark)
	}
	// The standard allows shorter forms, but some clients take them for reason 0.
	dst, list := reserve(append(dst, byte(p.Reason)))
	dst = putUint32(dst, propSessionExpiry, p.SessionExpiry)
	dst = putString(dst, propServerReference, present(p.ServerReference))
	dst = putString(dst, propReasonString, present(p.ReasonString))
	dst = putUser(dst, p.User)
	dst = finish(dst, list)
	return finish(dst, mark)
}

func (p *Disconnect) decode(h Header, body []byte, v Version, from Sender) error {
	d := newDecoder(h, body, v, from)
	if v == V5 && d.more() {
		p.Reason = d.reason()
	}
	if d.more() {
		d.properties(func(id property) bool { return p.readProperty(&d, id) })
	}
	if p.SessionExpiry.Set && from == FromServer {
		d.fail(ProtocolError, "only a client sends a session expiry")
	}
	return d.end()
}

func (p *Disconnect) readProperty(d *decoder, id property) bool {
	switch id {
	case propSessionExpiry:
		p.SessionExpiry = Some(d.uint32())
	case propServerReference:
		p.ServerReference = d.string()
	default:
		return d.diagnostic(id, &p.ReasonString, &p.User)
	}
	return true
}

// Auth is an AUTH packet, which only 5.0 has.
type Auth struct {
	Reason       Reason
	AuthMethod   Optional[string] // absent only in the short form, which means success
	AuthData     []byte           // nil if absent
	ReasonString string
	User         []UserProperty
}

// Type implements Packet.
func (*Auth) Type() Type { return AUTH }

// Append implements Packet.
func (p *Auth) Append(dst []byte, _ Version) []byte {
	dst, mark := begin(dst, AUTH)
	if p.Reason == Success && !p.AuthMethod.Set {
		return finish(dst, mark)
	}
	dst, list := reserve(append(dst, byte(p.Reason)))
	dst = putString(dst, propAuthMethod, p.AuthMethod)
	dst = putBinary(dst, propAuthData, p.AuthData)
	dst = putString(dst, propReasonString, present(p.ReasonString))
	dst = putUser(dst, p.User)
	dst = finish(dst, list)
	return finish(dst, mark)
}

func (p *Auth) decode(h Header, body []byte, v Version, from Sender) error {
	d := newDecoder(h, body, v, from)
	if v != V5 {
		d.fail(MalformedPacket, "this packet type is reserved in MQTT 3.1.1")
	}
	if !d.more() {
		return d.end()
	}
	p.Reason = d.reason()
	d.properties(func(id property) bool { return p.readProperty(&d, id) })
	if !p.AuthMethod.Set {
		d.fail(ProtocolError, "it has no authentication method")
	}
	return d.end()
}

func (p *Auth) readProperty(d *decoder, id property) bool {
	switch id {
	case propAuthMethod:
		p.AuthMethod = Some(d.string())
	case propAuthData:
		p.AuthData = d.binary()
	default:
		return d.diagnostic(id, &p.ReasonString, &p.User)
	}
	return true
}
