package mqttstate

import (
	"math"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
)

// Op is a command on its way through the log.
type Op struct {
	Client wire.ClientID // whose session or message it is
	// A node may send an op twice. Publish and Subscribe must not take effect twice, so they are
	// numbered within a stream, from 1 on and without a gap. All other commands have no Stream.
	Stream, ID uint64
	StoreFull  bool   // some copy has no space for more
	Command    []byte // see Command.Encode
}

// Command has exactly one of its pointers.
type Command struct {
	// Epoch is that of the connection that has the session. It is 0 for maintenance, and for the Publish
	// of a client without a stored session.
	Epoch wire.Epoch `cbor:"1,keyasint,omitempty"`

	Open        *Open         `cbor:"2,keyasint,omitempty"`
	Close       *Close        `cbor:"3,keyasint,omitempty"`
	Subscribe   *Subscribe    `cbor:"4,keyasint,omitempty"`
	Unsubscribe *Subscription `cbor:"5,keyasint,omitempty"` // only its name counts
	Publish     *Publish      `cbor:"6,keyasint,omitempty"`
	Ack         *Ack          `cbor:"7,keyasint,omitempty"`
	Release     *uint16       `cbor:"8,keyasint,omitempty"` // the packet id of a PUBREL
	Expire      *Expire       `cbor:"9,keyasint,omitempty"`
	Sweep       *Sweep        `cbor:"10,keyasint,omitempty"`
	Discard     *Discard      `cbor:"11,keyasint,omitempty"`
	HandOver    *HandOver     `cbor:"12,keyasint,omitempty"`

	Purge *Purge `cbor:"20,keyasint,omitempty"`
}

// Encode returns the Command of an Op.
func (c *Command) Encode() []byte { return encode(c) }

// Owner is the run of a node that has a session's connection. The zero value is nobody.
type Owner struct {
	Node        wire.NodeID      `cbor:"1,keyasint,omitempty"`
	Incarnation wire.Incarnation `cbor:"2,keyasint,omitempty"`
}

// Open gives a session to a new connection. The answer has the session's number, or 0 if there is
// nothing to store. Found says that the session was there before.
type Open struct {
	Owner      Owner  `cbor:"1,keyasint"`
	Cluster    uint64 `cbor:"2,keyasint"` // epochs of two clusters cannot be compared
	CleanStart bool   `cbor:"3,keyasint,omitempty"`
	Expiry     uint32 `cbor:"4,keyasint,omitempty"` // seconds after the connection's end, or Never
	QueueBytes int64  `cbor:"5,keyasint,omitempty"`
	Will       *Will  `cbor:"6,keyasint,omitempty"`
	// Grant is that of the login, from raftfsm.PrivateFeatureLevel on.
	Grant mqttmsg.Grant `cbor:"7,keyasint,omitempty"`
}

// Never is the expiry of a session that stays.
const Never = math.MaxUint32

// Will is published when a connection ends without a goodbye.
type Will struct {
	Message []byte `cbor:"1,keyasint"`           // an encoded mqttmsg.Message
	Delay   uint32 `cbor:"2,keyasint,omitempty"` // in seconds
	Expiry  uint32 `cbor:"3,keyasint,omitempty"` // of the message, in seconds from its publication; 0: never
	// Unpaid is set by the MQTT state, if it had no space for the will. See admitWill.
	Unpaid bool `cbor:"4,keyasint,omitempty"`
	// OfMember says that the client has no grant for the topic, from raftfsm.PrivateFeatureLevel on.
	OfMember bool `cbor:"5,keyasint,omitempty"`
}

// Close records that a connection has ended.
type Close struct {
	// Unseen says that the connection's node has died. Nothing is known then but that the will is due.
	Unseen   bool   `cbor:"1,keyasint,omitempty"`
	SendWill bool   `cbor:"2,keyasint,omitempty"`
	Expiry   uint32 `cbor:"3,keyasint,omitempty"`
	Sent     uint64 `cbor:"4,keyasint,omitempty"` // the client may have got the queue up to this place
	Ack      Ack    `cbor:"5,keyasint,omitzero"`
	// Refused says that the client got no CONNACK, so a delayed will of the former connection stands.
	Refused bool `cbor:"6,keyasint,omitempty"`
}

// Subscription is a mqttmsg.Subscription in a row.
type Subscription struct {
	Filter            string `cbor:"1,keyasint"`
	Share             string `cbor:"2,keyasint,omitempty"`
	QoS               uint8  `cbor:"3,keyasint,omitempty"`
	NoLocal           bool   `cbor:"4,keyasint,omitempty"`
	RetainAsPublished bool   `cbor:"5,keyasint,omitempty"`
	ID                uint32 `cbor:"6,keyasint,omitempty"`
}

func (s *Subscription) options() *mqttmsg.Subscription { return (*mqttmsg.Subscription)(s) }

