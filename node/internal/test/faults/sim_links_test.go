package faults

import (
	"testing"
	"time"

	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/simnet"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/tier"
)

// TestCutLinks has the faults of one link in virtual time, with the timings of an ordinary node.
func TestCutLinks(t *testing.T) {
	tier.CI(t, "a simulated cluster")
	if raceEnabled {
		t.Skip("the race detector may crash in virtual time")
	}
	now := virtualClock(t)
	var s *simulation
	var e Evidence
	simnet.Run(t, func(t *testing.T) {
		s = newSimulation(t, seed.Of(t), now)
		s.c.Timings = DefaultTimings()
		defer s.end()
		defer s.logIfFailed()
		s.addMQTT()
		s.begin()
		founder := &thing{hello: packet.Connect{Version: packet.V5, ClientID: "founder", SessionExpiry: 3600}} // of the store
		if _, err := founder.connect(t.Context(), s.c, s.c.Nodes[0]); err != nil {
			t.Fatal(err)
		}
		founder.drop()
		w := s.c.Load(t, LoadOptions{Pause: time.Second, Clients: 4, Calm: true})
		for _, f := range linkFaults() {
			w.Inject(t, f)
		}
		s.agree()
		w.stop()
		var err error
		if e, err = s.evidence(); err != nil {
			t.Error(err)
		}
	})
	for _, v := range Check(&e) {
		t.Errorf("violation: %s", v)
	}
	for _, v := range s.wrong {
		t.Error(v)
	}
}
