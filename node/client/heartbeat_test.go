package client

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
)

func TestHeartbeatsSpareTheRateOfOlderNodes(t *testing.T) {
	for _, row := range []struct {
		revision uint32
		watched  bool
		want     time.Duration
	}{
		{wire.ChatRevision, true, streamAliveRare},
		{wire.StreamRevision, false, streamAliveRare},
		{wire.StreamRevision, true, streamAlive},
		{wire.HeartbeatRevision, false, streamAlive},
	} {
		synctest.Test(t, func(t *testing.T) {
			network := newNetwork(t)
			node := network.add("a:1")
			var conn *fakeConn
			c := open(t, network.config("a:1"), func() {
				conn = node.accept()
				conn.want(wire.TypeLogin)
				conn.send(wire.Frame{Type: wire.TypeWelcome, Epoch: 1, IdleMS: 30000, Revision: row.revision})
			})
			defer shut(t, c)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go func() {
				if s, err := c.Stream(ctx, ToUser("bob")); err == nil && row.watched {
					s.Context()
				}
			}()
			conn.send(wire.Frame{Type: wire.TypeResult, ID: conn.want(wire.TypeSend).ID, Code: wire.Stored, Seq: 1})
			for range 3 {
				began := time.Now()
				conn.result(conn.want(wire.TypeAppend).ID, wire.OK)
				if took := time.Since(began); took != row.want {
					t.Errorf("%+v: a heartbeat after %v", row, took)
				}
			}
		})
	}
}
