package member

import "testing"

func TestForceOverridesNeeded(t *testing.T) {
	for _, heeds := range []bool{false, true} {
		m := &Member{Parts: Parts{Needed: func() bool { return true }, NeededHeedsForce: heeds}}
		m.leave.force.Store(true)
		if stays := m.staysForStore(); stays != heeds {
			t.Errorf("with NeededHeedsForce %v, the node stays: %v", heeds, stays)
		}
	}
}
