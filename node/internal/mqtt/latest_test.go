package mqtt

import (
	"testing"

	"imroute/node/internal/base/mqttmsg"
)

func TestLateValues(t *testing.T) {
	l := newLatest()
	value := func(from string, sender, at uint64, qos uint8) *mqttmsg.Message {
		return &mqttmsg.Message{Topic: "t", From: from, Sender: sender, At: at, QoS: qos, Retain: true, Payload: []byte("x")}
	}
	if l.outdated("", value("lamp", 2, 10, 1)) {
		t.Fatal("the first value is outdated")
	}
	l.record("", value("lamp", 0, 11, 1), fromQueue)
	l.record("", value("lamp", 0, 12, 0), besideQueue)
	if later := l.successor("", value("lamp", 2, 8, 1), onlyLive); later != 0 {
		t.Errorf("a value of the same connection may have been passed by that at %d", later)
	}
	again := func(m *mqttmsg.Message) *mqttmsg.Message {
		m.Counter = mqttmsg.Again
		return m
	}
	l.outdated("mended", again(value("lamp", 4, 10, 1)))
	for _, c := range []struct {
		what      string
		tenant    string
		m         *mqttmsg.Message
		source    source
		outdated  bool
		successor uint64
	}{
		{"of a former connection", "", value("lamp", 1, 9, 1), onlyLive, true, 10},
		{"the same with QoS 2", "", value("lamp", 1, 9, 2), onlyLive, false, 10},
		{"that the same connection repeats", "", value("lamp", 2, 9, 2), onlyLive, false, 10},
		{"of another client", "", value("panel", 3, 9, 0), onlyLive, false, 10},
		{"the same beside a queue", "", value("panel", 3, 9, 0), besideQueue, false, 11},
		{"from a queue", "", value("panel", 0, 9, 1), fromQueue, false, 12},
		{"that comes again", "", again(value("panel", 4, 9, 2)), onlyLive, true, 10},
		{"after one that came again", "mended", value("lamp", 1, 9, 1), onlyLive, false, 10},
		{"in another tenant", "acme", value("lamp", 1, 9, 1), onlyLive, false, 0},
	} {
		outdated, later := l.outdated(c.tenant, c.m), l.successor(c.tenant, c.m, c.source)
		if outdated != c.outdated || later != c.successor {
			t.Errorf("a late value %s: outdated %v, successor %d", c.what, outdated, later)
		}
	}
}

// A queue can have one message twice. A read for the first copy may miss a value that is written between them.
func TestCorrectionBelongsToOneCopyOfAValue(t *testing.T) {
	value := func(at uint64) *mqttmsg.Message {
		return &mqttmsg.Message{Topic: "t", Retain: true, At: at, Payload: []byte("x")}
	}
	c := &conn{host: &meter{}, server: &Server{latest: newLatest()}}
	s := &stale{reading: true}
	c.out.stale = map[string]*stale{"t": s}
	write := func(at uint64) {
		c.server.latest.outdated(c.host.Client().Tenant, value(at))
		c.wroteValueLocked(&delivery{c: c, m: value(at)})
	}
	write(2)
	write(1)
	correction := &delivery{c: c, m: value(2), corrects: s.number}
	if correction.needlessLocked() {
		t.Fatal("the correction of the first copy is needless at once")
	}
	write(3)
	write(1)
	if !correction.needlessLocked() {
		t.Error("the correction of the first copy is written after a newer value")
	}
}
