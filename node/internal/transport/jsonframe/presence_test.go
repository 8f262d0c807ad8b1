package jsonframe

import (
	"bytes"
	"testing"

	"imroute/mesh/wire"
)

func TestPresenceAgreesWithWire(t *testing.T) {
	for _, f := range []wire.Frame{
		{},
		{Client: `"ä"`, Epoch: 7, LastSeen: 9},
		{Client: "bob", To: wire.FriendsList, Epoch: 1 << 60, Node: "n1", Online: 1, Since: 8},
		{Client: "bob", Online: 1, First: 1},
		{Kind: wire.ToGroup, To: "lobby", IDs: []string{"bob"}},
	} {
		f.Type = wire.TypePresence
		want, _ := wire.AppendFrameJSON(nil, &f)
		if got, err := Append(nil, &f); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s, %v; want %s", got, err, want)
		}
	}
}
