// Package assign chooses a node for a client that is about to connect.
//
// The package knows neither the network nor the table. The caller passes the nodes that take
// clients, with their last known load.
package assign

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
)

// Policy is the rule by which a node is chosen.
type Policy uint8

const (
	MinClients Policy = iota // the node with the fewest clients
	RoundRobin               // one after the other
	// By the user. The choice stays the same while the nodes are the same. When a node comes or
	// goes, most users keep theirs.
	Hash
)

var names = [...]string{"min-clients", "round-robin", "hash"}

func (p Policy) String() string { return names[min(int(p), len(names)-1)] }

// ParsePolicy reads min-clients (also if s is empty), round-robin or hash.
func ParsePolicy(s string) (Policy, error) {
	if s == "" {
		return MinClients, nil
	}
	if i := slices.Index(names[:], s); i >= 0 {
		return Policy(i), nil
	}
	return 0, fmt.Errorf("assign policy %q: want min-clients, round-robin or hash", s)
}

// Node is a node that takes clients.
type Node struct {
	ID      wire.NodeID
	Name    string
	Addr    string
	Clients int           // last known number
	At      time.Duration // when the node had that many, on the clock of Pick's argument now
}

// Picker chooses nodes. It is safe for concurrent use.
type Picker struct {
	policy Policy

	mu   sync.Mutex
	sent map[wire.NodeID][]time.Duration // when clients were sent to a node, since its figure
	turn uint64
}

// arriving is how long a client may need to reach its node. A client that was sent shortly before a
// figure was taken may be missing in the figure.
const arriving = 100 * time.Millisecond

// NewPicker makes a Picker for a policy.
func NewPicker(p Policy) *Picker { return &Picker{policy: p, sent: map[wire.NodeID][]time.Duration{}} }

// Policy returns the picker's policy.
func (p *Picker) Policy() Policy { return p.policy }

// Pick chooses a node for a client. The result is false if there is no node. now is on the clock of
// the nodes' At.
//
// Clients that were sent to a node after its figure was taken count as its clients, and so do those
// sent shortly before. Otherwise all clients that ask in between would go to the same node. The
// returned node includes them in Clients.
func (p *Picker) Pick(client wire.ClientID, now time.Duration, nodes []Node) (Node, bool) {
	if len(nodes) == 0 {
		return Node{}, false
	}
	nodes = slices.Clone(nodes)
	slices.SortFunc(nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	p.mu.Lock()
	defer p.mu.Unlock()
	for id := range p.sent {
		if !slices.ContainsFunc(nodes, func(n Node) bool { return n.ID == id }) {
			delete(p.sent, id)
		}
	}
	for i := range nodes {
		n := &nodes[i]
		sent := p.sent[n.ID]
		known, _ := slices.BinarySearch(sent, n.At-arriving)
		p.sent[n.ID] = sent[known:]
		n.Clients += len(sent) - known
	}
	n := nodes[0]
	switch p.policy {
	case RoundRobin:
		n = nodes[p.turn%uint64(len(nodes))]
		p.turn++
	case Hash:
		n = slices.MaxFunc(nodes, func(a, b Node) int { return cmp.Compare(weight(client, a.ID), weight(client, b.ID)) })
	default:
		first := int(p.turn % uint64(len(nodes))) // nodes with equal load take turns
		p.turn++
		n = nodes[first]
		for i := range nodes {
			if c := nodes[(first+i)%len(nodes)]; c.Clients < n.Clients {
				n = c
			}
		}
	}
	p.sent[n.ID] = append(p.sent[n.ID], now)
	return n, true
}

// weight is the value of a node for a client. The node with the highest weight wins (rendezvous
// hashing).
//
// Every node computes the same weight. All devices of a user go to the same node.
func weight(client wire.ClientID, node wire.NodeID) uint64 {
	x := client.Hash() ^ uint64(node)*0x9e3779b97f4a7c15
	x ^= x >> 30 // splitmix64's finisher
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}

// Share returns the most clients that a node should have if the clients were spread evenly.
func Share(nodes []Node) int {
	sum := 0
	for _, n := range nodes {
		sum += n.Clients
	}
	if len(nodes) == 0 {
		return 0
	}
	return (sum + len(nodes) - 1) / len(nodes)
}
