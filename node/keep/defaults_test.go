package keep

import (
	"log/slog"
	"testing"

	"imroute/mesh"
	"imroute/raftfsm"
)

type homeWithStatus struct {
	openHome
	status Status
}

func (h homeWithStatus) Status() Status { return h.status }

func TestConfigWithoutOptionalFunctions(t *testing.T) {
	k := New(t.Context(), Config{
		Self: 1, Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), Table: raftfsm.NewFSM(raftfsm.FSMConfig{}), Mesh: new(mesh.Mesh),
	})
	if free, err := k.host().FreeDisk(); free == 0 || err != nil {
		t.Errorf("%d bytes are free: %v", free, err)
	}
	for _, c := range []struct {
		status Status
		needed bool
	}{
		{Status{Copy: true, Votes: true}, true},
		{Status{Copy: true, Changing: true}, true},
		{Status{Copy: true}, false},
		{Status{}, false},
	} {
		k.home = homeWithStatus{status: c.status}
		if k.Needed() != c.needed {
			t.Errorf("%+v: want needed to be %v", c.status, c.needed)
		}
	}
}
