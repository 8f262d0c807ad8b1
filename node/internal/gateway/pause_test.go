package gateway

import (
	"testing"
	"time"

	"imroute/mesh/wire"
)

func TestOwnPauseIsNoSilence(t *testing.T) {
	clock := newManualClock()
	r := newRig(t, manual(clock, nil))
	quiet, lively := r.dial(), r.dialWS()
	r.login(quiet, "quiet")
	r.login(lively, "lively")
	ping := func() {
		t.Helper()
		lively.send(&wire.Frame{Type: wire.TypePing})
		expect(t, lively, wire.TypePong)
	}
	for range 3 {
		clock.jump(time.Hour)
		ping()
		clock.advance(20 * time.Second)
	}
	if r.Count() != 2 {
		t.Fatalf("%d of 2 sessions are left", r.Count())
	}
	ping()
	clock.advance(15 * time.Second)
	expectKick(t, quiet, wire.IdleTimeout)
	ping()
}
