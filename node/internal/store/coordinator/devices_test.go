package coordinator

import (
	"slices"
	"testing"

	"imroute/mesh/wire"
)

func TestLocalDevices(t *testing.T) {
	var d localDevices
	for _, step := range []struct {
		id     wire.ClientID
		change int
		want   []string
	}{
		{wire.ClientID{ID: "ann"}, 1, nil},
		{wire.ClientID{Tenant: "other", ID: "ann/tv"}, 1, nil},
		{wire.ClientID{ID: "ann/phone"}, 1, []string{"ann/phone"}},
		{wire.ClientID{ID: "ann/phone"}, 1, []string{"ann/phone"}}, // a takeover
		{wire.ClientID{ID: "ann/phone"}, -1, []string{"ann/phone"}},
		{wire.ClientID{ID: "ann/phone"}, -1, nil},
		{wire.ClientID{Tenant: "other", ID: "ann/tv"}, -1, nil},
	} {
		d.count(step.id, step.change)
		if got := d.of(wire.ClientID{ID: "ann"}); !slices.Equal(got, step.want) {
			t.Errorf("after %+d for %v: %q, want %q", step.change, step.id, got, step.want)
		}
	}
	if len(d.sessions) > 0 {
		t.Errorf("%v is left", d.sessions)
	}
}
