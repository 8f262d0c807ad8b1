package serve

import (
	"log/slog"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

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
