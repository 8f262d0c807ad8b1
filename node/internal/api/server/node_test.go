package server_test

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/api"
	"imroute/node/internal/api/server"
	"imroute/node/internal/test/kit/testcluster"
)

// Package node imports package server, so only an external test package can start a node for the other tests.
func init() {
	server.StartNode = func(t testing.TB) (*api.Service, func(wire.ClientID, ...string)) {
		c := testcluster.Start(t, 1, testcluster.KeepLease, func(cfg *node.Config) {
			cfg.Timings.Heartbeat, cfg.Timings.Election = 20*time.Millisecond, 20*time.Millisecond // the only voter cannot lose an election
		})
		n := c.Nodes[0]
		return n.Parts().Service, func(client wire.ClientID, groups ...string) {
			cfg, user := testcluster.DialConfig(client.ID, n)
			cfg.Tenant = client.Tenant
			c.Must(c.TryDial(cfg, user))
			user.Joins(groups...)
		}
	}
}
