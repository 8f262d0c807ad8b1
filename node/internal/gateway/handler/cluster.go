package handler

import (
	"context"
	"math/rand/v2"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/transport"
	"imroute/raftfsm"
)

// This file implements gateway.Cluster.

func (c *Clients) LeaseLeft() time.Duration { return c.Lease.Left(clock.Now()) }

func (c *Clients) NodeName() string { return c.Name }

// Alternatives returns the other nodes that take clients. The order is random, so that these nodes
// share the load.
func (c *Clients) Alternatives(via string) (addrs []string) {
	for _, node := range c.Table.Nodes() {
		if node.ID == c.Self || node.State != raftfsm.Up {
			continue
		}
		if addr := transport.AddrOf(node.Addrs, via); addr != "" {
			addrs = append(addrs, addr)
		}
	}
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	return addrs
}

// Advertised returns this node's own address for the welcome of a client.
func (c *Clients) Advertised(via string) string {
	switch via {
	case transport.TCP:
		return c.Addrs().ClientTCP
	case transport.WS:
		return c.Addrs().ClientWS
	}
	return ""
}

func (c *Clients) Overdue() bool { return c.Owner.Overdue() }

func (c *Clients) NoteFenced() error { return c.Owner.NoteGuests() }

func (c *Clients) CutOff() bool {
	voters, _ := c.Raft.Voters() // none after an error
	reached := 0
	for _, id := range voters {
		if id == c.Self || c.Mesh.Connected(id) {
			reached++
		}
	}
	return !quorum.IsMajority(reached, len(voters))
}

func (c *Clients) StoreWriter() wire.NodeID { return c.Coordinator.Writer() }

func (c *Clients) NodesUp() (count int) {
	for _, node := range c.Table.Nodes() {
		if node.State == raftfsm.Up {
			count++
		}
	}
	return count
}

// keyWait limits the read that confirms the table's login keys.
const keyWait = time.Second

// ConfirmKeys does not wait without a lease, so that the client soon tries another node.
func (c *Clients) ConfirmKeys() *wire.Error {
	if !c.KeysInTable {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.ctx, keyWait)
	defer cancel()
	if !c.Lease.Holds(clock.Now()) || c.Owner.ConfirmTable(ctx) != nil {
		return wire.Errorf(wire.NoQuorum, "this node reaches no quorum, so it cannot confirm that the token is valid")
	}
	return nil
}
