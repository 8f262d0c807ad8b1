package simnet

import (
	"math/rand/v2"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"
)

// Path sets the treatment of packets from one node to another. The zero Path passes all packets.
type Path struct {
	Cut    bool          // no packet arrives
	Loss   float64       // share of lost packets, 0 to 1
	Delay  time.Duration // extra delay of every packet
	Jitter time.Duration // additional random delay, at most this much; reorders packets
	// BulkRate limits packets of more than 1000 bytes to so many bytes per second, and drops the rest. A transfer is then
	// slow, and heartbeats are not. 0: no limit.
	BulkRate int
}

// Paths has the faults between the nodes of a network, in memory or through proxies. Several goroutines
// may call the methods.
type Paths struct {
	nodes atomic.Int64

	mu     sync.Mutex
	paths  map[[2]int]Path
	busy   map[[2]int]time.Time // until when a path has used up its BulkRate
	random *rand.Rand
	late   []packet // sorted by due time
	timer  *time.Timer
}

// packet is a delayed packet.
type packet struct {
	at   time.Time
	b    []byte
	send func([]byte)
}

// maxLate limits the delayed packets. Further packets are dropped, as in a real network.
const maxLate = 20_000

// NewPaths returns paths without faults between that many nodes.
func NewPaths(nodes int, random *rand.Rand) *Paths {
	n := &Paths{paths: map[[2]int]Path{}, busy: map[[2]int]time.Time{}, random: random}
	n.nodes.Store(int64(nodes))
	return n
}

func (n *Paths) count() int { return int(n.nodes.Load()) }

// Set changes the treatment of packets between two nodes, given by index.
func (n *Paths) Set(from, to int, p Path) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.paths[[2]int{from, to}] = p
}

// SetAll changes the treatment of all packets.
func (n *Paths) SetAll(p Path) {
	for i := range n.count() {
		for j := range n.count() {
			if i != j {
				n.Set(i, j, p)
			}
		}
	}
}

// CutBetween separates two nodes in both directions.
func (n *Paths) CutBetween(a, b int) {
	n.Set(a, b, Path{Cut: true})
	n.Set(b, a, Path{Cut: true})
}

// Isolate separates a node from all others, in both directions.
func (n *Paths) Isolate(node int) {
	n.Mute(node)
	n.Deafen(node)
}

// Mute drops every packet from a node. The node still receives packets.
func (n *Paths) Mute(node int) {
	for i := range n.count() {
		if i != node {
			n.Set(node, i, Path{Cut: true})
		}
	}
}

// Deafen drops every packet to a node. The other nodes still receive its packets.
func (n *Paths) Deafen(node int) {
	for i := range n.count() {
		if i != node {
			n.Set(i, node, Path{Cut: true})
		}
	}
}

// Ring limits each node to the packets of one neighbour.
func (n *Paths) Ring() {
	k := n.count()
	for i := range k {
		for j := range k {
			if i != j && j != (i+1)%k {
				n.Set(i, j, Path{Cut: true})
			}
		}
	}
}

// Heal removes all faults.
func (n *Paths) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.paths)
}

// Pass drops, delays or sends one packet. b is valid only during the call, and so is the argument of send.
// It is no method, because the released faults.Network has all of those.
func Pass(n *Paths, from, to int, latency time.Duration, b []byte, send func([]byte)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := n.paths[[2]int{from, to}]
	if p.Cut || p.Loss > 0 && n.random.Float64() < p.Loss {
		return
	}
	if p.BulkRate > 0 && len(b) > 1000 && !n.admitLocked([2]int{from, to}, time.Duration(len(b))*time.Second/time.Duration(p.BulkRate)) {
		return
	}
	delay := latency + p.Delay
	if p.Jitter > 0 {
		delay += time.Duration(n.random.Int64N(int64(p.Jitter)))
	}
	if delay == 0 {
		send(b)
		return
	}
	if len(n.late) >= maxLate {
		return
	}
	at := time.Now().Add(delay)
	place := n.dueLocked(at) // packets with the same due time keep their order
	n.late = slices.Insert(n.late, place, packet{at, slices.Clone(b), send})
	switch {
	case n.timer == nil:
		n.timer = time.AfterFunc(delay, n.sendDue)
	case place == 0: // each reset makes the runtime visit all timers, which is most of the work with 100 nodes
		n.timer.Reset(delay)
	}
}

// admitLocked charges a path for the time of a packet, unless it has sent a second ahead.
func (n *Paths) admitLocked(path [2]int, cost time.Duration) bool {
	ahead := max(time.Until(n.busy[path]), 0)
	if ahead > time.Second {
		return false
	}
	n.busy[path] = time.Now().Add(ahead + cost)
	return true
}

// dueLocked counts the packets that are due at a time.
func (n *Paths) dueLocked(at time.Time) int {
	return sort.Search(len(n.late), func(i int) bool { return n.late[i].at.After(at) })
}

// sendDue holds the lock while it sends, which keeps the packets in order.
func (n *Paths) sendDue() {
	n.mu.Lock()
	defer n.mu.Unlock()
	due := n.dueLocked(time.Now())
	for _, p := range n.late[:due] {
		p.send(p.b)
	}
	if n.late = slices.Delete(n.late, 0, due); len(n.late) > 0 {
		n.timer.Reset(time.Until(n.late[0].at))
	}
}
