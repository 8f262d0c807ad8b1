package mqttstate

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"imroute/mesh/wire"
)

// Rows reads what a store keeps for the MQTT state. Each call may cost a round trip, so it takes many
// keys. The caller owns the results.
type Rows interface {
	// Get returns a value for each key, or nil.
	Get(keys [][]byte) ([][]byte, error)
	// Scan returns the rows of each range, in the order of their keys.
	Scan(ranges []Range) ([][]Row, error)
	// Kept returns a message of a conversation for each position, or nil if it was recalled or deleted.
	Kept(at []uint64) ([]*Kept, error)
	// Unread returns the positions of the latest direct messages to a user that follow a position, and
	// that the user has not read. The latest comes first. It looks at MaxUnreadConversations at most.
	Unread(tenant, user string, after uint64, limit int) ([]uint64, error)
	// Members reports for each membership whether the back end has made the user a persistent member of the group.
	Members(memberships []Membership) ([]bool, error)
}

// Row is a key with its value. In Effects, a nil value deletes the row.
type Row struct{ Key, Value []byte }

// Range has the first Limit rows from one key up to, but without, another.
type Range struct {
	From, To []byte
	Limit    int
}

// Kept is a message that was stored in a conversation.
type Kept struct {
	At           uint64
	Tenant, From string
	To           string // a user or a group
	ToGroup      bool
	Sender, ID   uint64
	Seq          uint64
	Time         int64  // when it was stored, in milliseconds since 1970; 0: unknown
	Props        []byte // an encoded mqttmsg.Message without sender and payload; nil: QoS 1, no properties
	Payload      []byte
	Open         bool // a streamed message that has not ended
	End          bool // the end of one, with its whole text
	Uninvited    bool // see mqttmsg.Message
}

// The rows. Numbers have eight bytes and are big-endian. Values are CBOR, except for messages.
//
//	a                         → totals
//	b stream                  → stream
//	c session                 → endedQueue
//	d at                      → Outgoing
//	e session                 → record
//	e session 'f' hash        → subscription
//	e session 'g'             → formerWill
//	e session 'i' packet id   → the At of a QoS 2 message that the client has not released
//	e session 'p' packet id   → pinned, if that message has pins
//	e session 'w'             → Will
//	f at                      → fence
//	g number                  → broadcast
//	m at                      → message.Message
//	n at                      → references to that message; no row: one
//	q session last            → a chunk of the queue: the entries up to the place last
//	r tenant 0 topic          → retained
//	u tenant 0 user           → the At of the last direct message that a session of the user was given
//
// A change of a row, or of what a command does, needs a new format of package store.
const (
	rowTotals   = 'a'
	rowStream   = 'b'
	rowEnded    = 'c'
	rowOutgoing = 'd'
	rowSession  = 'e'
	rowFence    = 'f'

	rowBroadcast = 'g'

	firstUnloaded = 'm' // Load reads all kinds before this one

	rowMessage    = 'm'
	rowReferences = 'n'
	rowChunk      = 'q'
	rowRetained   = 'r'
	rowGiven      = 'u'

	partSubscription = 'f'
	partFormer       = 'g'
	partInbound      = 'i'
	partPins         = 'p'
	partWill         = 'w'
)

// numberedKey is the length of a kind with one number.
const numberedKey = 1 + 8

func key(kind byte, numbers ...uint64) []byte {
	k := append(make([]byte, 0, 1+8*len(numbers)), kind)
	for _, n := range numbers {
		k = binary.BigEndian.AppendUint64(k, n)
	}
	return k
}

// numberIn returns the first number of a key.
func numberIn(k []byte) uint64 { return binary.BigEndian.Uint64(k[1:]) }

// successor returns the lowest key after k.
func successor(k []byte) []byte { return append(k[:len(k):len(k)], 0) }

// digest stands for a text that may be too long for a key.
func digest(text string) []byte {
	sum := sha256.Sum256([]byte(text))
	return sum[:16]
}

func scan(rows Rows, r Range) ([]Row, error) {
	found, err := rows.Scan([]Range{r})
	if err != nil {
		return nil, err
	}
	return found[0], nil
}

func encode(v any) []byte {
	b, err := wire.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("mqttstate: CBOR cannot represent a %T: %v", v, err))
	}
	return b
}

func decode(b []byte, v any) error {
	if err := wire.UnmarshalLong(b, v); err != nil {
		return fmt.Errorf("%w: %v", ErrDamaged, err)
	}
	return nil
}
