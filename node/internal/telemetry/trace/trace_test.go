package trace

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
)

// A client is traced as long as somebody reads, and the steps are bounded.
func TestLog(t *testing.T) {
	clock.UseRuntime()
	synctest.Test(t, func(t *testing.T) {
		var l Log
		bob, m := wire.ClientID{ID: "bob"}, wire.Forward{From: "alice", To: "bob/phone", Instance: 1, Counter: 1}
		follows := func() bool { return l.Follows("", m.From, m.To, "") }
		if follows() {
			t.Error("traced before anybody asked")
		}
		r, err := l.Read(bob, 0, true)
		if err != nil || !follows() || l.Follows("acme", m.From, m.To, "") || l.Follows("", "alice", "carol", "") {
			t.Fatal("not traced, or too much is", err)
		}
		l.Add(Of(admin.TraceReceived, &m))
		l.Add(Of(admin.TraceReceived, &wire.Forward{From: "alice", To: "carol"}))
		if r, err = l.Read(bob, r.Last, false); err != nil || len(r.Steps) != 1 || r.Steps[0].To != "bob/phone" || r.Last != 2 {
			t.Fatalf("%+v %v", r, err)
		}
		for range maxSteps + 7 {
			l.Add(Of(admin.TraceSent, &m))
		}
		if r, err = l.Read(bob, r.Last, false); err != nil || r.Lost != 7 || len(r.Steps) != maxRead {
			t.Fatalf("%d lost, %d read: %v", r.Lost, len(r.Steps), err)
		}
		for i := range maxClients {
			_, err = l.Read(wire.ClientID{ID: fmt.Sprint(i)}, 0, true)
		}
		if err == nil {
			t.Error("no limit of traced clients")
		}
		time.Sleep(2 * Hold)
		if synctest.Wait(); follows() || l.steps != nil {
			t.Error("still traced, though nobody reads")
		}
	})
}

// BenchmarkOff measures what each message costs on a node while nobody is traced.
func BenchmarkOff(b *testing.B) {
	var l Log
	b.ReportAllocs()
	for b.Loop() {
		if l.On() {
			b.Fatal("traced")
		}
	}
}
