package mqttstate_test

import (
	"testing"

	. "imroute/node/internal/store/mqttstate"
)

// during applies an op, and calls read while its rows are being written. A read that waits never returns.
func (r *rig) during(op Op, read func()) {
	in := &Input{Time: r.now, Ops: []Op{op}, Take: func(string, int) bool { return true }}
	err := r.l.Apply(&r.rows, in, func(e *Effects) error {
		read()
		return r.rows.Commit(e)
	})
	if err != nil {
		r.t.Fatal(err)
	}
}

func TestCleanClientsReadDuringABroadcast(t *testing.T) {
	r := newRig(t)
	r.join("device", "all")
	r.publish(retain("state", "on"))
	before := r.l.Last
	r.during(r.op("sender", Command{Publish: publishOf(text("all", "x"))}), func() {
		r.want("session", r.head("clean").Number, 0)
		r.want("wanted", must(r.l.Wanted([]Topic{{Name: "all"}, {Name: "other"}})), "[true false]")
		page := must(r.l.RetainedPage(&r.rows, &RetainedQuestion{Filter: "state"}, r.now))
		r.want("retained messages", len(page.Messages), 1)
		r.want("position", page.At, before)
	})
	r.want("between batches", r.l.Intact(), "[false false]")
	r.during(r.op("sender", Command{Publish: publishOf(retain("all", "x"))}), func() {
		r.want("beside a retained message", r.l.Intact(), "[true false]")
	})
	r.during(r.openOp("new", Open{Expiry: Never}), func() { r.want("beside an Open", r.l.Intact(), "[false false]") })
}
