package livetest

import (
	"testing"

	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
)

// BenchmarkRequest measures a request to a service and its answer, with one request in flight. The
// client and the instance are on different nodes.
//
//	go test -run '^$' -bench Request ./node/internal/test/e2e/livetest
func BenchmarkRequest(b *testing.B) {
	c, nodes := testcluster.ForBenchmark(b)
	c.Dial("echo/1", nodes[1]).Serves("echo", testcluster.Echo("one"))
	alice := c.Dial("alice", nodes[0])
	for b.Loop() {
		alice.MustRequest(client.ToService("echo"), "a", "one:alice:a")
	}
}
