package cluster

import (
	"os"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

func TestTimingsLimit(t *testing.T) {
	edge := DefaultTimings()
	edge.Lease = edge.Renew + edge.Margin + 3*edge.Heartbeat + 2*edge.Election + slack
	edge.Quiet = edge.Lease
	if err := edge.Validate(); err != nil {
		t.Errorf("exactly enough: %v", err)
	}
	edge.Lease--
	if edge.Validate() == nil {
		t.Error("a nanosecond too short was accepted")
	}
}

func TestServerNames(t *testing.T) {
	machine, err := os.Hostname()
	if err != nil {
		t.Skip(err)
	}
	for _, tt := range []struct {
		bind, advertise string
		want            []string
	}{
		{"127.0.0.1:7903", "", []string{"127.0.0.1", "localhost", "::1"}},
		{"[::1]:7903", "", []string{"::1", "localhost", "127.0.0.1"}},
		{"0.0.0.0:7903", "10.0.0.7", []string{"10.0.0.7", "localhost", "127.0.0.1", "::1", machine}},
		{"10.0.0.7:0", "api.example.org:443", []string{"10.0.0.7", "api.example.org", machine}},
		{"node-1.lan:7903", "[fd00::1]:7903", []string{"node-1.lan", "fd00::1", machine}},
	} {
		if got := ServerNames(tt.bind, tt.advertise); !slices.Equal(got, tt.want) {
			t.Errorf("%s, %s: %v, want %v", tt.bind, tt.advertise, got, tt.want)
		}
	}
}

func TestDefaultName(t *testing.T) {
	if name := defaultName(wire.NodeID(0x1234abcd)); !strings.HasSuffix(name, "-abcd") {
		t.Error(name)
	}
}
