package nodetest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"imroute/node"
)

// simNet is a network in memory. Datagrams between the nodes can be blocked, lost, delayed and
// reordered. Streams to the client and admin listeners are reliable. All random choices come
// from a seed. Each host has its own address and can be unplugged.
type simNet struct {
	paths *Network // supplies only the rules for lost and delayed packets
	base  time.Duration

	mu      sync.Mutex
	random  *rand.Rand
	up      []bool // by host; the last one is that of the back end
	sent    []sent // by host
	port    uint16 // last port that was assigned automatically
	sockets map[netip.AddrPort]*simSocket
	doors   map[string]*simListener
	streams map[*simStream]int // value: the target host
	late    packets
	timer   *time.Timer
	wakeAt  time.Time // of timer
}

// sent counts datagrams.
type sent struct{ packets, bytes int }

// traffic returns what each host has sent so far.
func (n *simNet) traffic() []sent {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.sent)
}

func newSimNet(hosts int, base time.Duration, random *rand.Rand) *simNet {
	return &simNet{
		paths: &Network{fronts: make([]*front, hosts), paths: map[[2]int]Path{}}, base: base, random: random, up: make([]bool, hosts+1),
		sent: make([]sent, hosts+1),
		port: 20_000, sockets: map[netip.AddrPort]*simSocket{}, doors: map[string]*simListener{}, streams: map[*simStream]int{},
	}
}

// simAddr returns the loopback address of a host. Development mode requires a loopback address.
func simAddr(host int) netip.Addr { return netip.AddrFrom4([4]byte{127, 1, 0, byte(host + 1)}) }

func hostOf(a netip.Addr) int { return int(a.As4()[3]) - 1 }

// host returns the network and clock for one node.
func (n *simNet) host(i int) *node.Host {
	return &node.Host{
		ListenPacket: func(bind string) (net.PacketConn, error) { return n.socket(i, bind) },
		Listen:       func(_ context.Context, _, addr string) (net.Listener, error) { return n.listen(i, addr) },
	}
}

func (n *simNet) plug(host int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.up[host] = true
}

// unplug has the network effect of a killed process: its datagrams stop and its streams break.
func (n *simNet) unplug(host int) {
	n.mu.Lock()
	var broken []*simStream
	n.up[host] = false
	for s, h := range n.streams {
		if h == host {
			broken = append(broken, s)
			delete(n.streams, s)
		}
	}
	n.mu.Unlock()
	for _, s := range broken {
		s.breakUp()
	}
}

func (n *simNet) socket(host int, bind string) (net.PacketConn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.port++
	at := netip.AddrPortFrom(simAddr(host), n.port)
	if bind != "" {
		var err error
		if at, err = netip.ParseAddrPort(bind); err != nil {
			return nil, err
		}
	}
	if n.sockets[at] != nil {
		return nil, fmt.Errorf("listen %v: %w", at, syscall.EADDRINUSE)
	}
	s := &simSocket{net: n, at: at, host: host}
	s.came = sync.NewCond(&s.mu)
	n.sockets[at] = s
	return s, nil
}

func (n *simNet) send(from *simSocket, to netip.AddrPort, b []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sent[from.host].packets++
	n.sent[from.host].bytes += len(b)
	target := hostOf(to.Addr())
	if target < 0 || target >= len(n.up) || !n.up[from.host] || !n.up[target] || len(n.late) >= maxLate {
		return
	}
	n.paths.mu.Lock()
	p := n.paths.paths[[2]int{from.host, target}]
	n.paths.mu.Unlock()
	if p.Cut || p.Loss > 0 && n.random.Float64() < p.Loss {
		return
	}
	wait := n.base + p.Delay
	if p.Jitter > 0 {
		wait += time.Duration(n.random.Int64N(int64(p.Jitter)))
	}
	d := datagram{from.at, append([]byte(nil), b...)}
	n.late.add(packet{at: time.Now().Add(wait), send: func([]byte) {
		if s := n.sockets[to]; s != nil && n.up[target] {
			s.take(d)
		}
	}})
	n.deliverLocked()
}

