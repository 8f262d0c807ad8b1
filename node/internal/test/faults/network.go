package faults

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"

	"imroute/node/internal/test/kit/simnet"
)

// Path sets the treatment of packets from one node to another. The zero Path passes all packets.
type Path = simnet.Path

type paths = simnet.Paths

// Network is a proxy between the nodes of a cluster. Each node has a front, which is the address
// that the other nodes know. The front forwards packets through one socket per sender and
// receiver, and answers return through the same socket. So the proxy knows the sender and the
// receiver of every packet.
//
// Several goroutines may call the methods.
type Network struct {
	*paths
	fronts []*front
	nodes  map[netip.AddrPort]int // by mesh socket

	wg   sync.WaitGroup
	stop chan struct{}
}

// front is the address at which the other nodes reach one node.
type front struct {
	net   *Network
	node  int
	conn  *net.UDPConn   // the advertised address
	inner netip.AddrPort // the node's own mesh socket

	mu   sync.Mutex
	from map[netip.AddrPort]*net.UDPConn // by sender: the socket that forwards to inner
}

// stranger is the sender index of a socket that belongs to no node: a joining process without a
// mesh. The proxy passes its packets unchanged.
const stranger = -1

// newNetwork opens a front for each node. inner holds the nodes' own sockets.
func newNetwork(inner []netip.AddrPort, seed uint64) (*Network, error) {
	n := &Network{
		nodes: map[netip.AddrPort]int{}, paths: simnet.NewPaths(len(inner), rand.New(rand.NewPCG(seed, 2))), stop: make(chan struct{}),
	}
	for i, addr := range inner {
		n.nodes[addr] = i
		conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			n.close()
			return nil, fmt.Errorf("proxy of node %d: %w", i+1, err)
		}
		grow(conn)
		n.fronts = append(n.fronts, &front{net: n, node: i, conn: conn, inner: addr, from: map[netip.AddrPort]*net.UDPConn{}})
	}
	for _, f := range n.fronts {
		n.wg.Go(f.run)
	}
	return n, nil
}

// grow asks for a buffer that can hold a burst. The kernel may grant less.
func grow(c *net.UDPConn) {
	_ = c.SetReadBuffer(2 << 20)
	_ = c.SetWriteBuffer(2 << 20)
}

func (n *Network) close() {
	close(n.stop)
	for _, f := range n.fronts {
		_ = f.conn.Close()
		f.mu.Lock()
		for _, c := range f.from {
			_ = c.Close()
		}
		f.mu.Unlock()
	}
	n.wg.Wait()
}

// Front returns the address to advertise for the node with this index.
func (n *Network) Front(node int) string { return n.fronts[node].conn.LocalAddr().String() }

// run forwards the packets that arrive at the front.
func (f *front) run() {
	buf := make([]byte, 64<<10)
	for {
		k, src, err := f.conn.ReadFromUDPAddrPort(buf)
		if err != nil {
			if f.net.over() {
				return
			}
			continue // the closed port of a peer causes an error here
		}
		src = netip.AddrPortFrom(src.Addr().Unmap(), src.Port())
		up := f.upstream(src)
		if up == nil {
			continue
		}
		// UDP: a failed packet is a lost packet
		simnet.Pass(f.net.paths, f.net.who(src), f.node, 0, buf[:k], func(b []byte) { _, _ = up.WriteToUDPAddrPort(b, f.inner) })
	}
}

// upstream returns the socket that forwards the packets of src, or nil after the network closed.
func (f *front) upstream(src netip.AddrPort) *net.UDPConn {
	f.mu.Lock()
	defer f.mu.Unlock()
	if up := f.from[src]; up != nil {
		return up
	}
	if f.net.over() {
		return nil
	}
	up, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil
	}
	grow(up)
	f.from[src] = up
	f.net.wg.Go(func() { f.back(src, up) })
	return up
}

// back forwards the node's answers to src.
func (f *front) back(src netip.AddrPort, up *net.UDPConn) {
	buf := make([]byte, 64<<10)
	for {
		k, from, err := up.ReadFromUDPAddrPort(buf)
		if err != nil {
			if f.net.over() {
				return
			}
			continue
		}
		if from.Port() != f.inner.Port() {
			continue
		}
		simnet.Pass(f.net.paths, f.node, f.net.who(src), 0, buf[:k], func(b []byte) { _, _ = f.conn.WriteToUDPAddrPort(b, src) })
	}
}

func (n *Network) who(addr netip.AddrPort) int {
	if i, ok := n.nodes[addr]; ok {
		return i
	}
	return stranger
}

func (n *Network) over() bool {
	select {
	case <-n.stop:
		return true
	default:
		return false
	}
}
