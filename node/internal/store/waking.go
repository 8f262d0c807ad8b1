package store

import (
	"bytes"
	"errors"

	"imroute/mesh/wire"
)

// The writer opens the ids of a kind that have unread messages. It learns of these from the feed, and records in id
// rows how far it has read, and which ids it must still look after:
//
//	w        on the kind's own name: a position of the feed
//	w prefix on each such id, listed in the index W prefix 0
//
// Invariant: an id with an unread message up to that position has a row.
const (
	rowWaking     = 'w'
	indexOfWaking = 'W'
)

// WakeList names the rows of the kind with this prefix.
type WakeList string

func (l WakeList) position() IDRowName {
	return IDRowName{wire.ClientID{ID: "kind:" + string(l)}, []byte{rowWaking}}
}

// Op returns the op that adds an id to the list, or removes it.
func (l WakeList) Op(id string, listed bool) Op {
	if !listed {
		return IDRowName{wire.ClientID{ID: id}, append([]byte{rowWaking}, l...)}.DropOp()
	}
	o := OpOfID(Wake, wire.ClientID{ID: id})
	o.Payload = []byte(l)
	return o
}

// PositionOp returns the op that records a position of the feed.
func (l WakeList) PositionOp(at At) Op {
	o := OpOfID(Wake, l.position().ID)
	o.Seq = Seq(at)
	return o
}

// Position returns the recorded position, or 0.
func (l WakeList) Position(ask Asking) (At, error) {
	rows, err := ReadNamedIDRows(ask, l.position())
	if err != nil || rows[0] == nil {
		return 0, err
	}
	return *decoded[At](rows[0].Value), nil
}

// Keys is the range of the list for ReadIndex.
func (l WakeList) Keys() Keys { return Under(wakeIndex([]byte(l))) }

func wakeIndex(prefix []byte) []byte { return append(append([]byte{indexOfWaking}, prefix...), 0) }

func checkWake(o *Op) error {
	if !bytes.HasPrefix([]byte(o.From), o.Payload) {
		return errors.New("the id is not of that kind")
	}
	return nil
}

func (d *Txn[K]) needWake(o *Op) { d.needIDRow(o.From, append([]byte{rowWaking}, o.Payload...)) }

func (d *Txn[K]) wake(o *Op) Answer {
	row := IDRow{Index: wakeIndex(o.Payload)}
	if len(o.Payload) == 0 {
		row = IDRow{Value: encoded(At(o.Seq))}
	}
	d.putIDRow(o.From, append([]byte{rowWaking}, o.Payload...), row)
	return Answer{Code: wire.OK}
}
