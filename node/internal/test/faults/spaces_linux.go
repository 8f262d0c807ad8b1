package faults

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// Spaces puts each node into its own network namespace. A bridge connects the namespaces, so the
// kernel's network carries and loses the packets between nodes. Clients and operators dial the
// usual loopback addresses. An outside listener forwards each connection to the same address
// inside the namespace.
//
// A packet filter on the receiving node (nft or iptables) blocks the packets. Without a packet
// filter, a blackhole route on the sending node has the same effect.
type Spaces struct {
	nodes  []*Node
	tag    string // part of all interface and namespace names
	subnet string // first three bytes, as text
	filter string // "nft", "iptables", or "" for routes

	wg   sync.WaitGroup
	ctx  context.Context // close cancels this context
	stop context.CancelFunc
	ins  []net.Listener
}

// spacesMade makes names unique within the process. The kernel removes the contents of a deleted
// namespace only after some time.
var spacesMade atomic.Int64

// commandWait limits one call of ip, nft or iptables.
const commandWait = 10 * time.Second

func command(args ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), commandWait)
	defer cancel()
	if out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// needsSpaces returns the reason why this machine cannot use network namespaces, or "" if it
// can.
func needsSpaces() string {
	if _, err := exec.LookPath("ip"); err != nil {
		return "network namespaces need ip (iproute2), which is not installed"
	}
	name := fmt.Sprintf("imr%dtry", os.Getpid())
	if err := command("ip", "netns", "add", name); err != nil {
		return "network namespaces need root: " + err.Error()
	}
	defer command("ip", "netns", "del", name) // deletes the test namespace
	for _, args := range [][]string{
		{"ip", "link", "add", name + "b", "type", "bridge"},
		{"ip", "link", "del", name + "b"},
		{"ip", "-n", name, "link", "set", "lo", "up"},
		{"ip", "netns", "exec", name, "true"},
	} {
		if err := command(args...); err != nil {
			return "network namespaces with a bridge do not work here: " + err.Error()
		}
	}
	return ""
}

func newSpaces(nodes []*Node) (_ *Spaces, err error) {
	s := &Spaces{nodes: nodes}
	s.ctx, s.stop = context.WithCancel(context.Background())
	defer func() {
		if err != nil {
			err = errors.Join(err, s.close())
		}
	}()
	// The bridge's name reserves the subnet: the command fails if another run has this bridge.
	for try := 0; ; try++ {
		k := (os.Getpid()*16 + int(spacesMade.Add(1))) % 4096
		s.tag = fmt.Sprintf("imr%d", k)
		s.subnet = fmt.Sprintf("10.%d.%d", 208+k/256, k%256)
		if err = command("ip", "link", "add", s.tag+"b", "type", "bridge"); err == nil {
			break
		}
		if try == 20 {
			s.tag = ""
			return nil, err
		}
	}
	if err := command("ip", "link", "set", s.tag+"b", "up"); err != nil {
		return nil, err
	}
	for _, n := range nodes {
		if err := s.add(n); err != nil {
			return nil, err
		}
	}
	s.filter = s.findFilter()
	return s, nil
}

func (s *Spaces) space(n *Node) string { return fmt.Sprintf("%sn%d", s.tag, n.Index+1) }
func (s *Spaces) ip(n *Node) string    { return fmt.Sprintf("%s.%d", s.subnet, n.Index+1) }
func (s *Spaces) outer(n *Node) string { return fmt.Sprintf("%sv%d", s.tag, n.Index+1) }

// within returns a command line that runs args in a node's namespace.
func (s *Spaces) within(n *Node, args []string) []string {
	return append([]string{"ip", "netns", "exec", s.space(n)}, args...)
}

func (s *Spaces) do(n *Node, args ...string) error { return command(s.within(n, args)...) }

func (s *Spaces) add(n *Node) error {
	for _, args := range [][]string{
		{"ip", "netns", "add", s.space(n)},
		{"ip", "link", "add", s.outer(n), "type", "veth", "peer", "name", "eth0", "netns", s.space(n)},
		{"ip", "link", "set", s.outer(n), "master", s.tag + "b"},
		{"ip", "link", "set", s.outer(n), "up"},
		{"ip", "-n", s.space(n), "addr", "add", s.ip(n) + "/24", "dev", "eth0"},
		{"ip", "-n", s.space(n), "link", "set", "eth0", "up"},
		{"ip", "-n", s.space(n), "link", "set", "lo", "up"},
	} {
		if err := command(args...); err != nil {
			return err
		}
	}
	_, port, err := net.SplitHostPort(n.mesh)
	if err != nil {
		return err
	}
	n.mesh = net.JoinHostPort(s.ip(n), port)
	for _, addr := range []string{n.ClientTCP, n.ClientWS, n.AdminAddr, n.MQTT} {
		if addr == "" { // no outside connections
			continue
		}
		l, err := net.Listen("tcp", addr)
		if err != nil {
			return err
		}
		s.ins = append(s.ins, l)
		s.wg.Go(func() { s.accept(l, n, addr) })
	}
	return nil
}

// findFilter tries the available packet filters on the first node and leaves no rules behind.
func (s *Spaces) findFilter() string {
	n := s.nodes[0]
	if s.do(n, "nft", "add table inet imr; add chain inet imr in { type filter hook input priority 0; }; flush ruleset") == nil {
		return "nft"
	}
	if s.do(n, "iptables", "-F", "INPUT") == nil {
		return "iptables"
	}
	return ""
}

