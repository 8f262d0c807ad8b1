// Package simnet is a network in memory, and the virtual time in which it runs.
package simnet

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"
)

// Net connects hosts, which are numbered from 0. Datagrams between them can be blocked, lost, delayed and
// reordered. Streams are reliable. All random choices come from a seed. An address belongs to the host
// that has last listened on it. Several goroutines may call the methods.
type Net struct {
	*Paths
	Latency time.Duration // of every datagram and stream; set it before the first use

	mu        sync.Mutex
	unplugged map[int]bool
	sent      map[int]Sent
	port      uint16 // last port that was assigned automatically
	hosts     map[netip.AddrPort]int
	sockets   map[netip.AddrPort]*socket
	listeners map[string]*listener
	streams   map[*stream]int // value: the target host
}

// Sent counts datagrams.
type Sent struct{ Packets, Bytes int }

// New returns a network without faults.
func New(hosts int, latency time.Duration, random *rand.Rand) *Net {
	return &Net{
		Paths: NewPaths(hosts, random), Latency: latency, unplugged: map[int]bool{}, sent: map[int]Sent{}, port: 20_000,
		hosts: map[netip.AddrPort]int{}, sockets: map[netip.AddrPort]*socket{}, listeners: map[string]*listener{}, streams: map[*stream]int{},
	}
}

// Addr returns a loopback address for a host. Development mode requires a loopback address.
func Addr(host int) netip.Addr { return netip.AddrFrom4([4]byte{127, 1, 0, byte(host + 1)}) }

// Traffic returns what each host has sent so far.
func (n *Net) Traffic() map[int]Sent {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.sent)
}

// Resize sets the number of hosts that faults such as Isolate apply to.
func (n *Net) Resize(hosts int) { n.nodes.Store(int64(hosts)) }

// Plug ends Unplug.
func (n *Net) Plug(host int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.unplugged, host)
}

// Unplug has the network effect of a killed process: its datagrams stop and its streams break.
func (n *Net) Unplug(host int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.unplugged[host] = true
	for s, h := range n.streams {
		if h == host {
			s.breakUp()
			delete(n.streams, s)
		}
	}
}

// Host has the calls of one host, in the forms that system.Host and the clients take.
type Host struct {
	net *Net
	id  int
}

// Host returns the host with a number.
func (n *Net) Host(id int) Host { return Host{n, id} }

// bindLocked chooses the address if bind is empty, and the port if that is 0.
func (h Host) bindLocked(bind string) (netip.AddrPort, error) {
	at, err := netip.ParseAddrPort(cmp.Or(bind, Addr(h.id).String()+":0"))
	if at.Port() == 0 {
		h.net.port++
		at = netip.AddrPortFrom(at.Addr(), h.net.port)
	}
	return at, err
}
