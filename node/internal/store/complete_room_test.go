package store

import (
	"bytes"
	"testing"

	"imroute/mesh/wire"
)

// roomChangedAt is a store whose only attribute is the state of a room.
type roomChangedAt struct {
	Answerer
	at At
}

func (s roomChangedAt) Attributes(q AttributesQuery) (Reply, error) {
	r := Reply{Attributes: make([][]Attribute, len(q.Ranges))}
	for i, in := range q.Ranges {
		if bytes.Equal(in.Keys.From, Under(roomKey).From) {
			r.Attributes[i] = []Attribute{{Key: roomKey, Value: RoomState{AllHistory: true}.encode(), At: s.at}}
		}
	}
	return r, nil
}

func TestListedRoomIsNoNewerThanItsHead(t *testing.T) {
	const listed = 47
	for changed, want := range map[At]At{40: 40, 48: listed} {
		r := Reply{At: listed, Heads: []Head{{To: AddressOf(wire.ToGroup, "team")}}}
		if err := complete(roomChangedAt{at: changed}, ListQuery{User: "ann"}, &r); err != nil {
			t.Fatal(err)
		}
		if room := r.Heads[0].Room; room.At != want || !room.AllHistory {
			t.Errorf("after a change at %d: %+v", changed, room)
		}
	}
}
