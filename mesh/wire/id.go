package wire

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Largest length of a client id and of a tenant, in bytes.
const (
	MaxClientID = 255
	MaxTenant   = 64
)

// NodeID is the permanent name of a node. It is random, made at the first start and kept in the
// data folder. Its text form, sixteen hex digits, is also the Raft server id. Zero means none.
type NodeID uint64

func (n NodeID) String() string { return fmt.Sprintf("%016x", uint64(n)) }

// MarshalText makes NodeID hex in JSON.
func (n NodeID) MarshalText() ([]byte, error) { return []byte(n.String()), nil }

// UnmarshalText reads the result of MarshalText.
func (n *NodeID) UnmarshalText(b []byte) (err error) {
	*n, err = ParseNodeID(string(b))
	return err
}

// ParseNodeID reads sixteen hex digits.
func ParseNodeID(s string) (NodeID, error) {
	v, err := strconv.ParseUint(s, 16, 64)
	if err != nil || len(s) != 16 || v == 0 {
		return 0, fmt.Errorf("node id %q: want sixteen hex digits", s)
	}
	return NodeID(v), nil
}

// Incarnation is the number that Raft gives a node at each start. Zero means none.
type Incarnation uint64

// Boot counts the starts of one data folder.
type Boot uint64

// Epoch is the fencing token of a registration. Each registration gets a higher one. Zero means
// none.
type Epoch uint64

// EpochCounterBits is the width of the counter, the lower part of an Epoch.
const EpochCounterBits = 48

// MakeEpoch joins a generation and a counter.
func MakeEpoch(generation uint16, counter uint64) Epoch {
	return Epoch(uint64(generation)<<EpochCounterBits | counter&(1<<EpochCounterBits-1))
}

// Generation rises when a cluster is recovered after the loss of a majority.
func (e Epoch) Generation() uint16 { return uint16(e >> EpochCounterBits) }

// Counter rises with each registration.
func (e Epoch) Counter() uint64 { return uint64(e) & (1<<EpochCounterBits - 1) }

// SessionID names a login: the random instance of the client's program, and the number of the
// attempt.
type SessionID struct {
	Instance uint64 `cbor:"1,keyasint" json:"instance,string"`
	Attempt  uint64 `cbor:"2,keyasint" json:"attempt,string"`
}

func (s SessionID) String() string { return fmt.Sprintf("%016x.%d", s.Instance, s.Attempt) }

// MessageID names a message: the sender's instance, and a counter that rises with each message.
type MessageID struct {
	Instance uint64 `cbor:"1,keyasint" json:"instance,string"`
	Counter  uint64 `cbor:"2,keyasint" json:"counter,string"`
}

func (m MessageID) String() string { return fmt.Sprintf("%016x.%d", m.Instance, m.Counter) }

// ParseMessageID reads the result of MessageID.String.
func ParseMessageID(s string) (MessageID, error) {
	a, b, ok := strings.Cut(s, ".")
	i, err1 := strconv.ParseUint(a, 16, 64)
	c, err2 := strconv.ParseUint(b, 10, 64)
	if !ok || len(a) != 16 || err1 != nil || err2 != nil {
		return MessageID{}, fmt.Errorf("message id %q: want sixteen hex digits, a dot and a number", s)
	}
	return MessageID{i, c}, nil
}

// Sender returns the instance that recipients see in a client's messages. It depends on the
// client's id, so no client can use the message ids of another one. It does not reveal the instance
// of the login.
func Sender(c ClientID, instance uint64) uint64 {
	b := make([]byte, 0, 8+MaxTenant+1+MaxClientID)
	b = binary.BigEndian.AppendUint64(b, instance)
	b = append(append(append(b, c.Tenant...), 0xff), c.ID...)
	sum := sha256.Sum256(b)
	return max(binary.BigEndian.Uint64(sum[:]), 1) // zero means none
}

// ClientID is a client's name within its tenant. An optional single "/" separates user and device.
type ClientID struct {
	Tenant string `cbor:"1,keyasint,omitempty" json:"tenant,omitempty"`
	ID     string `cbor:"2,keyasint" json:"client"`
}

// String names the client for people. A user with a colon gets one in front, and so cannot pass for
// a client of another tenant.
func (c ClientID) String() string {
	if c.Tenant == "" && !strings.Contains(c.User(), ":") {
		return c.ID
	}
	return c.Tenant + ":" + c.ID
}

// User is the part of the id before "/", or the whole id.
func (c ClientID) User() string {
	user, _, _ := strings.Cut(c.ID, "/")
	return user
}

// Hash is the same for all devices of a user, on every node and in every version. Anyone can choose
// ids whose hashes agree. So it only spreads work over a few equal places.
func (c ClientID) Hash() uint64 { return HashKey(0).text(c.Tenant, c.User()) }

// HashID is like Hash, but of the whole id.
func (c ClientID) HashID() uint64 { return HashKey(0).ID(c) }

// HashKey is the secret of hashes that a client cannot predict. Structures that slow down when
// many hashes agree need one.
type HashKey uint64

// ID returns the hash of a whole id.
func (k HashKey) ID(c ClientID) uint64 { return k.text(c.Tenant, c.ID) }

// Client returns the hash of the user, which all its devices share, and that of the whole id.
func (k HashKey) Client(c ClientID) (user, id uint64) {
	u := c.User()
	user = k.text(c.Tenant, u)
	if len(u) == len(c.ID) {
		return user, user
	}
	return user, k.ID(c)
}

