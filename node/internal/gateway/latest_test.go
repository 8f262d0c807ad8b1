package gateway

import (
	"strings"
	"testing"

	"imroute/mesh/wire"
)

// TestLatestCutsBetweenCharacters: the node that asked refuses a reply with half a character.
func TestLatestCutsBetweenCharacters(t *testing.T) {
	both(t, parked, func(t *testing.T, r *rig, dial func() client) {
		s := r.login(dial(), "bob")
		f := stored(1, 1)
		f.From = strings.Repeat("ä", 30)
		queues(t, s, f, wire.None)
		var reply wire.ProbeReply
		s.Describe(&reply)
		b, err := wire.Marshal(&reply)
		if err == nil {
			err = wire.Unmarshal(b, &reply)
		}
		if err != nil || len(reply.Latest) != 1 || reply.Latest[0].From != strings.Repeat("ä", 17) {
			t.Errorf("%+v, %v", reply.Latest, err)
		}
	})
}
