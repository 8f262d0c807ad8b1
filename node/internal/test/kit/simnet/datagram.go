package simnet

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

// ListenPacket opens a socket for datagrams.
func (h Host) ListenPacket(bind string) (net.PacketConn, error) {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	at, err := h.bindLocked(bind)
	if err != nil {
		return nil, err
	}
	if n.sockets[at] != nil {
		return nil, fmt.Errorf("listen %v: %w", at, syscall.EADDRINUSE)
	}
	s := &socket{net: n, at: at, host: h.id}
	s.came = sync.NewCond(&s.mu)
	n.sockets[at], n.hosts[at] = s, h.id
	return s, nil
}

func (n *Net) send(from *socket, to netip.AddrPort, b []byte) {
	n.mu.Lock()
	before := n.sent[from.host]
	n.sent[from.host] = Sent{before.Packets + 1, before.Bytes + len(b)}
	target, known := n.hosts[to]
	lost := !known || n.unplugged[from.host] || n.unplugged[target]
	n.mu.Unlock()
	if lost {
		return
	}
	Pass(n.Paths, from.host, target, n.Latency, b, func(b []byte) {
		n.mu.Lock()
		defer n.mu.Unlock()
		if s := n.sockets[to]; s != nil && !n.unplugged[target] {
			s.take(datagram{from.at, slices.Clone(b)})
		}
	})
}

type datagram struct {
	from netip.AddrPort
	b    []byte
}

// socket is a datagram socket, with the methods of net.PacketConn that QUIC uses.
type socket struct {
	net  *Net
	at   netip.AddrPort
	host int

	mu     sync.Mutex
	came   *sync.Cond
	queue  []datagram
	until  deadline
	closed bool
}

// backlog limits the unread datagrams of a socket. The socket drops further datagrams.
const backlog = 4096

func (s *socket) take(d datagram) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed && len(s.queue) < backlog {
		s.queue = append(s.queue, d)
		s.came.Signal()
	}
}

func (s *socket) ReadFrom(b []byte) (int, net.Addr, error) {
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

func (s *socket) WriteTo(b []byte, to net.Addr) (int, error) {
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

func (s *socket) Close() error {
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

func (s *socket) LocalAddr() net.Addr { return net.UDPAddrFromAddrPort(s.at) }

func (s *socket) SetReadDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.until.set(&s.mu, s.came, t)
	return nil
}

func (s *socket) SetDeadline(t time.Time) error    { return s.SetReadDeadline(t) }
func (s *socket) SetWriteDeadline(time.Time) error { return nil } // writes never block
func (s *socket) SetReadBuffer(int) error          { return nil } // QUIC calls this method
func (s *socket) SetWriteBuffer(int) error         { return nil }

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