// Topic returns the hash of a topic.
func (k HashKey) Topic(t Topic) uint64 {
	h := k.start(uint64(t.Kind))
	h.text(t.Tenant)
	h.text(t.Name)
	return h.sum
}

func (k HashKey) text(tenant, s string) uint64 {
	h := k.start(0)
	if tenant != "" {
		h.text(tenant)
	}
	h.text(s)
	return h.sum
}

// Odd numbers with about as many ones as zeros.
const (
	hashSeed = 0x9e3779b97f4a7c15
	hashA    = 0xd6e8feb86659fd93
	hashB    = 0xa0761d6478bd642f
)

// hasher multiplies by numbers that depend on the key. With known factors, one could find texts
// whose hashes agree under most keys.
type hasher struct{ sum, a, b uint64 }

func (k HashKey) start(x uint64) hasher {
	secret := fold(uint64(k), hashSeed) << 1 // even, so that the factors stay odd
	return hasher{hashSeed ^ uint64(k) ^ x, hashA ^ secret, hashB ^ secret}
}

// text handles eight bytes at a time, because it runs several times for each message. It includes
// the length, so ("a", "bc") and ("ab", "c") have different hashes.
func (h *hasher) text(s string) {
	x := fold(h.sum^uint64(len(s)), h.b)
	for ; len(s) >= 8; s = s[8:] {
		x = fold(x^(uint64(s[0])|uint64(s[1])<<8|uint64(s[2])<<16|uint64(s[3])<<24|
			uint64(s[4])<<32|uint64(s[5])<<40|uint64(s[6])<<48|uint64(s[7])<<56), h.a)
	}
	var rest uint64
	for i := range len(s) {
		rest |= uint64(s[i]) << (8 * i)
	}
	h.sum = fold(x^rest^hashSeed, h.b)
}

// fold multiplies to 128 bits and combines the halves. Every bit of h affects every bit of the
// result.
func fold(h, k uint64) uint64 {
	hi, lo := bits.Mul64(h, k)
	return hi ^ lo
}

// plain holds the bytes that need no further check in an id.
var plain = func() (t [256]bool) {
	for c := 0x20; c < 0x7f; c++ {
		t[c] = c != '*' && c != '/'
	}
	return t
}()

func isPlain(s string) bool {
	for i := range len(s) {
		if !plain[s[i]] {
			return false
		}
	}
	return true
}

// Validate checks tenant and id. The error tells what is allowed.
func (c ClientID) Validate() error {
	if c.Tenant == "" && c.ID != "" && len(c.ID) <= MaxClientID && isPlain(c.ID) {
		return nil // the usual case, checked for each message
	}
	if err := validTenant(c.Tenant); err != nil {
		return err
	}
	if err := validName(c.ID, "client id"); err != nil {
		return err
	}
	if user, device, ok := strings.Cut(c.ID, "/"); ok && (user == "" || device == "" || strings.Contains(device, "/")) {
		return fmt.Errorf("client id %q: want USER or USER/DEVICE", c.ID)
	}
	return nil
}

func validTenant(tenant string) error {
	if len(tenant) > MaxTenant {
		return fmt.Errorf("tenant is %d bytes long: at most %d", len(tenant), MaxTenant)
	}
	if strings.ContainsAny(tenant, ":/") {
		return errors.New("tenant: must not contain ':' or '/'")
	}
	return validText(tenant, "tenant")
}

func validName(name, what string) error {
	if name == "" {
		return fmt.Errorf("%s is empty: want 1 to %d bytes of UTF-8", what, MaxClientID)
	}
	if len(name) > MaxClientID {
		return fmt.Errorf("%s is %d bytes long: at most %d", what, len(name), MaxClientID)
	}
	return validText(name, what)
}

func validText(s, what string) error {
	ascii := true
	for i := range len(s) {
		switch c := s[i]; {
		case c >= utf8.RuneSelf:
			ascii = false
		case c < 0x20 || c == 0x7f:
			return fmt.Errorf("%s: control characters are not allowed", what)
		case c == '*':
			return fmt.Errorf("%s: '*' is not allowed, because patterns use it", what)
		}
	}
	if ascii {
		return nil
	}
	if !utf8.ValidString(s) {
		return fmt.Errorf("%s: not valid UTF-8", what)
	}
	if strings.IndexFunc(s, unicode.IsControl) >= 0 {
		return fmt.Errorf("%s: control characters are not allowed", what)
	}
	return nil
}

// NewID returns a random number other than zero, for example for an instance or a node.
func NewID() uint64 {
	for {
		var b [8]byte
		_, _ = rand.Read(b[:]) // crypto/rand never returns an error
		if v := binary.BigEndian.Uint64(b[:]); v != 0 {
			return v
		}
	}
}

// Addrs holds the addresses at which others reach a node.
type Addrs struct {
	Mesh      string `cbor:"1,keyasint,omitempty" json:"mesh"`
	ClientTCP string `cbor:"2,keyasint,omitempty" json:"client_tcp"`
	ClientWS  string `cbor:"3,keyasint,omitempty" json:"client_ws"`
	Admin     string `cbor:"4,keyasint,omitempty" json:"admin"`
	MQTT      string `cbor:"5,keyasint,omitempty" json:"mqtt,omitempty"`
}
