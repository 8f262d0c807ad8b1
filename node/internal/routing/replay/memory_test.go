package replay

import (
	"fmt"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

func TestPastTenantsLeaveNothing(t *testing.T) {
	sv := newService(1 << 20)
	m := &sv.memory
	open := func(tenant string) *List { return &List{client: &Client{sv: sv}, ring: m.openRing(tenant)} }
	want := func(rings int, when string) {
		t.Helper()
		if len(m.rings) != rings {
			t.Fatalf("%d rings %s, want %d", len(m.rings), when, rings)
		}
	}
	for i := range 100 {
		open(fmt.Sprint("silent", i)).free()
	}
	m.findRing("unknown")
	want(0, "after visits without a message")

	first, second := open("a"), open("a")
	first.free()
	first.free()
	want(1, "while a list is left")
	second.Add(multicast(1, 10))
	number := *second.atLocked(0)
	missed := &replayed{memory: m, ring: m.findRing("a")}
	missed.pin([]uint32{number}, func(*wire.Frame) bool { return true })
	second.free()
	m.expire(clock.Now() + 2*maxAge)
	want(1, "while a message is replayed")
	missed.free()
	want(0, "after the replay")

	// A fan-out may still reach an ended list, and then a new one.
	late, third := multicast(2, 10), open("a")
	second.Add(late)
	third.Add(late)
	if _, found := m.get(third.ring, number); found || frameOf(t, sv, third.ring, *third.atLocked(0)).ID != 2 {
		t.Error("the numbers of the former ring and of the present one are mixed up")
	}
	third.free()
	m.expire(clock.Now() + 2*maxAge)
	if want(0, "in the end"); m.bytes() != 0 {
		t.Errorf("%d bytes are left", m.bytes())
	}
}
