package slotstest

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
)

func TestNewerLoginOfAUserKeepsTheID(t *testing.T) {
	nodes := testcluster.Start(t, 2).Nodes
	aged := func(slot uint32, id string, age time.Duration) *wire.Frame {
		f := login(slot, id)
		f.AgeMS = uint32(age.Milliseconds())
		return f
	}
	present := connect(t, nodes[0], login(0, "server/present"))
	for i, n := range nodes {
		late, id := connect(t, n, login(0, fmt.Sprint("server/", i))), fmt.Sprint("user", i)
		present.hold(aged(1, id, 2*time.Hour))
		late.send(aged(1, id, 3*time.Hour))
		late.expect(1, wire.TypeKick, wire.AlreadyOnline)
		late.hold(aged(2, id, time.Hour))
		present.expect(1, wire.TypeKick, wire.Replaced)

		back := login(1, id+"-back") // a return without an age is no new login
		back.Attempt, back.IfFree = 2, 1
		present.hold(back)
		late.hold(aged(3, back.Client, time.Hour))
		present.expect(1, wire.TypeKick, wire.Replaced)
	}
}

func TestStepDownWaitsForSlotsThatKeepMoving(t *testing.T) {
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		nodes := c.Start(2, func(cfg *node.Config) { cfg.NonVoter = !cfg.Bootstrap })
		var at [2]*holder
		for i, n := range nodes {
			conn, err := c.DialContext(t.Context(), "tcp", n.Addrs().ClientTCP)
			c.Must(err)
			at[i] = connectOver(t, conn, login(0, fmt.Sprint("server/", i)))
		}
		var users []*wire.Frame
		for i := range uint32(3) {
			users = append(users, login(i+1, fmt.Sprint("user", i)))
			at[1].hold(users[i])
		}
		var stopping sync.WaitGroup
		defer stopping.Wait()
		stopping.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), 45*time.Second)
			defer cancel()
			nodes[1].StepDown(ctx)
			if err := c.Close(nodes[1]); err != nil {
				t.Error(err)
			}
		})
		at[1].expect(0, wire.TypeGoaway, wire.Draining)
		for _, user := range users {
			time.Sleep(8 * time.Second)
			user.Attempt, user.IfFree = 2, 1
			at[0].hold(user)
			at[1].expect(user.Slot, wire.TypeKick, wire.Superseded)
		}
		at[1].send(&wire.Frame{Type: wire.TypeBye})
	})
}
