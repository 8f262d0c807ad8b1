package node

import (
	"testing"

	"imroute/node/internal/cluster/discover"
)

func TestOnlyLoopbackNeedsNoSecret(t *testing.T) {
	home := t.TempDir()
	for _, name := range []string{"XDG_CONFIG_HOME", "HOME", "AppData"} {
		t.Setenv(name, home)
	}
	shared, err := discover.LocalSecret()
	if err != nil || discover.CheckSecret(shared) != nil {
		t.Fatalf("%q, %v", shared, err)
	}
	for _, c := range []struct {
		mesh   Bind
		join   []string
		secret string
		expect int
	}{
		{Bind{}, []string{"127.0.0.1:7900"}, shared, 1},
		{Bind{Bind: "127.0.0.1:7910"}, []string{"127.0.0.1:7900"}, shared, 0},
		{Bind{}, []string{"127.0.0.1:7900", "localhost:7910"}, shared, 0},
		{Bind{}, []string{"127.0.0.1:7900", "10.0.0.2:7900"}, "", 0},
		{Bind{Bind: "10.0.0.1:7900"}, []string{"10.0.0.1:7900"}, "", 0},
		{Bind{Bind: ":7900", Advertise: "127.0.0.1"}, []string{"127.0.0.1:7900"}, "", 0},
		{Bind{Advertise: "10.0.0.1"}, []string{"127.0.0.1:7900"}, "", 0},
	} {
		cfg := Config{Mesh: c.mesh, Join: c.join, Discover: Discover{Cluster: "test"}}
		if err := cfg.relaxOnLoopback(); err != nil || cfg.Discover.Secret != c.secret || cfg.Discover.Expect != c.expect {
			t.Errorf("%v joins %v: %+v, %v", c.mesh, c.join, cfg.Discover, err)
		}
	}
}
