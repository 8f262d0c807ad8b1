package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"imroute/testdata/kit/child"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// lan is a group of machines on one LAN. Each machine is a network namespace on a shared bridge
// and runs imctl without any address. The commands of a user run inside these namespaces too.
type lan struct {
	t      *testing.T
	binary string
	dir    string
	spaces *Spaces
	nodes  []*Node
	runs   map[*Node]*child.Process
}

// lanWait limits each wait for nodes that act without a command.
const lanWait = startWait

func newLAN(t *testing.T, machines int) *lan {
	tier.Long(t, "real processes take seconds")
	if why := needsSpaces(); why != "" {
		t.Skip(why)
	}
	l := &lan{t: t, binary: Binary(t), dir: t.TempDir(), runs: map[*Node]*child.Process{}}
	for i := range machines {
		l.must(os.Mkdir(filepath.Join(l.dir, fmt.Sprintf("m%d.tmp", i+1)), 0o700))
		l.nodes = append(l.nodes, &Node{Name: fmt.Sprintf("m%d", i+1), Index: i, mesh: ":7900"})
	}
	var err error
	if l.spaces, err = newSpaces(l.nodes); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for _, n := range l.nodes {
			l.kill(n)
		}
		if err := l.spaces.close(); err != nil {
			t.Error(err)
		}
		for _, n := range l.nodes {
			if b, err := os.ReadFile(l.log(n)); err == nil && (t.Failed() || strings.Contains(string(b), "DATA RACE")) {
				t.Errorf("%s:\n%s", n.Name, b)
			}
		}
	})
	return l
}

func (l *lan) data(n *Node) string { return filepath.Join(l.dir, n.Name) }
func (l *lan) log(n *Node) string  { return filepath.Join(l.dir, n.Name+".log") }

func (l *lan) command(ctx context.Context, n *Node, args ...string) *exec.Cmd {
	ownFiles := []string{"IMCTL_CONTEXT=" + l.data(n) + ".json", "TMPDIR=" + l.data(n) + ".tmp"}
	return child.Imctl{Path: l.binary, Dir: l.dir, Wrapper: l.spaces.within(n, nil), Env: ownFiles}.Command(ctx, args...)
}

// start runs a node with the same arguments on every machine.
func (l *lan) start(n *Node, args ...string) {
	l.t.Helper()
	cmd := l.command(context.Background(), n, append([]string{
		"node", "start", "--discover", "lan", "--cluster", "office", "--secret", "sixteen characters", "--name", n.Name, "--data", l.data(n), "--discover-wait", "1s",
	}, args...)...)
	p, err := child.Start(cmd, l.log(n))
	if err != nil {
		l.t.Fatal(err)
	}
	l.runs[n] = p
}

func (l *lan) kill(n *Node) {
	if p := l.runs[n]; p != nil {
		p.Kill()
		delete(l.runs, n)
	}
}

func (l *lan) says(n *Node, args ...string) (out string, code int) {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(l.t.Context(), commandWait)
	defer cancel()
	b, err := l.command(ctx, n, args...).CombinedOutput()
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit):
		return string(b), exit.ExitCode()
	case err != nil:
		l.t.Fatal(err)
	}
	return string(b), 0
}

// until repeats an imctl command on a machine until its exit code is code and its output
// contains want.
func (l *lan) until(n *Node, code int, want string, args ...string) string {
	l.t.Helper()
	re := regexp.MustCompile("(?s)" + want)
	var out string
	err := wait.Within(lanWait, func() error {
		var got int
		out, got = l.says(n, args...)
		if got != code || !re.MatchString(out) {
			return fmt.Errorf("exit code %d, want %d and %s", got, code, want)
		}
		return nil
	})
	if err != nil {
		l.t.Fatalf("imctl %s on %s: %v; last:\n%s", strings.Join(args, " "), n.Name, err, out)
	}
	return out
}

