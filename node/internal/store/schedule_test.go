package store

import (
	"strings"
	"testing"

	"imroute/mesh/wire"
)

func TestLimitsOfSchedules(t *testing.T) {
	for _, row := range []struct {
		own  bool
		most uint64
		text string
	}{{true, 10_000, "a user may have 10000"}, {false, 100_000, "100000 messages at most for one recipient"}} {
		calls := uint64(0)
		op := func(kind Kind, key string, own bool) Op {
			calls++
			s := &Scheduling{Key: key, Due: 1, Own: own, Call: wire.Stamp{Caller: 1, Number: calls}}
			return Op{Kind: kind, From: "ann/phone", To: Address{Name: "bob"}, Sender: calls, ID: 1, Scheduling: s}
		}
		ops := []Op{
			op(Schedule, "last", row.own), op(Schedule, "more", row.own), op(Schedule, "last", row.own),
			op(Schedule, "other", !row.own), op(Unschedule, "last", row.own), op(Schedule, "more", row.own),
		}
		d := NewTxn(ops, func(_, _ string, with Address) string { return with.Name }, func(_, user string) string { return "/" + user })
		count, _, _ := ScheduleRow(&ops[0]).limit()
		d.Found("", Attribute{Key: count, Value: keyWith("", row.most-1)})
		for i, want := range []wire.Code{wire.Stored, wire.Full, wire.Stored, wire.Stored, wire.OK, wire.Stored} {
			if a := d.Apply(i); a.Code != want || want == wire.Full && !strings.Contains(LimitOf(a), row.text) {
				t.Errorf("own %t, op %d: %v (%s), want %v", row.own, i, a.Code, LimitOf(a), want)
			}
		}
	}
}
