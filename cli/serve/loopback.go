package serve

import (
	"log/slog"
	"strings"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/auth"
)

// tellPrivate warns of ports that get the host of --advertise, but listen on loopback. A port with an
// advertised address of its own is behind a proxy.
func (s *settings) tellPrivate(bound wire.Addrs, log *slog.Logger) {
	if s.advertise == "" || auth.Loopback(s.advertise) {
		return
	}
	var private []string
	for i, name := range [4]string{1: "client", 2: "client-ws", 3: "admin"} {
		if name != "" && binds(&s.Config)[i].Advertise == "" && auth.Loopback(*kit.Listeners(&bound)[i]) {
			private = append(private, name)
		}
	}
	if len(private) > 0 {
		log.Warn("these ports listen on loopback despite --advertise, so only this machine can connect to them",
			"listener", strings.Join(private, ","),
			"hint", "to open them, give --client :7901 and --client-ws :7902 with --client-cert and --client-key, "+
				"and --admin :7903 with --admin-node-cert")
	}
}
