package store

import (
	"testing"

	"imroute/mesh/wire"
)

// TestOvertakenPreference: a node may bring a client's op to the writer after that client's next one.
func TestOvertakenPreference(t *testing.T) {
	room := Address{wire.ToGroup, "room"}
	mute := func(frame uint64, muted bool) Op {
		o := Preference{Muted: &muted}.Op("", "ann", room)
		o.Sender, o.ID = 7, frame
		return o
	}
	ops := []Op{{Kind: Join, From: "ann", To: room}, mute(2, true), mute(3, false), mute(1, true)}
	d := NewTxn(ops, func(_, _ string, with Address) string { return with.Name }, func(_, user string) string { return user })
	for i := range ops {
		d.Apply(i)
	}
	last := &d.Fresh[len(d.Fresh)-1]
	if muted, _ := PreferencesOf(last); muted || last.Kind != Prefer || last.Sender != 0 {
		t.Errorf("the last change is %+v, want one that unmutes, for all devices", last)
	}
}
