package client

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
)

func TestSilentStreamSendsHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := newNetwork(t)
		node := network.add("a:1")
		var conn *fakeConn
		c := open(t, network.config("a:1"), func() {
			conn = node.accept()
			conn.want(wire.TypeLogin)
			conn.send(wire.Frame{Type: wire.TypeWelcome, Revision: wire.NodeRevision, Epoch: 1, IdleMS: 30000})
		})
		defer shut(t, c)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go func() { _, _ = c.Stream(ctx, ToUser("bob")) }()
		conn.send(wire.Frame{Type: wire.TypeResult, ID: conn.want(wire.TypeSend).ID, Code: wire.Stored, Seq: 1, Claim: wire.ClaimWon})
		for range 3 {
			began := time.Now()
			conn.result(conn.want(wire.TypeAppend).ID, wire.OK)
			if took := time.Since(began); took != streamAlive {
				t.Errorf("a heartbeat after %v", took)
			}
		}
	})
}
