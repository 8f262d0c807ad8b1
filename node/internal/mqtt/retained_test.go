package mqtt

import (
	"testing"

	"imroute/node/internal/base/mqttmsg"
)

// unfenced is a node whose rules never change.
type unfenced struct{ Node }

func (unfenced) Fences() uint32 { return 0 }

func (unfenced) Admits(*mqttmsg.Message) bool { return true }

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
		sub := &subscription{Filter: "state", QoS: 1}
		c.subs.put(sub)
		c.placeLocked(&scan{sub: sub, late: row.late}, readAt)
		d, _, _ := c.match(&mqttmsg.Message{Topic: "state", QoS: 1, Retain: true, At: row.at, Payload: []byte("on")})
		if live := d != nil; live != row.live {
			t.Errorf("%+v: delivered live: %v", row, live)
		}
	}
}

// A value up to the horizon may have a successor that the connection has had, or that never comes.
func TestWhichValuesAreChecked(t *testing.T) {
	const readAt = 10
	value := func(at uint64) *mqttmsg.Message {
		return &mqttmsg.Message{Topic: "state", Retain: true, At: at, Payload: []byte("on")}
	}
	c := &conn{}
	h := &c.out.horizon
	h.subscribed()
	early := h.changes
	h.subscribed()
	h.recordRead(early, readAt)
	if _, maybeStale := c.lastValueLocked(&delivery{m: value(readAt + 1)}); !maybeStale {
		t.Error("a read from before the last subscription has set the horizon")
	}
	h.recordRead(h.changes, readAt)
	for what, row := range map[string]struct {
		d    *delivery
		want bool
	}{
		"before the read": {&delivery{m: value(readAt - 1)}, true},
		"after the read":  {&delivery{m: value(readAt + 1)}, false},
		"from the scan":   {&delivery{m: value(readAt - 1), scanned: true}, false},
		"from the queue":  {&delivery{m: value(readAt - 1), storedID: 1}, true},
		"a correction":    {&delivery{m: value(readAt - 1), corrects: 1}, false},
	} {
		if _, maybeStale := c.lastValueLocked(row.d); maybeStale != row.want {
			t.Errorf("%s: checked: %v", what, maybeStale)
		}
	}
}
