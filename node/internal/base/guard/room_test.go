package guard

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestPatience: one address may fill all places. Then newcomers wait for the grace of a stranger,
// and the busiest address gives way first.
func TestPatience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewConns(6, 1)
		var dismissed string
		enter := func(name, addr string) *Place {
			dismissed = ""
			p, dismiss := c.tryEnter(at(addr), func() { dismissed = name })
			if dismiss != nil {
				dismiss()
			}
			return p
		}
		slow := enter("slow", "10.0.0.9:1")
		slow.move(at("203.0.113.7")) // as a proxy says
		var burst []*Place
		for _, name := range []string{"a", "b", "c", "d", "e"} {
			burst = append(burst, enter(name, "10.0.0.9:2"))
			if dismissed != "" {
				t.Fatalf("%s had to go while places were free", dismissed)
			}
		}
		if enter("f", "10.0.0.2:1") != nil || !slow.Crowded() {
			t.Error("a newcomer did not wait")
		}
		time.Sleep(silentGrace)
		if enter("f", "10.0.0.2:1") == nil || dismissed != "a" || !burst[0].Dismissed() || slow.Dismissed() {
			t.Errorf("%q had to go, want the oldest of the busiest address", dismissed)
		}
		burst[1].spoke.Store(true)
		if enter("g", "10.0.0.3:1") != nil {
			t.Errorf("%q had to go in the middle of its handshake", dismissed)
		}
		time.Sleep(spokeGrace)
		if enter("g", "10.0.0.3:1") == nil || dismissed != "b" {
			t.Errorf("%q had to go, want b", dismissed)
		}
	})
}
