package mqtt

import (
	"testing"

	"imroute/node/internal/routing/message"
)

// unfenced is a node whose rules never change.
type unfenced struct{ Node }

func (unfenced) Fences() uint32 { return 0 }

func (unfenced) Admits(*message.Message) bool { return true }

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
		c.placeLocked(&scan{sub: sub, late: row.late}, readAt)
		d, _, _ := c.match(&message.Message{Topic: "state", QoS: 1, Retain: true, At: row.at, Payload: []byte("on")})
		if live := d != nil; live != row.live {
			t.Errorf("%+v: delivered live: %v", row, live)
		}
	}
}

// A live value that was matched during a read can be written after the read's own message.
func TestWhichValuesAScanMayHavePassed(t *testing.T) {
	const readAt = 10
	value := func(topic string, at uint64) *message.Message {
		return &message.Message{Topic: topic, Retain: true, At: at, Payload: []byte("on")}
	}
	c := &conn{}
	sub := &subscription{Subscription: message.Subscription{Filter: "state"}}
	sub.scanOwner = sub
	c.subs.put(sub)
	c.subs.put(&subscription{Subscription: message.Subscription{Filter: "other"}})
	c.placeLocked(&scan{sub: sub}, readAt)
	for what, row := range map[string]struct {
		d    *delivery
		want uint64
	}{
		"before the read":         {&delivery{m: value("state", readAt-1)}, readAt},
		"after the read":          {&delivery{m: value("state", readAt+1)}, 0},
		"of another subscription": {&delivery{m: value("other", readAt-1)}, 0},
		"from the scan":           {&delivery{m: value("state", readAt-1), scanned: true}, 0},
		"from the queue":          {&delivery{m: value("state", readAt-1), storedID: 1}, 0},
		"a correction":            {&delivery{m: value("state", readAt-1), corrects: 1}, 0},
	} {
		if got := c.successorLocked(row.d); got != (position{at: row.want}) {
			t.Errorf("%s: the successor is %+v, want one at %d", what, got, row.want)
		}
	}
}