// deliverLocked delivers the datagrams that are due. The lock keeps them in order.
func (n *simNet) deliverLocked() {
	due, next := n.late.due()
	for _, p := range due {
		p.send(p.b)
	}
	// Resetting a running timer makes the runtime visit all timers, even if the time stays the same.
	// With 100 nodes, that would be most of the work.
	if len(n.late) == 0 || n.late[0].at.Equal(n.wakeAt) {
		return
	}
	n.wakeAt = n.late[0].at
	if n.timer != nil {
		n.timer.Reset(next)
		return
	}
	n.timer = time.AfterFunc(next, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.deliverLocked()
	})
}

type datagram struct {
	from netip.AddrPort
	b    []byte
}

// simSocket is a datagram socket, with the methods of net.PacketConn that QUIC uses.
type simSocket struct {
	net  *simNet
	at   netip.AddrPort
	host int

	mu     sync.Mutex
	came   *sync.Cond
	queue  []datagram
	until  deadline
	closed bool
}

// simBacklog limits the unread datagrams of a socket. The socket drops further datagrams.
const simBacklog = 4096

func (s *simSocket) take(d datagram) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed && len(s.queue) < simBacklog {
		s.queue = append(s.queue, d)
		s.came.Signal()
	}
}

func (s *simSocket) ReadFrom(b []byte) (int, net.Addr, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch {
		case s.closed:
			return 0, nil, net.ErrClosed
		case s.until.over():
			return 0, nil, os.ErrDeadlineExceeded
		case len(s.queue) > 0:
			d := s.queue[0]
			s.queue = s.queue[1:]
			return copy(b, d.b), net.UDPAddrFromAddrPort(d.from), nil
		}
		s.came.Wait()
	}
}

func (s *simSocket) WriteTo(b []byte, to net.Addr) (int, error) {
	s.mu.Lock()
	closed := s.closed
	s.mu.Unlock()
	if closed {
		return 0, net.ErrClosed
	}
	udp, ok := to.(*net.UDPAddr)
	if !ok {
		return 0, fmt.Errorf("%v is not a datagram address", to)
	}
	addr := udp.AddrPort()
	s.net.send(s, netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port()), b)
	return len(b), nil
}

func (s *simSocket) Close() error {
	s.mu.Lock()
	closed := s.closed
	s.closed = true
	s.until.set(&s.mu, s.came, time.Time{})
	s.came.Broadcast()
	s.mu.Unlock()
	if closed {
		return net.ErrClosed
	}
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	delete(s.net.sockets, s.at)
	return nil
}

func (s *simSocket) LocalAddr() net.Addr { return net.UDPAddrFromAddrPort(s.at) }

func (s *simSocket) SetReadDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.until.set(&s.mu, s.came, t)
	return nil
}

func (s *simSocket) SetDeadline(t time.Time) error    { return s.SetReadDeadline(t) }
func (s *simSocket) SetWriteDeadline(time.Time) error { return nil } // writes never block
func (s *simSocket) SetReadBuffer(int) error          { return nil } // QUIC calls this method
func (s *simSocket) SetWriteBuffer(int) error         { return nil }

// deadline wakes the goroutines that wait on a condition at a given time. The lock of the
// condition guards the deadline.
type deadline struct {
	at    time.Time // zero: none
	timer *time.Timer
}

func (d *deadline) over() bool { return !d.at.IsZero() && !time.Now().Before(d.at) }

func (d *deadline) set(mu *sync.Mutex, c *sync.Cond, t time.Time) {
	d.at = t
	if d.timer != nil {
		d.timer.Stop()
	}
	if !t.IsZero() {
		wake := func() {
			mu.Lock() // without the lock, the signal could come between the time check and the wait
			defer mu.Unlock()
			c.Broadcast()
		}
		if d.timer == nil {
			d.timer = time.AfterFunc(time.Until(t), wake)
		} else {
			d.timer.Reset(time.Until(t))
		}
	}
	c.Broadcast()
}
