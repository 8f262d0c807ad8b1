package filter

import "imroute/mesh/wire"

// Pin names the node that is asked first to take a message for a share. The store keeps it, so that a
// repeat of the message asks the same node.
type Pin struct {
	Share       uint64           `cbor:"1,keyasint"` // see ShareID
	Node        wire.NodeID      `cbor:"2,keyasint"`
	Incarnation wire.Incarnation `cbor:"3,keyasint"`
}

// MaxPins limits the pins of a message.
const MaxPins = 32

// ShareID stands for a share, given by either of its rows. It is stored, so it must never change.
func ShareID(row string) uint64 {
	share, _ := CutStored(row)
	return wire.Topic{Kind: wire.TopicShare, Name: share}.HashID()
}
