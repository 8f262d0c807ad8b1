package hold

import (
	"encoding/binary"
	"hash/fnv"
	"math"
	"net"
	"sync/atomic"
	"time"

	"imroute/node/internal/base/netconn"
)

// endpoint is an end of a stream as users see it. It has the same addresses on every path, and after Close it fails as
// a socket does.
type endpoint struct {
	netconn.Stream
	local, remote streamAddr
	closed        atomic.Bool
}

func (e *endpoint) LocalAddr() net.Addr  { return e.local.tcp() }
func (e *endpoint) RemoteAddr() net.Addr { return e.remote.tcp() }

func (e *endpoint) Read(b []byte) (int, error) {
	n, err := e.Stream.Read(b)
	return n, e.explain(err)
}

func (e *endpoint) Write(b []byte) (int, error) {
	n, err := e.Stream.Write(b)
	return n, e.explain(err)
}

// explain lets Close come before an earlier end of the stream, and before a deadline.
func (e *endpoint) explain(err error) error {
	if err != nil && e.closed.Load() {
		return net.ErrClosed
	}
	return err
}

func (e *endpoint) CloseWrite() error {
	if e.closed.Load() {
		return net.ErrClosed
	}
	return e.Stream.CloseWrite()
}

func (e *endpoint) Close() error {
	if e.closed.Swap(true) {
		return nil
	}
	return e.Stream.Close()
}

// Abort does nothing after Close, whose last bytes may still be under way.
func (e *endpoint) Abort() {
	if !e.closed.Load() {
		e.Stream.Abort()
	}
}

func (e *endpoint) SetDeadline(t time.Time) error     { return e.ifOpen(e.Stream.SetDeadline(t)) }
func (e *endpoint) SetReadDeadline(t time.Time) error { return e.ifOpen(e.Stream.SetReadDeadline(t)) }

func (e *endpoint) SetWriteDeadline(t time.Time) error { return e.ifOpen(e.Stream.SetWriteDeadline(t)) }

func (e *endpoint) ifOpen(err error) error {
	if e.closed.Load() {
		return net.ErrClosed
	}
	return err
}

// streamAddr is the address of an end of a stream: 48 bits of a host, and a port.
//
// Servers and middleware parse a connection's address, count by its host, and take it for the key of the connection. A
// real address would differ with the path, and would pass a check for local or private callers. So the hosts are
// in 100::/64, which RFC 6666 keeps off all networks.
type streamAddr uint64

func (a streamAddr) tcp() *net.TCPAddr {
	ip := make(net.IP, net.IPv6len)
	ip[0] = 1
	binary.BigEndian.PutUint64(ip[8:], uint64(a>>16))
	return &net.TCPAddr{IP: ip, Port: int(uint16(a))}
}

// addrOf returns the address of the nth stream of an instance or an id. The host changes when the ports are used up.
func addrOf(name string, n uint64) streamAddr {
	hash := fnv.New64a()
	_, _ = hash.Write([]byte(name)) // never fails
	return streamAddr((hash.Sum64()+n/math.MaxUint16)<<16 | (1 + n%math.MaxUint16))
}

// holderAddr returns the address of the holder's end of all streams to an id.
func holderAddr(id string) streamAddr { return addrOf(id, 0) }

// nextAddr returns the address of the caller's end of a new stream.
func (p *program) nextAddr() streamAddr { return addrOf(p.cfg.Name, p.dials.Add(1)) }
