package serve

import (
	"testing"

	"imroute/mesh/wire"
)

func TestMeshBindFor(t *testing.T) {
	for _, c := range []struct {
		advertise, bind string
		onLAN           bool
		want            string
	}{
		{"203.0.113.9", "127.0.0.1:7900", false, ":7900"},
		{"203.0.113.9:30000", "127.0.0.1:7900", false, ":7900"},
		{"203.0.113.9", "10.0.0.1:7900", true, "10.0.0.1:7900"},
		{"127.0.0.1", ":7900", false, "127.0.0.1:7900"},
		{"127.0.0.1:30000", "127.0.0.1:7900", false, "127.0.0.1:7900"},
	} {
		if got := meshBindFor(c.advertise, c.bind, c.onLAN); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestMeshFollowsAdvertiseAfterRestart(t *testing.T) {
	for _, c := range []struct {
		former    string
		followed  bool
		advertise string
		want      bool
	}{
		{"127.0.0.1:7900", false, "a", true},
		{"127.0.0.1:7900", false, "", false},
		{"127.0.0.1:7900", false, "former", false},
		{"10.0.0.1:7900", false, "a", false},
		{"10.0.0.1:7900", true, "a", true},
		{"10.0.0.1:7900", true, "", true},
	} {
		s := settings{
			follows: c.followed, advertise: "former",
			Data: t.TempDir(),
		}
		if err := rememberBinds(s, wire.Addrs{Mesh: c.former, ClientTCP: ":1", ClientWS: ":2", Admin: ":3"}); err != nil {
			t.Fatal(err)
		}
		if s.advertise = c.advertise; s.meshFollowsAdvertise() != c.want {
			t.Errorf("%+v: got the opposite", c)
		}
	}
}
