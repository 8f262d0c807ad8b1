package discover

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/net/ipv4"
)

// DefaultPort is the UDP port of announcements.
const DefaultPort = 7904

// group is in the administratively scoped block (RFC 2365): routers keep it within the site.
var group = net.IPv4(239, 255, 77, 79)

// refreshEvery is how often the interfaces are read again, because cables and addresses change.
const refreshEvery = 10 * time.Second

// LANConfig selects the interfaces and the port for announcements.
type LANConfig struct {
	Interfaces []string // by name; empty: all that are up and have an IPv4 address, including loopback
	Loopback   bool     // only loopback: for nodes that only this machine can reach
	Port       int      // 0: DefaultPort
}

// LAN is IPv4 multicast on this machine's interfaces. It implements Conn.
type LAN struct {
	cfg LANConfig
	in  *net.UDPConn
	pc  *ipv4.PacketConn

	mu        sync.Mutex
	closed    bool
	out       []*net.UDPConn // one for each interface
	refreshed time.Time
}

// ListenLAN opens the sockets. It fails if there is no interface to use.
func ListenLAN(cfg LANConfig) (*LAN, error) {
	cfg.Port = cmp.Or(cfg.Port, DefaultPort)
	faces, err := cfg.faces()
	if err != nil {
		return nil, err
	}
	l := &LAN{cfg: cfg}
	// ListenMulticastUDP lets several processes share the port on every system. It joins the first
	// interface.
	if l.in, err = net.ListenMulticastUDP("udp4", faces[0].face, &net.UDPAddr{IP: group, Port: cfg.Port}); err != nil {
		return nil, fmt.Errorf("discovery: listening for multicast on %s: %w", faces[0].face.Name, err)
	}
	l.pc = ipv4.NewPacketConn(l.in)
	_ = l.pc.SetMulticastLoopback(true) // for Windows: lets this socket hear other nodes of this machine
	if err := l.refreshLocked(faces); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

type face struct {
	face *net.Interface
	addr netip.Addr
}

// faces lists the interfaces to use with their first IPv4 addresses. Loopback comes last.
func (c LANConfig) faces() ([]face, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("discovery: listing the interfaces: %w", err)
	}
	var out []face
	for _, f := range all {
		loop := f.Flags&net.FlagLoopback != 0
		switch {
		case f.Flags&net.FlagUp == 0, f.Flags&(net.FlagMulticast|net.FlagLoopback) == 0, c.Loopback && !loop:
			continue
		case len(c.Interfaces) > 0 && !slices.Contains(c.Interfaces, f.Name):
			continue
		}
		if addr, ok := firstIPv4(f); ok {
			out = append(out, face{&f, addr})
		}
	}
	if len(out) == 0 && len(c.Interfaces) > 0 {
		return nil, fmt.Errorf("discovery: none of the interfaces %v is up and has an IPv4 address", c.Interfaces)
	}
	if len(out) == 0 {
		return nil, errors.New("discovery: no interface is up and has an IPv4 address")
	}
	slices.SortStableFunc(out, func(x, y face) int {
		return cmp.Compare(x.face.Flags&net.FlagLoopback, y.face.Flags&net.FlagLoopback)
	})
	return out, nil
}

func firstIPv4(f net.Interface) (netip.Addr, bool) {
	addrs, _ := f.Addrs() // none if the interface is going away
	for _, a := range addrs {
		if n, ok := a.(*net.IPNet); ok {
			if ip, ok := netip.AddrFromSlice(n.IP); ok && ip.Unmap().Is4() {
				return ip.Unmap(), true
			}
		}
	}
	return netip.Addr{}, false
}

// LocalAddr returns the address at which others on the LAN reach this machine. It prefers the first
// named interface, then the one with the route to the outside, then any other. It returns false if
// there is only loopback.
func LocalAddr(interfaces []string) (addr netip.Addr, ok bool) {
	faces, err := LANConfig{Interfaces: interfaces}.faces()
	if err != nil {
		return addr, false
	}
	faces = slices.DeleteFunc(faces, func(f face) bool { return f.addr.IsLoopback() })
	if len(faces) == 0 {
		return addr, false
	}
	// Connecting a UDP socket sends nothing. It only looks up the route.
	if c, err := net.Dial("udp4", "198.51.100.1:9"); err == nil {
		defer c.Close()
		if a, isUDP := c.LocalAddr().(*net.UDPAddr); isUDP {
			for _, f := range faces {
				if f.addr == a.AddrPort().Addr().Unmap() {
					return f.addr, true
				}
			}
		}
	}
	return faces[0].addr, true
}

// refreshLocked opens the sockets for sending anew. It leaves out unusable interfaces, and fails if
// none is left.
func (l *LAN) refreshLocked(faces []face) error {
	for _, c := range l.out {
		_ = c.Close()
	}
	l.out, l.refreshed = nil, time.Now()
	var errs []error
	for _, f := range faces {
		_ = l.pc.JoinGroup(f.face, &net.UDPAddr{IP: group}) // fails if it was joined before
		out, err := sender(f)
		if err != nil {
			errs = append(errs, fmt.Errorf("sending multicast on %s: %w", f.face.Name, err))
			continue
		}
		l.out = append(l.out, out)
	}
	if len(l.out) == 0 {
		return errors.Join(errs...)
	}
	return nil
}

func sender(f face) (*net.UDPConn, error) {
	c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: f.addr.AsSlice()})
	if err != nil {
		return nil, err
	}
	pc := ipv4.NewPacketConn(c)
	if err := errors.Join(pc.SetMulticastInterface(f.face), pc.SetMulticastTTL(1), pc.SetMulticastLoopback(true)); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// Send implements Conn. It sends on every interface, and fails only if none worked.
func (l *LAN) Send(packet []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return net.ErrClosed
	}
	if time.Since(l.refreshed) > refreshEvery {
		if faces, err := l.cfg.faces(); err == nil {
			_ = l.refreshLocked(faces) // the remaining interfaces are used
		}
	}
	if len(l.out) == 0 {
		l.refreshed = time.Time{}
		return errors.New("no interface is up and has an IPv4 address")
	}
	var errs []error
	for _, c := range l.out {
		if _, err := c.WriteToUDP(packet, &net.UDPAddr{IP: group, Port: l.cfg.Port}); err != nil {
			errs = append(errs, err)
		}
	}
	if len(errs) < len(l.out) {
		return nil
	}
	l.refreshed = time.Time{} // read the interfaces again next time
	return errors.Join(errs...)
}

func (l *LAN) Receive(buf []byte) (int, string, error) {
	n, from, err := l.in.ReadFromUDPAddrPort(buf)
	return n, from.Addr().Unmap().String(), err
}

// Heard implements Conn. Multicast reaches everybody.
func (l *LAN) Heard(string, bool) {}

func (l *LAN) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil
	}
	l.closed = true
	err := l.in.Close()
	for _, c := range l.out {
		err = errors.Join(err, c.Close())
	}
	return err
}
