package mqtt

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/routing"
)

func TestStoredMessageGoesLiveOnce(t *testing.T) {
	s := &Server{latest: newLatest()}
	passes := func(at uint64, qos uint8) bool {
		return s.fromFrame("", &wire.Frame{To: "t", Props: Props(&mqttmsg.Message{At: at, QoS: qos})}).(*mqttmsg.Message) != nil
	}
	for range 2 {
		if !passes(0, 1) {
			t.Error("a message that is not stored counts as a repeat")
		}
	}
	if !passes(5, 1) || !passes(4, 2) || passes(5, 1) || passes(4, 2) {
		t.Error("first copies must pass in any order, and repeats must not")
	}
	for at := range uint64(routing.MaxSeenStored) {
		passes(100+at, 1)
	}
	if passes(4, 2) || !passes(5, 1) {
		t.Error("a forgotten message must be dropped with QoS 2, and pass with QoS 1")
	}
}

func TestExpiry(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for _, c := range []struct {
		seconds uint32
		waited  time.Duration
		left    uint32
		expired bool
	}{
		{0, 0, 0, false},
		{0, time.Second, 0, true},
		{10, 20 * time.Millisecond, 10, false},
		{10, 3 * time.Second, 7, false},
		{10, 10 * time.Second, 0, true},
		{1<<32 - 1, -time.Minute, 1<<32 - 1, false}, // this node's clock is behind
	} {
		m, then := mqttmsg.Message{Expires: expiresAt(now, c.seconds)}, now.Add(c.waited)
		if left := secondsLeft(then, m.Expires); left != c.left || m.Expired(then) != c.expired {
			t.Errorf("%+v: %d s are left, expired: %v", c, left, m.Expired(then))
		}
	}
}

func FuzzTicket(f *testing.F) {
	f.Add(ticket(wire.MessageID{Instance: 7, Counter: 9}))
	f.Fuzz(func(t *testing.T, data []byte) {
		if id, ok := parseTicket(data); ok && string(ticket(id)) != string(data) {
			t.Errorf("%q was read as %v", data, id)
		}
	})
}
