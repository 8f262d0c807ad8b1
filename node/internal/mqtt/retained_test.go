package mqtt

import (
	"testing"

	"imroute/node/internal/routing/message"
)

// unfenced is a node whose rules never change.
type unfenced struct{ Node }

func (unfenced) Fences() uint32 { return 0 }

// The live copy of a message can arrive after the read that has seen its successor.
func TestOnlyAReadBeforeSubackStandsInForLiveMessages(t *testing.T) {
	const readAt = 10
	for _, row := range []struct {
		late bool
		at   uint64
		live bool
	}{
		{late: false, at: readAt - 1, live: false},
		{late: false, at: readAt + 1, live: true},
		{late: true, at: readAt - 1, live: true},
		{late: true, at: readAt + 1, live: true},
	} {
		c := &conn{host: &meter{}, node: unfenced{}}
		sub := &subscription{Subscription: message.Subscription{Filter: "state", QoS: 1}}
		c.subs.put(sub)
		(&scan{sub: sub, late: row.late}).placeLocked(readAt)
		d, _, _ := c.match(&message.Message{Topic: "state", QoS: 1, Retain: true, At: row.at})
		if live := d != nil; live != row.live {
			t.Errorf("%+v: delivered live: %v", row, live)
		}
	}
}
