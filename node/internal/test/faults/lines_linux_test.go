package faults

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// shape describes the line of a client. It is the same in both directions.
type shape struct {
	name  string
	kbits int           // per second
	loss  int           // packets in a hundred
	stall time.Duration // for which all packets are lost, once
}

// clientLine is a network namespace for one client, with a cable to the namespace of one node. The
// kernel shapes the cable, so the node's sockets behave as on a real line. The client dials the node's
// usual loopback addresses.
type clientLine struct {
	spaces *Spaces
	node   *Node
	space  string
	device string // the node's end
}

var linesMade atomic.Int32

// needsLines returns the reason why this machine cannot shape lines, or "".
func needsLines() string {
	if why := needsSpaces(); why != "" {
		return why
	}
	if err := command("unshare", "--net", "sh", "-ec", "tc qdisc add dev lo root "+bucket(64)+"; nft list ruleset"); err != nil {
		return "shaped lines need tc with tbf, and nft: " + err.Error()
	}
	return ""
}

// bucket returns the queue of a line. It holds a third of a second, and at least a few packets.
func bucket(kbits int) string {
	return fmt.Sprintf("tbf rate %dkbit burst 3000 limit %d", kbits, max(kbits*1000/8/3, 8000))
}

func newClientLine(t *testing.T, n *Node, s shape) *clientLine {
	t.Helper()
	k, spaces := linesMade.Add(1), n.c.Spaces
	l := &clientLine{spaces: spaces, node: n, space: fmt.Sprintf("%sc%d", spaces.tag, k), device: fmt.Sprintf("line%d", k)}
	near, far := fmt.Sprintf("10.%d.%d.1", k/256, k%256), fmt.Sprintf("10.%d.%d.2", k/256, k%256)
	must(t, command("ip", "netns", "add", l.space))
	t.Cleanup(func() { must(t, command("ip", "netns", "del", l.space)) })
	must(t, spaces.do(n, "ip", "link", "add", l.device, "type", "veth", "peer", "name", l.device, "netns", l.space))
	setUp := func(ip string) []string {
		return []string{
			"echo 1 >/proc/sys/net/ipv4/conf/" + l.device + "/route_localnet",
			"ip addr add " + ip + "/24 dev " + l.device,
			"ip link set " + l.device + " up",
			"tc qdisc add dev " + l.device + " root " + bucket(s.kbits),
		}
	}
	must(t, spaces.do(n, script(setUp(near))...))
	must(t, command(l.within(script(append(setUp(far), "ip route add 127.0.0.1 via "+near))...)...))
	if s.loss > 0 {
		must(t, l.lose(s.loss))
	}
	return l
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func script(commands []string) []string { return []string{"sh", "-ec", strings.Join(commands, "\n")} }

// within returns a command line that runs args at the client's end.
func (l *clientLine) within(args ...string) []string {
	return append([]string{"ip", "netns", "exec", l.space}, args...)
}

// lose sets how many packets in a hundred are lost. They are dropped where they arrive, so that their
// sender learns nothing of it.
func (l *clientLine) lose(percent int) error {
	rules := fmt.Sprintf("add table inet %[1]s; add chain inet %[1]s in { type filter hook input priority 0; }; flush table inet %[1]s", l.device)
	if percent > 0 {
		rules += fmt.Sprintf("; add rule inet %[1]s in iifname %[1]s numgen random mod 100 <= %d drop", l.device, percent-1)
	}
	return errors.Join(l.spaces.do(l.node, "nft", rules), command(l.within("nft", rules)...))
}

// way is how a client reaches a node.
type way interface {
	dial(ctx context.Context, network, addr string) (net.Conn, error)
	program(ctx context.Context, args ...string) *exec.Cmd
}

func (l *clientLine) dial(_ context.Context, _, addr string) (net.Conn, error) {
	return l.spaces.dial(l.space, addr)
}

func (l *clientLine) program(ctx context.Context, args ...string) *exec.Cmd {
	return loopback{}.program(ctx, l.within(args...)...)
}

// loopback is the way without a shaped line.
type loopback struct{}

func (loopback) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, network, addr)
}

func (loopback) program(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, args[0], args[1:]...)
}