// cluster returns the id of the node's cluster.
func (l *lan) cluster(n *Node) string {
	l.t.Helper()
	return regexp.MustCompile(`"cluster_id": ?"([0-9a-f]+)"`).FindStringSubmatch(l.until(n, 0, `"cluster_id": ?"[0-9a-f]{16}"`, "cluster", "status", "--output", "json"))[1]
}

// logs waits until the log of a node contains want.
func (l *lan) logs(n *Node, want string) {
	l.t.Helper()
	re := regexp.MustCompile(want)
	wait.Until(l.t, n.Name+" to log "+want, func() bool {
		b, err := os.ReadFile(l.log(n))
		return err == nil && re.Match(b)
	})
}

func (l *lan) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// isolate disconnects a machine with a packet filter, because nothing else stops multicast.
func (l *lan) isolate(n *Node) {
	l.t.Helper()
	if l.spaces.filter == "" {
		l.t.Skip("needs nft or iptables: `make tools` installs a packet filter")
	}
	l.must(l.spaces.Isolate(n))
}

// TestDiscoverLAN, S2: machines on one LAN find each other by multicast, without an address.
// Machines that start at the same moment form one cluster. An isolated machine founds no
// cluster, because it expects a majority; it joins when the LAN is whole again.
func TestDiscoverLAN(t *testing.T) {
	l := newLAN(t, 3)
	a, b, apart := l.nodes[0], l.nodes[1], l.nodes[2]
	l.isolate(apart)
	for _, n := range l.nodes {
		l.start(n, "--bootstrap-expect", "2")
	}
	l.until(a, 0, `m1 .*up.*m2 .*up`, "node", "list")
	l.until(b, 0, `m1 .*up.*m2 .*up`, "node", "list")
	if x, y := l.cluster(a), l.cluster(b); x != y {
		t.Errorf("two clusters, %s and %s", x, y)
	}
	if list, _ := l.says(a, "node", "list"); strings.Contains(list, apart.Name) || !strings.Contains(list, l.spaces.ip(a)+":7900") || !strings.Contains(list, l.spaces.ip(b)+":7900") {
		t.Errorf("nodes are\n%s", list)
	}
	if _, err := os.Stat(filepath.Join(l.data(apart), "identity", "node.crt")); err == nil {
		t.Error("the isolated machine has founded a cluster")
	}
	l.must(l.spaces.Heal())
	l.until(apart, 0, `(leader|voter) +up.*(leader|voter) +up.*(leader|voter) +up`, "node", "list")
	if x, y := l.cluster(a), l.cluster(apart); x != y {
		t.Errorf("two clusters, %s and %s", x, y)
	}
	l.until(a, 0, `^ok`, "cluster", "health")
}

// TestDiscoverSplitLAN: without an expected number of nodes, each part of a split LAN founds a
// cluster. When the parts reconnect, the node of the empty one joins the other, and so does a new node.
func TestDiscoverSplitLAN(t *testing.T) {
	onRequest(t, "part of make faults")
	l := newLAN(t, 3)
	a, b, late := l.nodes[0], l.nodes[1], l.nodes[2]
	l.isolate(a)
	l.start(a)
	l.until(a, 0, `^ok`, "cluster", "health")
	l.start(b)
	l.until(b, 0, `^ok`, "cluster", "health")
	if x, y := l.cluster(a), l.cluster(b); x == y {
		t.Fatalf("both nodes are in cluster %s, although the link between them is cut", x)
	}
	l.until(a, 0, `eve`, "route", "ban", "eve")
	kept := l.cluster(a)

	l.must(l.spaces.Heal())
	l.logs(b, `joins the one that has superseded it`)
	l.start(late)
	l.until(a, 0, `(leader|voter) +up.*(leader|voter) +up.*(leader|voter) +up`, "node", "list")
	if x := l.cluster(a); x != kept {
		t.Errorf("the nodes are in cluster %s, want %s", x, kept)
	}
	l.until(a, 0, `^ok`, "cluster", "health")
}
