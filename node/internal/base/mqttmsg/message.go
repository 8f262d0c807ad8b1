// Package mqttmsg has the application message of MQTT as it travels between nodes and lies in the
// store, and the subscription that receives it. It knows no packets and no cluster.
package mqttmsg

import (
	"encoding/binary"
	"errors"
	"strings"
	"time"
)

// DirectPrefix begins the topics that stand for the messages to a client or user.
const DirectPrefix = "$u/"

// PresencePrefix begins the topics that tell whether a client or user is online.
const PresencePrefix = "$presence/"

// IsOfNode reports whether the node makes the messages of a topic.
func IsOfNode(topic string) bool {
	return strings.HasPrefix(topic, "$SYS/") || strings.HasPrefix(topic, DirectPrefix) || strings.HasPrefix(topic, PresencePrefix)
}

// Message is one published message. It never changes once it is handed on, so all subscribers of a
// node share one. The tenant travels beside it.
type Message struct {
	Topic  string
	From   string // client id of the publisher
	QoS    uint8
	Retain bool

	// Restricted marks a message from a client with a token, or from outside MQTT. It may belong to a room, so a
	// device needs a grant to get it. It is set only while groups are private by default.
	Restricted bool

	// Uninvited is store.Op.Uninvited for a direct message from a session's queue. It is not encoded.
	Uninvited bool

	// Safe is set if Topic and Properties are known to be fit for any client. It is not encoded.
	Safe bool

	// Expires is when the message expires, in milliseconds since 1970. 0: never.
	Expires int64

	// At is the message's position in the store, if the store has matched it against the persistent
	// sessions. 0: the message is live only.
	At uint64

	// Properties are the MQTT 5 properties that reach subscribers unchanged, encoded as in a packet
	// but without their total length: payload format, content type, response topic, correlation data
	// and user properties.
	Properties []byte

	Payload []byte

	// Sender and Counter are the id of a message from outside MQTT, by which an answer names it. They
	// are not encoded.
	Sender, Counter uint64

	// Seq is the number of a message in its conversation, by which a recall names it. It is not encoded.
	Seq uint64
}

// Again is set in the Counter of a retained message that the store publishes a second time.
const Again = 1 << 63

// IsAgain reports whether a publish with these props and this counter has Again. It is for MQTT clients only,
// because nothing would recognise the repeat for the others.
func IsAgain(props []byte, counter uint64) bool { return len(props) > 0 && counter&Again != 0 }

// MayBeOfRoom reports whether the message is Restricted, or stored in a conversation.
func (m *Message) MayBeOfRoom() bool { return m.Restricted || m.Seq != 0 }

// Grant says which messages of a group without a setting a client gets although its user is no member.
type Grant uint8

// The MQTT state stores these numbers.
const (
	GrantAll       Grant = 0 // all that its subscriptions match
	GrantOfDevices Grant = 1 // none that may be of a room
	GrantNone      Grant = 2
)

// Covers reports whether the grant is enough for a message.
func (g Grant) Covers(m *Message) bool {
	return g == GrantAll || g == GrantOfDevices && !m.MayBeOfRoom()
}

// Expired reports whether the message may no longer be delivered.
func (m *Message) Expired(now time.Time) bool { return m.Expires != 0 && now.UnixMilli() >= m.Expires }

// Bits of the first byte of an encoded message. The other bits are zero, and left for later formats.
const (
	qosBits       = 0b011
	retainBit     = 0b100
	restrictedBit = 0b1000
	devicesBit    = 0b10000 // only in the props of a live publish, see ConfineToDevices
)

// ConfineToDevices marks the encoded props of a live publish whose topic may be a room, so that only devices get it.
// A Message has no field for the mark, so it reaches no disk.
func ConfineToDevices(props []byte) { props[0] |= devicesBit }

// IsForDevices reports whether props have that mark.
func IsForDevices(props []byte) bool { return len(props) > 0 && props[0]&devicesBit != 0 }

// headerSize bounds the bytes of an encoded message that are no text and no payload.
const headerSize = 1 + 5*binary.MaxVarintLen64

// Size is an upper bound for the bytes that Append appends.
func (m *Message) Size() int {
	return headerSize + len(m.Topic) + len(m.From) + len(m.Properties) + len(m.Payload)
}

// Append encodes m after dst: a byte with QoS and the two flags, Expires and At as uvarints, Topic,
// From and Properties each after its length, and the payload. Disks hold this format.
func (m *Message) Append(dst []byte) []byte {
	flags := m.QoS
	if m.Retain {
		flags |= retainBit
	}
	if m.Restricted {
		flags |= restrictedBit
	}
	dst = append(dst, flags)
	dst = binary.AppendUvarint(dst, uint64(m.Expires))
	dst = binary.AppendUvarint(dst, m.At)
	dst = appendSized(dst, m.Topic)
	dst = appendSized(dst, m.From)
	dst = appendSized(dst, m.Properties)
	return append(dst, m.Payload...)
}

func appendSized[T string | []byte](dst []byte, field T) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(field)))
	return append(dst, field...)
}

// ErrMalformed is the error of Decode.
var ErrMalformed = errors.New("malformed MQTT message")

// Decode reads the result of Append. Properties and Payload share memory with b.
func Decode(b []byte) (*Message, error) {
	if len(b) == 0 || b[0]&^(qosBits|retainBit|restrictedBit|devicesBit) != 0 || b[0]&qosBits > 2 {
		return nil, ErrMalformed
	}
	m := &Message{QoS: b[0] & qosBits, Retain: b[0]&retainBit != 0, Restricted: b[0]&restrictedBit != 0}
	d := decoder{rest: b[1:]}
	m.Expires = int64(d.number())
	m.At = d.number()
	m.Topic = string(d.sized())
	m.From = string(d.sized())
	m.Properties = d.sized()
	if d.failed {
		return nil, ErrMalformed
	}
	if len(d.rest) > 0 {
		m.Payload = d.rest
	}
	return m, nil
}

// decoder reads fields, and remembers whether one was cut short.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) number() uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 {
		d.failed = true
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

func (d *decoder) sized() []byte {
	n := d.number()
	if n > uint64(len(d.rest)) {
		d.failed = true
		return nil
	}
	if n == 0 {
		return nil
	}
	field := d.rest[:n:n]
	d.rest = d.rest[n:]
	return field
}
