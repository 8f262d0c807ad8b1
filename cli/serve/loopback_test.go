package serve

import (
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

func TestMeshBindToward(t *testing.T) {
	source := func(ip netip.Addr) netip.Addr {
		switch {
		case ip.IsLoopback():
			return sourceFor(ip)
		case ip.Is4():
			return netip.MustParseAddr("192.0.2.4")
		}
		return netip.Addr{}
	}
	for join, want := range map[string]string{
		"192.0.2.2":                  "192.0.2.4:7900",
		"[2001:db8::1] 192.0.2.2:80": "192.0.2.4:7900",
		"2001:db8::1":                "127.0.0.1:7900",
		"192.0.2.4":                  "127.0.0.1:7900",
		"127.0.0.1 192.0.2.2":        "127.0.0.1:7900",
	} {
		if got := meshBindToward(strings.Fields(join), "127.0.0.1:7900", source); got != want {
			t.Errorf("%s: got %s, want %s", join, got, want)
		}
	}
}

func TestMeshFollowsJoin(t *testing.T) {
	var s settings
	s.Data, s.Join = t.TempDir(), []string{"b"}
	if !s.meshFollowsJoin() {
		t.Error("a new node stays on loopback")
	}
	if s.Mesh.Bind = "127.0.0.1:1"; s.meshFollowsJoin() {
		t.Error("a chosen address moves")
	}
}

func TestTellPrivate(t *testing.T) {
	bound := wire.Addrs{ClientTCP: "127.0.0.1:1", ClientWS: "[::]:2", Admin: "127.0.0.1:3"}
	for host, want := range map[string]bool{"d": true, "localhost": false, "": false} {
		var out strings.Builder
		s := settings{advertise: host}
		s.tellPrivate(bound, slog.New(slog.NewTextHandler(&out, nil)))
		if strings.Contains(out.String(), "listener=client,admin") != want {
			t.Errorf("--advertise %q: %q", host, out.String())
		}
	}
}
