package discover

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"
)

// Hosts sends announcements to the nodes at known addresses, for networks without multicast. It
// implements Conn. Each node listens for announcements portsAbove its mesh port.
type Hosts struct {
	join []string // mesh addresses, as Expand reads them
	conn net.PacketConn
	self string

	mu       sync.Mutex
	heard    map[string]time.Time // other nodes with the secret
	once     map[string]bool      // those with another one, and introduced ones, until the next announcement
	listed   []host               // written only by Send, which reads it without mu
	answered string               // see member

	// Owned by Send.
	looked time.Time
}

const (
	// portsAbove leaves room for the other default ports of a node.
	portsAbove = DefaultPort - defaultMeshPort
	lookEvery  = 2 * time.Second // between two look-ups of names; a new machine's name may be late
	maxHeard   = 256
)

// ListenHosts opens the socket for announcements to the nodes of join. This node's own mesh listens
// at mesh, with a fixed port. A nil listen opens a UDP socket.
func ListenHosts(join []string, mesh string, listen func(addr string) (net.PacketConn, error)) (*Hosts, error) {
	addr, err := announceAddr(mesh)
	if err != nil {
		return nil, err
	}
	if listen == nil {
		listen = func(addr string) (net.PacketConn, error) { return net.ListenPacket("udp", addr) }
	}
	h := &Hosts{join: join, heard: map[string]time.Time{}, once: map[string]bool{}}
	if h.conn, err = listen(addr); err != nil {
		return nil, fmt.Errorf("listening for other nodes, %d above the mesh port: %w", portsAbove, err)
	}
	h.self = h.conn.LocalAddr().String()
	if host, port, _ := net.SplitHostPort(h.self); net.ParseIP(host).IsUnspecified() {
		h.self = net.JoinHostPort("127.0.0.1", port)
	}
	return h, nil
}

// announceAddr returns the address for announcements that belongs to a mesh address.
func announceAddr(mesh string) (string, error) {
	host, port, err := net.SplitHostPort(mesh)
	if err != nil {
		return "", err
	}
	n, err := net.LookupPort("udp", port)
	if err != nil || n < 1 || n+portsAbove > 65535 {
		return "", fmt.Errorf("mesh address %q: to be found, a node needs a fixed port from 1 to %d", mesh, 65535-portsAbove)
	}
	return net.JoinHostPort(host, strconv.Itoa(n+portsAbove)), nil
}

// Send implements Conn. It leaves out names that cannot be looked up at the moment.
func (h *Hosts) Send(packet []byte) error {
	if time.Since(h.looked) > lookEvery {
		h.look()
	}
	to := map[string]bool{h.self: true}
	for _, host := range h.listed {
		for _, addr := range host.addrs {
			to[addr.String()] = true
		}
	}
	h.mu.Lock()
	maps.DeleteFunc(h.heard, func(_ string, at time.Time) bool { return time.Since(at) > memberTTL })
	for addr := range h.heard {
		to[addr] = true
	}
	maps.Copy(to, h.once)
	clear(h.once)
	h.mu.Unlock()
	var err error
	sent := false
	for addr := range to {
		var ap netip.AddrPort
		if ap, err = netip.ParseAddrPort(addr); err == nil {
			_, err = h.conn.WriteTo(packet, net.UDPAddrFromAddrPort(ap))
		}
		sent = sent || err == nil
	}
	if sent {
		return nil
	}
	return err
}

func (h *Hosts) look() {
	h.looked = time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	entries, err := Expand(ctx, net.DefaultResolver, h.join) // what cannot be looked up may come later
	if err != nil && ctx.Err() != nil && len(h.listed) > 0 {
		return // a slow name server does not make nodes disappear
	}
	listed := make([]host, len(entries))
	var lookups sync.WaitGroup // one slow name must not hide the others
	for i, entry := range entries {
		lookups.Go(func() { listed[i] = h.resolve(ctx, entry) })
	}
	lookups.Wait()
	if len(listed) == 0 {
		for _, entry := range h.join {
			listed = append(listed, host{mesh: entry, name: entry})
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.listed = listed
}

// resolve keeps the former addresses of a node if the name server is too slow.
func (h *Hosts) resolve(ctx context.Context, mesh string) host {
	addr, err := announceAddr(mesh)
	if err != nil {
		return host{mesh: mesh, name: mesh}
	}
	name, port, _ := net.SplitHostPort(addr)
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", name)
	if i := slices.IndexFunc(h.listed, func(o host) bool { return o.name == addr }); i >= 0 && err != nil && ctx.Err() != nil {
		return h.listed[i]
	}
	found := host{mesh: mesh, name: addr}
	number, _ := strconv.ParseUint(port, 10, 16) // announceAddr wrote it
	for _, ip := range ips {
		found.addrs = append(found.addrs, netip.AddrPortFrom(ip.Unmap(), uint16(number)))
	}
	return found
}

func (h *Hosts) Receive(buf []byte) (int, string, error) {
	for {
		n, from, err := h.conn.ReadFrom(buf)
		if err != nil {
			return n, "", err
		}
		if !answersProbe(buf[:n]) {
			return n, from.String(), nil
		}
		h.noteAnswer(from.String())
	}
}

// Heard implements Conn. A node that this one does not know by address gets announcements, too.
func (h *Hosts) Heard(from string, valid bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, known := h.heard[from]
	switch {
	case !valid && len(h.once) < maxHeard:
		h.once[from] = true
	case valid && (known || len(h.heard) < maxHeard):
		h.heard[from] = time.Now()
	}
}

// greet sends the next announcement also to a seeker that another one has introduced. Its answer keeps it known.
func (h *Hosts) greet(addr string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.once) < maxHeard {
		h.once[addr] = true
	}
}

func (h *Hosts) Close() error { return h.conn.Close() }