// Subscribe adds or replaces a subscription. The answer Overloaded asks for another attempt.
type Subscribe struct {
	Subscription Subscription `cbor:"1,keyasint"`
	// Retained queues the retained messages that match, except those that would come with QoS 0.
	// Beyond MaxRetainedScan, or in a full store, it queues none, and the answer's At says up to where
	// they are missing.
	Retained bool `cbor:"2,keyasint,omitempty"`
}

// Publish queues a message for the sessions that match, and retains it if it says so. The answer
// has its At. Found says that some session has it.
type Publish struct {
	Message  []byte `cbor:"1,keyasint"`           // an encoded mqttmsg.Message
	PacketID uint16 `cbor:"2,keyasint,omitempty"` // with QoS 2, until its Release
	// Shares have the names of their rows in the routing table. Those in Served get nothing. If there
	// are any in Only, nobody else does.
	Served []string `cbor:"3,keyasint,omitempty"`
	Only   []string `cbor:"4,keyasint,omitempty"`
	// Mixed has up to MaxMixed shares that others can serve if they have no member here. See
	// Answer.Vacant.
	Mixed []string `cbor:"5,keyasint,omitempty"`
	// Pins are kept as long as PacketID, for a repeat to ask.
	Pins []filter.Pin `cbor:"6,keyasint,omitempty"`
	// From is nil for a message that no connection brings, and below raftfsm.SizeFeatureLevel.
	From *Connection `cbor:"7,keyasint,omitempty"`
}

// Ack names places of a queue.
type Ack struct {
	Done     []uint64 `cbor:"1,keyasint,omitempty"` // the client needs them no more
	Received []uint64 `cbor:"2,keyasint,omitempty"` // QoS 2: only the PUBREL may come again
	// Declined are places of shares that the client may not get.
	Declined []Declined `cbor:"3,keyasint,omitempty"`
}

// Declined is a place whose message is for another member of its share.
type Declined struct {
	Place uint64 `cbor:"1,keyasint"`
	Group string `cbor:"2,keyasint,omitempty"` // the message's topic, if that is a group
}

// Expire does what is due for an absent session: its will, its end, and its expired messages.
type Expire struct{}

// Discard ends the sessions of all devices of a user, without their wills.
type Discard struct {
	Exact bool `cbor:"1,keyasint,omitempty"` // only the session of this very client
	// Number narrows Exact to one session, so that a repeat spares the client's next one. Nodes set it from
	// raftfsm.MembershipFeatureLevel on.
	Number uint64 `cbor:"2,keyasint,omitempty"`
}

// HandOver gives connected members of a share a part of what an absent session has for that share.
type HandOver struct {
	Subscription string `cbor:"1,keyasint"` // $share/G/F
}

// Sweep is for maintenance that belong to no session. It also frees a part of the queues of ended ones, and
// writes a part of the broadcasts.
type Sweep struct {
	Sent     []uint64 `cbor:"1,keyasint,omitempty"` // wills that have reached all nodes, by At
	Retained [][]byte `cbor:"2,keyasint,omitempty"` // keys of retained messages that may have expired
	Streams  []uint64 `cbor:"3,keyasint,omitempty"` // that may be idle
}

// Answer says what became of an Op.
//
//	OK          it has taken effect
//	NotOwner    the session belongs to another connection, or is gone, or a fence shuts the connection out
//	Full        there is no space; At is the Limit that was reached
//	Forbidden   the policy refuses a Publish
//	OutOfOrder  an earlier op of the stream is missing, so the stream has ended
//	Unknown     it is a repeat, and may have been refused the first time, or replaced since
type Answer struct {
	Code    wire.Code
	At      uint64
	Found   bool
	Repeat  bool   // the packet id of a Publish was in use
	Dropped bool   // the queue of some session had no space for the message, or the store none for an Open's will
	Vacant  uint64 // has a bit for each share in Publish.Mixed that has no member, the lowest for the first
}

// Scanned returns how many rows a Subscribe has looked at. Its answer has that in place of Vacant.
func (a Answer) Scanned() int { return int(a.Vacant) }

// Limits.
const (
	// MaxCommand leaves space for the longest topic and some properties beside the largest payload
	// that a node may allow.
	MaxCommand = 16<<20 + 512<<10
	// Window is how many places after its first unacknowledged one a session may get.
	Window = 8192
	// MaxSubscriptions is for one session, and MaxShapes for all sessions of a tenant.
	MaxSubscriptions = 100_000
	MaxShapes        = 256
	// MaxRetainedScan is how many retained topics the search for a filter may visit, so that a Subscribe
	// still queues their messages.
	MaxRetainedScan = 100_000
	// MaxMixed is how many bits an answer has space for.
	MaxMixed = 60
	// RowBytes is what a message, a session or a subscription counts beside its content.
	RowBytes = 100
)