// accept forwards connections for addr into n's namespace.
func (s *Spaces) accept(l net.Listener, n *Node, addr string) {
	for {
		c, err := l.Accept()
		if err != nil {
			return // closed
		}
		s.wg.Go(func() { s.pass(c, n, addr) })
	}
}

func (s *Spaces) pass(c net.Conn, n *Node, addr string) {
	defer c.Close()
	in, err := s.dial(s.space(n), addr)
	if err != nil {
		if t, ok := c.(*net.TCPConn); ok {
			_ = t.SetLinger(0) // the closest possible effect to a refused connection
		}
		return
	}
	defer in.Close()
	defer context.AfterFunc(s.ctx, func() { _ = errors.Join(c.Close(), in.Close()) })()
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		_, _ = io.Copy(in, c) // each side sees its own error
		_ = in.Close()
	})
	_, _ = io.Copy(c, in)
	_ = c.Close()
}

// dial connects from inside a namespace.
func (s *Spaces) dial(name, addr string) (conn net.Conn, err error) {
	err = s.enter(name, func() (err error) {
		d := net.Dialer{Timeout: 5 * time.Second}
		conn, err = d.DialContext(s.ctx, "tcp", addr) // a literal address, so this goroutine makes the socket itself
		return err
	})
	return conn, err
}

// enter runs f inside a namespace. A socket stays in the namespace of its creation.
func (s *Spaces) enter(name string, f func() error) error {
	done := make(chan error, 1)
	s.wg.Go(func() { done <- runInNamespace("/run/netns/"+name, f) })
	return <-done
}

// runInNamespace returns its thread to the former namespace afterwards. A thread that stays locked ends with its
// goroutine, and the kernel then kills the processes that other tests have started on it: see child.Attr.
func runInNamespace(path string, f func() error) error {
	space, err := os.Open(path)
	if err != nil {
		return err
	}
	defer space.Close()
	runtime.LockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer home.Close()
	if err := unix.Setns(int(space.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	result := f()
	if err := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	runtime.UnlockOSThread()
	return result
}

// Cut drops the packets from one node to another.
func (s *Spaces) Cut(from, to *Node) error {
	switch s.filter {
	case "nft":
		return s.do(to, "nft", "add table inet imr; add chain inet imr in { type filter hook input priority 0; }; add rule inet imr in ip saddr "+s.ip(from)+" drop")
	case "iptables":
		return s.do(to, "iptables", "-A", "INPUT", "-s", s.ip(from), "-j", "DROP")
	}
	return s.Blackhole(from, to)
}

// Blackhole removes the route from one node to another, so the sender's kernel refuses its
// packets.
func (s *Spaces) Blackhole(from, to *Node) error {
	return command("ip", "-n", s.space(from), "route", "add", "blackhole", s.ip(to)+"/32")
}

// Lose drops one in ten packets to n.
func (s *Spaces) Lose(n *Node) error {
	switch s.filter {
	case "nft":
		return s.do(n, "nft", "add table inet imr; add chain inet imr in { type filter hook input priority 0; }; add rule inet imr in ip saddr "+s.subnet+".0/24 numgen random mod 10 < 1 drop")
	case "iptables":
		return s.do(n, "iptables", "-A", "INPUT", "-s", s.subnet+".0/24", "-m", "statistic", "--mode", "random", "--probability", "0.1", "-j", "DROP")
	}
	return errors.New("neither nft nor iptables works here")
}

// Link sets a node's only network interface "down" or "up".
func (s *Spaces) Link(n *Node, up string) error {
	return command("ip", "-n", s.space(n), "link", "set", "eth0", up)
}

// Isolate separates a node from all others, in both directions.
func (s *Spaces) Isolate(n *Node) error { return errors.Join(s.Mute(n), s.Deafen(n)) }

// Mute drops every packet from a node.
func (s *Spaces) Mute(n *Node) (err error) {
	for _, o := range s.nodes {
		if o != n {
			err = errors.Join(err, s.Cut(n, o))
		}
	}
	return err
}

// Deafen drops every packet to a node.
func (s *Spaces) Deafen(n *Node) (err error) {
	for _, o := range s.nodes {
		if o != n {
			err = errors.Join(err, s.Cut(o, n))
		}
	}
	return err
}

// Heal removes all faults.
func (s *Spaces) Heal() (err error) {
	for _, n := range s.nodes {
		err = errors.Join(err, s.Link(n, "up"), command("ip", "-n", s.space(n), "route", "flush", "type", "blackhole"))
		switch s.filter {
		case "nft":
			err = errors.Join(err, s.do(n, "nft", "flush ruleset"))
		case "iptables":
			err = errors.Join(err, s.do(n, "iptables", "-F", "INPUT"))
		}
	}
	return err
}

// close removes all interfaces and namespaces. The nodes must have ended.
func (s *Spaces) close() error {
	s.stop()
	for _, l := range s.ins {
		_ = l.Close()
	}
	s.wg.Wait()
	if s.tag == "" {
		return nil
	}
	var err error
	for _, n := range s.nodes {
		if _, serr := os.Stat("/sys/class/net/" + s.outer(n)); serr == nil {
			err = errors.Join(err, command("ip", "link", "del", s.outer(n))) // also deletes the other end of the pair
		}
		if _, serr := os.Stat("/run/netns/" + s.space(n)); serr == nil {
			err = errors.Join(err, command("ip", "netns", "del", s.space(n)))
		}
	}
	return errors.Join(err, command("ip", "link", "del", s.tag+"b"))
}
