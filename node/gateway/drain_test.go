package gateway

import (
	"fmt"
	"testing"
	"time"

	"imroute/mesh/wire"
)

func TestDrainGoesOnWhileSlotsMove(t *testing.T) {
	for name, tc := range map[string]struct {
		code  wire.Code // with which a slot ends every 3 s
		slots uint32
		lasts time.Duration
	}{
		"until they stall":       {wire.Superseded, 8, 24*time.Second + holderStall},
		"until its time-out":     {wire.Superseded, 19, time.Minute},
		"not if they only leave": {wire.Bye, 3, 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			clock := newManualClock()
			r := newRig(t, manual(clock, func(c *Config, _ *fakeNode) { c.Idle, c.DrainTimeout = time.Hour, time.Minute }))
			c := r.dial()
			holder, browser := r.loginHolder(c, 0), r.login(r.dial(), "browser")
			var slots []*Session
			for n := range tc.slots {
				slots = append(slots, r.hold(c, slotLogin(n+1, fmt.Sprint("u", n))))
			}
			r.SetAccepting(false, wire.Draining)
			holder.Goaway(wire.Draining, 10*time.Second)
			browser.Goaway(wire.Draining, 10*time.Second)
			end := clock.Now().Add(tc.lasts)
			for _, s := range slots {
				clock.advance(3 * time.Second)
				s.Close(tc.code, "")
			}
			if code := browser.CloseCode(); code != wire.None || r.ClientsMove() != (tc.code == wire.Superseded) {
				t.Fatalf("the other client has %v; clients move: %v", code, r.ClientsMove())
			}
			if clock.advance(end.Sub(clock.Now()) - tick); holder.CloseCode() != wire.None {
				t.Fatal("the holder was closed early")
			}
			if clock.advance(tick); holder.CloseCode() != wire.Draining || browser.CloseCode() != wire.Draining {
				t.Errorf("at the end: %v and %v", holder.CloseCode(), browser.CloseCode())
			}
		})
	}
}
