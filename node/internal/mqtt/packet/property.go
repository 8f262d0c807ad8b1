package packet

import "encoding/binary"

// property identifies a property of MQTT 5.0.
type property uint32

const (
	propPayloadFormat     property = 0x01
	propMessageExpiry     property = 0x02
	propContentType       property = 0x03
	propResponseTopic     property = 0x08
	propCorrelationData   property = 0x09
	propSubscriptionID    property = 0x0B
	propSessionExpiry     property = 0x11
	propAssignedClientID  property = 0x12
	propServerKeepAlive   property = 0x13
	propAuthMethod        property = 0x15
	propAuthData          property = 0x16
	propRequestProblem    property = 0x17
	propWillDelay         property = 0x18
	propRequestResponse   property = 0x19
	propResponseInfo      property = 0x1A
	propServerReference   property = 0x1C
	propReasonString      property = 0x1F
	propReceiveMaximum    property = 0x21
	propTopicAliasMaximum property = 0x22
	propTopicAlias        property = 0x23
	propMaximumQoS        property = 0x24
	propRetainAvailable   property = 0x25
	propUser              property = 0x26
	propMaximumPacketSize property = 0x27
	propWildcards         property = 0x28
	propSubscriptionIDs   property = 0x29
	propShared            property = 0x2A
)

// UserProperty is a name with a value. Names may repeat, and their order matters.
type UserProperty struct {
	Name, Value string
}

// properties reads a list of properties, if the version has them. It calls read for each, which
// must consume the value, or return false if the packet cannot have that property.
func (d *decoder) properties(read func(property) bool) {
	if d.v != V5 {
		return
	}
	list := d.take(int(d.varint()))
	after := d.rest
	d.rest = list
	d.propertyList(read)
	if d.err == nil {
		d.rest = after
	}
}

// propertyList reads properties up to the end of the bytes.
func (d *decoder) propertyList(read func(property) bool) {
	var seen uint64
	for d.more() {
		id := property(d.varint())
		if !read(id) {
			d.fail(MalformedPacket, "it cannot have property 0x%02X", uint32(id))
		}
		repeatable := id == propUser || id == propSubscriptionID && d.typ == PUBLISH
		if seen&(1<<id) != 0 && !repeatable {
			d.fail(ProtocolError, "property 0x%02X occurs twice", uint32(id))
		}
		seen |= 1 << id
	}
}

// user reads a property if it is a user property.
func (d *decoder) user(id property, list *[]UserProperty) bool {
	if id != propUser {
		return false
	}
	name := d.string()
	*list = append(*list, UserProperty{Name: name, Value: d.string()})
	return true
}

// diagnostic reads a property if it is one of the two that every reply may have.
func (d *decoder) diagnostic(id property, text *string, list *[]UserProperty) bool {
	if id != propReasonString {
		return d.user(id, list)
	}
	*text = d.string()
	return true
}

// The functions below append a property if it is present.

// present returns a property for which the zero value means absent.
func present[T comparable](value T) Optional[T] {
	var zero T
	return Optional[T]{Value: value, Set: value != zero}
}

func putByte(dst []byte, id property, o Optional[byte]) []byte {
	if !o.Set {
		return dst
	}
	return append(dst, byte(id), o.Value)
}

// putBool appends a property unless it has the value that its absence stands for.
func putBool(dst []byte, id property, value, absent bool) []byte {
	if value == absent {
		return dst
	}
	return append(dst, byte(id), bit(value, 1))
}

func putUint16(dst []byte, id property, o Optional[uint16]) []byte {
	if !o.Set {
		return dst
	}
	return appendUint16(append(dst, byte(id)), o.Value)
}

func putUint32(dst []byte, id property, o Optional[uint32]) []byte {
	if !o.Set {
		return dst
	}
	return binary.BigEndian.AppendUint32(append(dst, byte(id)), o.Value)
}

func putString(dst []byte, id property, o Optional[string]) []byte {
	if !o.Set {
		return dst
	}
	return appendString(append(dst, byte(id)), o.Value)
}

func putBinary(dst []byte, id property, value []byte) []byte {
	if value == nil {
		return dst
	}
	return appendBinary(append(dst, byte(id)), value)
}

func putSubscriptionID(dst []byte, id uint32) []byte {
	if id == 0 {
		return dst
	}
	return appendVarint(append(dst, byte(propSubscriptionID)), int(id))
}

func putUser(dst []byte, list []UserProperty) []byte {
	for _, p := range list {
		dst = append(dst, byte(propUser))
		dst = appendString(dst, p.Name)
		dst = appendString(dst, p.Value)
	}
	return dst
}

// appendDiagnostics appends a whole list of properties that has only these two kinds.
func appendDiagnostics(dst []byte, text string, list []UserProperty) []byte {
	dst, mark := reserve(dst)
	dst = putString(dst, propReasonString, present(text))
	dst = putUser(dst, list)
	return finish(dst, mark)
}
