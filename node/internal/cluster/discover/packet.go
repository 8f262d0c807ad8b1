package discover

import (
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// An announcement on the wire:
//
//	"IMRD"     magic
//	version    1 byte, 1
//	state      1 byte, a State
//	length     1 byte, then that many bytes: the cluster's name
//	body       CBOR map with integer keys, see Announcement
//	mac        32 bytes, HMAC-SHA-256 over everything before it
//
// All later versions keep magic, version, state and name in place, so that a node can say why it
// does not understand another one. The mac is checked before the body is read.
const (
	magic     = "IMRD"
	version   = 1
	headBytes = len(magic) + 3
	macBytes  = sha256.Size

	// MaxPacket is the largest announcement in bytes: one Ethernet frame.
	MaxPacket = 1472
	// maxView is how many nodes an announcement names at most. Each takes 20 bytes, and all must
	// fit into a packet.
	maxView = 48
	maxAddr = 128
)

type State uint8

const (
	Seeking  State = 1 // looks for a cluster to join, or for other nodes to found one with
	Founding State = 2 // has decided to found a cluster, and cannot be joined yet
	Member   State = 3 // it belongs to a cluster
)

func (s State) String() string {
	return wire.Name([]string{Seeking: "seeking", Founding: "founding", Member: "member"}, s, "state")
}

// Seen is one process of a node. After a restart, the node is another process.
type Seen struct {
	_        struct{}    `cbor:",toarray"`
	Node     wire.NodeID //
	Instance uint64      // random in each process
}

// Announcement is what a node says about itself.
type Announcement struct {
	State    State       `cbor:"-"`
	Node     wire.NodeID `cbor:"1,keyasint"`
	Instance uint64      `cbor:"2,keyasint"`
	Seq      uint64      `cbor:"3,keyasint"`           // rises with each announcement of a process
	Name     string      `cbor:"4,keyasint,omitempty"` // the node's label
	Dev      bool        `cbor:"5,keyasint,omitempty"` // in development mode
	Expect   uint32      `cbor:"6,keyasint,omitempty"` // seekers: minimum number of nodes for a new cluster
	// View is sorted. A seeker names the seekers that it hears, including itself, at most the
	// maxView lowest. Other nodes name those that they have just heard and that want to know.
	View    []Seen   `cbor:"7,keyasint,omitempty"`
	Mesh    string   `cbor:"8,keyasint,omitempty"`  // where the node is joined, or will be
	Cluster uint64   `cbor:"9,keyasint,omitempty"`  // members: the cluster's id
	CAHash  [32]byte `cbor:"10,keyasint,omitempty"` // members: hash of the cluster's CA

	Summary  Summary `cbor:"11,keyasint,omitempty"` // members
	JoinOnly bool    `cbor:"12,keyasint,omitempty"` // seekers: takes no part in a founding

	// Introduces is the address from which a seeker hears another one: see book.introduce.
	Introduces string `cbor:"13,keyasint,omitempty"`

	stranger bool // set by the receiver, see AnnouncedNode.IsMember
	key      *Key // set by the receiver
}

// Key returns the key that sealed a received announcement.
func (a *Announcement) Key() *Key { return a.key }

// Summary is what a member reports of its cluster. Keys 1, 5, 160 and 161 were used by release 0.9.0.
type Summary struct {
	Nodes      int  `cbor:"2,keyasint,omitempty"`
	Clients    int  `cbor:"3,keyasint,omitempty"`
	Stores     bool `cbor:"4,keyasint,omitempty"`   // the node knows that something durable was stored
	Superseded bool `cbor:"162,keyasint,omitempty"` // the node has stopped serving in favour of another cluster

	Serving bool `cbor:"220,keyasint,omitempty"` // the node holds a lease and admits clients

	// Compares says that the following fields are current.
	Compares bool             `cbor:"221,keyasint,omitempty"`
	Table    raftfsm.Versions `cbor:"222,keyasint,omitempty"`
	Store    raftfsm.Versions `cbor:"223,keyasint,omitempty"`
	Members  uint64           `cbor:"224,keyasint,omitempty"` // a hash of the members' ids and addresses

	Epoch    wire.Epoch `cbor:"225,keyasint,omitempty"` // the latest
	Offer    uint64     `cbor:"226,keyasint,omitempty"` // with which this node asks to give way; see raftfsm.Offer
	Accepted uint64     `cbor:"227,keyasint,omitempty"` // the offer that this node has accepted last
}

// summaryViews is how many entries of a view a Summary may displace.
const summaryViews = 21

// Why an announcement is not accepted. The texts are label values of a metric.
var (
	errForeign = errors.New("malformed")      // no announcement at all, or a broken one
	errVersion = errors.New("version")        // of another version of the protocol
	errName    = errors.New("other_cluster")  // of a cluster of another name
	errSecret  = errors.New("wrong_secret")   // of our name, made with another secret
	errBody    = errors.New("malformed_body") // made with our secret, but useless
)

// seal encodes an announcement.
func (k *Key) seal(a *Announcement) ([]byte, error) {
	b := make([]byte, 0, 512)
	b = append(b, magic...)
	b = append(b, version, byte(a.State), byte(len(k.cluster)))
	b = append(b, k.cluster...)
	body, err := wire.Marshal(a)
	if err != nil {
		return nil, err
	}
	b = append(b, body...)
	b = k.mac(b).Sum(b)
	if len(b) > MaxPacket {
		return nil, fmt.Errorf("announcement of %d bytes: at most %d", len(b), MaxPacket)
	}
	return b, nil
}

func (k *Key) mac(b []byte) interface{ Sum([]byte) []byte } {
	m := hmac.New(sha256.New, k.announce)
	_, _ = m.Write(b) // never fails
	return m
}

// open checks and decodes an announcement, which shares no memory with b. With errVersion and
// errSecret it returns only the state that the announcement claims.
func (k *Key) open(b []byte) (*Announcement, error) {
	if len(b) < headBytes || len(b) > MaxPacket || string(b[:len(magic)]) != magic {
		return nil, errForeign
	}
	ver, state, nameLen := b[len(magic)], State(b[len(magic)+1]), int(b[len(magic)+2])
	if len(b) < headBytes+nameLen+macBytes {
		return nil, errForeign
	}
	if string(b[headBytes:headBytes+nameLen]) != k.cluster {
		return nil, errName
	}
	if ver != version {
		return &Announcement{State: state}, errVersion
	}
	signed, mac := b[:len(b)-macBytes], b[len(b)-macBytes:]
	if !hmac.Equal(mac, k.mac(signed).Sum(nil)) {
		return &Announcement{State: state}, errSecret
	}
	a := &Announcement{}
	if err := wire.Unmarshal(signed[headBytes+nameLen:], a); err != nil {
		return nil, errBody
	}
	a.State = state
	if !a.valid() {
		return nil, errBody
	}
	return a, nil
}

func (a *Announcement) valid() bool {
	switch {
	case a.State < Seeking || a.State > Member, a.Node == 0, a.Seq == 0, len(a.View) > maxView, len(a.Name) > 255:
		return false
	case len(a.Mesh) > maxAddr, len(a.Introduces) > maxAddr:
		return false
	case a.State == Member && (a.Mesh == "" || a.Cluster == 0 || a.CAHash == [32]byte{}):
		return false
	}
	return true
}
