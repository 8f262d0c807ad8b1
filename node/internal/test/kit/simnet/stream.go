package simnet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// listener accepts the streams to one address.
type listener struct {
	net   *Net
	addr  string
	host  int
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

// accepts limits the streams that wait for Accept. Further streams are refused.
const accepts = 256

// Listen accepts streams.
func (h Host) Listen(_ context.Context, _, bind string) (net.Listener, error) {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	at, err := h.bindLocked(bind)
	if err != nil {
		return nil, err
	}
	addr := at.String()
	if n.listeners[addr] != nil {
		return nil, fmt.Errorf("listen %s: %w", addr, syscall.EADDRINUSE)
	}
	l := &listener{net: n, addr: addr, host: h.id, conns: make(chan net.Conn, accepts), done: make(chan struct{})}
	n.listeners[addr] = l
	return l, nil
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case <-l.done:
		return nil, net.ErrClosed
	default:
	}
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() {
		l.net.mu.Lock()
		delete(l.net.listeners, l.addr) // refuses new streams
		l.net.mu.Unlock()
		close(l.done)
		for {
			select {
			case c := <-l.conns:
				_ = c.Close()
			default:
				return
			}
		}
	})
	return nil
}

func (l *listener) Addr() net.Addr { return tcpAddr(l.addr) }

func tcpAddr(s string) net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(s))
}

// DialContext connects a client to a listener. Clients belong to no host.
func (n *Net) DialContext(ctx context.Context, _, addr string) (net.Conn, error) {
	timer := time.NewTimer(2 * n.Latency)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[addr]
	if l == nil || n.unplugged[l.host] {
		return nil, fmt.Errorf("dial %s: %w", addr, syscall.ECONNREFUSED)
	}
	n.port++
	mine := netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 2, 0, 1}), n.port).String()
	there, back := newPipe(n.Latency), newPipe(n.Latency)
	client := &stream{net: n, in: back, out: there, local: tcpAddr(mine), remote: tcpAddr(addr)}
	server := &stream{net: n, in: there, out: back, local: tcpAddr(addr), remote: tcpAddr(mine)}
	select {
	case l.conns <- server:
	default:
		return nil, fmt.Errorf("dial %s: %w", addr, syscall.ECONNREFUSED)
	}
	n.streams[server] = l.host
	return client, nil
}

// DialContext connects the host to a listener. The stream also breaks if this host is unplugged.
func (h Host) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	n := h.net
	conn, err := n.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	unplugged := n.unplugged[h.id]
	n.streams[conn.(*stream)] = h.id
	n.mu.Unlock()
	if unplugged {
		_ = conn.Close()
		return nil, fmt.Errorf("dial %s: %w", addr, syscall.ENETUNREACH)
	}
	return conn, nil
}

// stream is one end of a stream.
type stream struct {
	net           *Net
	in, out       *pipe
	local, remote net.Addr
}

func (s *stream) Read(b []byte) (int, error)  { return s.in.read(b) }
func (s *stream) Write(b []byte) (int, error) { return s.out.write(b) }
func (s *stream) LocalAddr() net.Addr         { return s.local }
func (s *stream) RemoteAddr() net.Addr        { return s.remote }
func (s *stream) CloseWrite() error           { s.out.end(nil, nil); return nil }

// Close delivers the written data before the stream ends.
func (s *stream) Close() error {
	s.out.end(nil, net.ErrClosed)
	s.in.end(net.ErrClosed, syscall.EPIPE)
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	delete(s.net.streams, s)
	return nil
}

// breakUp resets both directions.
func (s *stream) breakUp() {
	s.in.end(syscall.ECONNRESET, syscall.ECONNRESET)
	s.out.end(syscall.ECONNRESET, syscall.ECONNRESET)
}

func (s *stream) SetDeadline(t time.Time) error {
	return errors.Join(s.SetReadDeadline(t), s.SetWriteDeadline(t))
}

func (s *stream) SetReadDeadline(t time.Time) error {
	s.in.mu.Lock()
	defer s.in.mu.Unlock()
	s.in.readBy.set(&s.in.mu, s.in.changed, t)
	return nil
}

func (s *stream) SetWriteDeadline(t time.Time) error {
	s.out.mu.Lock()
	defer s.out.mu.Unlock()
	s.out.writeBy.set(&s.out.mu, s.out.changed, t)
	return nil
}

// pipe is one direction of a stream. Bytes arrive after a delay, and a limit applies to the
// bytes in flight.
type pipe struct {
	delay time.Duration

	mu              sync.Mutex
	changed         *sync.Cond
	under           []chunk
	size            int
	ended           bool  // no further writes
	readErr         error // replaces the remaining data
	writeErr        error
	readBy, writeBy deadline
	arrival         deadline // arrival time of the first chunk
}

type chunk struct {
	at time.Time
	b  []byte
}

// window limits the bytes in flight in one direction. A writer blocks beyond this limit.
const window = 256 << 10

func newPipe(delay time.Duration) *pipe {
	p := &pipe{delay: delay}
	p.changed = sync.NewCond(&p.mu)
	return p
}

func (p *pipe) write(b []byte) (n int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(b) > 0 {
		switch {
		case p.writeErr != nil:
			return n, p.writeErr
		case p.ended:
			return n, net.ErrClosed
		case p.writeBy.over():
			return n, os.ErrDeadlineExceeded
		case p.size >= window:
			p.changed.Wait()
			continue
		}
		k := min(len(b), window-p.size)
		p.under = append(p.under, chunk{time.Now().Add(p.delay), append([]byte(nil), b[:k]...)})
		if len(p.under) == 1 {
			p.arrival.set(&p.mu, p.changed, p.under[0].at)
		}
		p.size += k
		n += k
		b = b[k:]
	}
	return n, nil
}

func (p *pipe) read(b []byte) (n int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		arrived := len(p.under) > 0 && !p.under[0].at.After(time.Now())
		switch {
		case p.readErr != nil:
			return 0, p.readErr
		case p.readBy.over():
			return 0, os.ErrDeadlineExceeded
		case len(b) == 0:
			return 0, nil
		case !arrived && len(p.under) == 0 && p.ended:
			return 0, io.EOF
		case !arrived:
			p.changed.Wait()
			continue
		}
		for n < len(b) && len(p.under) > 0 && !p.under[0].at.After(time.Now()) {
			c := &p.under[0]
			k := copy(b[n:], c.b)
			n += k
			p.size -= k
			if c.b = c.b[k:]; len(c.b) == 0 {
				p.under = p.under[1:]
			}
		}
		if len(p.under) > 0 {
			p.arrival.set(&p.mu, p.changed, p.under[0].at)
		}
		p.changed.Broadcast()
		return n, nil
	}
}

// end ends the direction for writers. Reads and writes return the given errors if these are not
// nil.
func (p *pipe) end(readErr, writeErr error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended = true
	if p.readErr == nil {
		p.readErr = readErr
	}
	if p.writeErr == nil {
		p.writeErr = writeErr
	}
	if p.readErr != nil {
		p.under, p.size = nil, 0
	}
	p.changed.Broadcast()
}
