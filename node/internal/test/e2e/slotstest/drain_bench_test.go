//go:build linux

package slotstest

import (
	"flag"
	"fmt"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

var drainedUsers = flag.Int("users", 50_000, "ids of the holder in BenchmarkDrain")

// BenchmarkDrain empties a node at which a Node.js server holds its users. Run it with -benchtime 1x.
func BenchmarkDrain(b *testing.B) {
	c := testcluster.Start(b, 3)
	drained := c.Named("n2")
	gateway := drained.Parts().Gateway
	start(b, append(nodeApp(b, "users.mjs"), drained.Addrs().ClientWS, fmt.Sprint(*drainedUsers))...)
	wait.Until(b, "all users", func() bool { return gateway.Count() > *drainedUsers })
	b.ResetTimer()
	_, err := c.Admin.Drain(b.Context(), "n2", false)
	check(b, err)
	wait.Until(b, "an empty node", func() bool { return gateway.Count() == 0 })
	b.StopTimer()
	c.Stop(drained) // all sessions have been counted then
	b.ReportMetric(float64(*drainedUsers)-float64(gateway.Stats().Closes.Read()[wire.Superseded]), "cut-off")
}
