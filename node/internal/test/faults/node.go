package faults

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/node/admin"
	"imroute/node/datadir"
	"imroute/testdata/kit/child"
)

// Node is one imctl process and its data, which remain while the process is down. Only the
// test's own goroutine may call its methods.
type Node struct {
	Name      string
	Index     int // index in Cluster.Nodes and in Network
	ClientTCP string
	ClientWS  string
	AdminAddr string
	MQTT      string // empty without Options.MQTT

	c      *Cluster
	binary string
	args   []string // of this node only
	data   string
	mesh   string
	admin  *admin.Client
	disk   *disk // own file system; nil: none

	run       *child.Process // nil before the first start
	inProcess func() bool    // reports whether a node without its own process runs; else nil
	paused    bool
	wanted    bool // the test ended the process
	starts    int
	wipes     int // number of times that the data folder was emptied
	stops     int // number of stops because of an unreliable disk
	faults    []string
}

// Admin returns a client for the admin API of this node only.
func (n *Node) Admin() *admin.Client { return n.admin }

// Mesh returns the address that the other nodes use.
func (n *Node) Mesh() string {
	if n.c.Net != nil {
		return n.c.Net.Front(n.Index)
	}
	return n.mesh
}

// identity returns the node's name in the history and in journals. An emptied data folder makes
// the node a new member with new incarnations, so the node gets a new identity.
func (n *Node) identity() string { return n.identities()[n.wipes] }

// identities returns the current identity and all earlier ones.
func (n *Node) identities() []string {
	out := []string{n.Name}
	for i := range n.wipes {
		out = append(out, fmt.Sprintf("%s~%d", n.Name, i+1))
	}
	return out
}

func (c *Cluster) journal(identity string) string { return filepath.Join(c.dir, identity+".journal") }
func zoneOf(n *Node) string                       { return string(rune('a' + n.Index%3)) }

func (n *Node) clockFile() string { return filepath.Join(n.c.dir, n.Name+".clock") }
func (n *Node) logFile() string   { return filepath.Join(n.c.dir, n.Name+".log") }

// Start starts the process with its existing data and does not wait until it is ready.
func (n *Node) Start(t testing.TB) {
	t.Helper()
	n.begin(t)
}

// Restart kills the node and starts it at once, as a supervisor would.
func (n *Node) Restart(t testing.TB) {
	t.Helper()
	n.Kill(t)
	n.Start(t)
}

func (n *Node) begin(t testing.TB, args ...string) {
	t.Helper()
	if n.Running() {
		t.Fatalf("%s is already running", n.Name)
	}
	ti := n.c.Timings
	flags := []string{
		"--dev", "--no-context", "--output", "json", "--log-level", "info", "--log-format", "json", "--advertise-mesh", n.Mesh(),
		"--heartbeat", ti.Heartbeat.String(), "--election", ti.Election.String(), "--lease", ti.Lease.String(), "--margin", ti.Margin.String(),
		"--renew", ti.Renew.String(), "--quiet", ti.Quiet.String(), "--idle", ti.Idle.String(), "--journal", n.c.journal(n.identity()),
		"--takeover-burst", "1000000", // the workload causes constant takeovers
	}
	if n.MQTT != "" {
		flags = append(flags, "--mqtt", n.MQTT)
	}
	imctl := child.Imctl{
		Path: n.binary, Dir: n.c.dir,
		Env: append([]string{"IMROUTE_STALL=" + n.stallFile(), "CLOCK_OFFSET_FILE=" + n.clockFile()}, n.c.env...),
	}
	if n.c.Spaces != nil {
		imctl.Wrapper = n.c.Spaces.within(n, nil)
	}
	started := &child.Node{
		Name: n.Name, Data: n.data, Mesh: n.mesh, Client: n.ClientTCP, ClientWS: n.ClientWS, Admin: n.AdminAddr,
		Flags: slices.Concat(flags, args, n.c.args, n.args),
	}
	n.c.history.process(n.identity(), ProcessStart) // the entry must precede every event of the process
	if err := imctl.Start(started); err != nil {
		t.Fatalf("starting %s: %v", n.Name, err)
	}
	n.run, n.paused, n.wanted = started.Process, false, false
	n.starts++
}

// Running reports whether the process exists. A suspended process counts as running.
func (n *Node) Running() bool {
	if n.inProcess != nil {
		return n.inProcess()
	}
	return n.run != nil && n.run.Running()
}

// AwaitReady waits until the node accepts clients.
func (n *Node) AwaitReady(t testing.TB) {
	t.Helper()
	n.c.Await(t, n.Name+" to be ready", startWait, func(ctx context.Context) error {
		if n.run != nil && !n.run.Running() {
			t.Fatalf("%s ended before it was ready: %v", n.Name, n.run.Err)
		}
		r, err := n.admin.Ready(ctx)
		if err == nil && !r.Ready {
			err = fmt.Errorf("not ready: %s", strings.Join(r.Reasons, ", "))
		}
		return err
	})
	if slices.Contains(n.c.args, "--dev=false") {
		token, err := os.ReadFile(filepath.Join(n.data, string(datadir.AdminTok)))
		if err != nil {
			t.Fatal(err)
		}
		n.admin.Close()
		n.dialAdmin(t, strings.TrimSpace(string(token)))
	}
}

// dialAdmin makes the client that Admin returns. A node in development mode needs no token.
func (n *Node) dialAdmin(t testing.TB, token string) {
	t.Helper()
	cfg := admin.ClientConfig{Addrs: []string{n.AdminAddr}, Token: token, DialContext: n.c.dial, DialTimeout: time.Second, Timeout: 5 * time.Second}
	var err error
	if n.admin, err = admin.NewClient(cfg); err != nil {
		t.Fatal(err)
	}
}

// Kill kills the process (SIGKILL) and waits for its end.
func (n *Node) Kill(t testing.TB) {
	t.Helper()
	n.wanted = true
	n.c.history.process(n.identity(), ProcessKill)
	if err := n.run.Cmd.Process.Kill(); err != nil {
		t.Fatalf("killing %s: %v", n.Name, err)
	}
	n.awaitExit(t, 10*time.Second)
}

// Stop shuts the process down (SIGTERM) and waits for its end.
func (n *Node) Stop(t testing.TB) {
	t.Helper()
	if err := n.terminate(t); err != nil {
		t.Errorf("%s did not shut down cleanly: %v: %s", n.Name, err, n.logTail(1)[0])
	}
}

// terminate is Stop, but returns how the process ended.
func (n *Node) terminate(t testing.TB) error {
	t.Helper()
	n.wanted = true
	n.c.history.process(n.identity(), ProcessStop)
	if err := n.run.Terminate(); err != nil {
		t.Fatalf("stopping %s: %v", n.Name, err)
	}
	n.awaitExit(t, 30*time.Second)
	return n.run.Err
}

func (n *Node) awaitExit(t testing.TB, timeout time.Duration) {
	t.Helper()
	select {
	case <-n.run.Exited:
	case <-time.After(timeout):
		t.Fatalf("%s is still running after %v", n.Name, timeout)
	}
}

// Pause suspends the process (SIGSTOP).
func (n *Node) Pause(t testing.TB) {
	t.Helper()
	n.c.history.process(n.identity(), ProcessPause)
	if err := pauseProcess(n.run.Cmd.Process); err != nil {
		t.Fatalf("pausing %s: %v", n.Name, err)
	}
	n.paused = true
}

// Resume continues a suspended process (SIGCONT).
func (n *Node) Resume(t testing.TB) {
	t.Helper()
	n.c.history.process(n.identity(), ProcessResume)
	if err := resumeProcess(n.run.Cmd.Process); err != nil {
		t.Fatalf("resuming %s: %v", n.Name, err)
	}
	n.paused = false
}

// finish kills the process at the end of the test. If the process ended earlier without a
// command, finish records that.
func (n *Node) finish() {
	if n.run == nil {
		return
	}
	if !n.Running() && !n.wanted {
		n.faults = append(n.faults, fmt.Sprintf("ended by itself: %v", n.run.Err))
	}
	n.run.Kill()
}

// distrust is part of the log line of a node that must stop because of its disk.
const distrust = "can no longer be trusted"

// complaints returns errors in the log that no fault may cause.
func (n *Node) complaints() string {
	b, err := os.ReadFile(n.logFile())
	if err != nil {
		return ""
	}
	for _, bad := range []string{"WARNING: DATA RACE", "panic:", "fatal error:", distrust} {
		if i := bytes.Index(b, []byte(bad)); i >= 0 && !(bad == distrust && bytes.Count(b, []byte(bad)) <= n.stops) {
			n.faults = append(n.faults, "log: "+string(b[i:min(len(b), i+4000)]))
		}
	}
	return strings.Join(n.faults, "\n")
}

func (n *Node) logTail(lines int) []string {
	b, err := os.ReadFile(n.logFile())
	if err != nil {
		return []string{err.Error()}
	}
	all := strings.Split(strings.TrimSpace(string(b)), "\n")
	return all[max(0, len(all)-lines):]
}

// AwaitStop waits until the node stops by itself because it can no longer work. The node's last
// message must contain each string in says. AwaitStop returns the time of the exit.
func (n *Node) AwaitStop(t testing.TB, timeout time.Duration, says ...string) time.Duration {
	t.Helper()
	n.wanted = true
	n.awaitExit(t, timeout)
	text := n.run.Output()
	n.stops += strings.Count(text, distrust)
	if n.run.Err == nil {
		t.Errorf("%s exited with code 0; want an error with: %s", n.Name, strings.Join(says, ", "))
	}
	for _, want := range says {
		if !strings.Contains(text, want) {
			lines := strings.Split(strings.TrimSpace(text), "\n")
			t.Errorf("%s exited without the message %q; end of its log: %s", n.Name, want, strings.Join(lines[max(0, len(lines)-5):], "\n"))
		}
	}
	return Now() - time.Since(n.run.Ended)
}

// AwaitLeft waits until the node has left the cluster and exited.
func (n *Node) AwaitLeft(t testing.TB, timeout time.Duration) {
	t.Helper()
	n.wanted = true
	n.awaitExit(t, timeout)
	if n.run.Err != nil {
		t.Errorf("%s left the cluster, but exited with an error: %v", n.Name, n.run.Err)
	}
}

// wholeLog returns the log of all runs.
func (n *Node) wholeLog(t testing.TB) string {
	b, err := os.ReadFile(n.logFile())
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// AwaitDown waits until the other nodes mark the node as down or as removed. After that, another
// node may take its name.
func (n *Node) AwaitDown(t testing.TB) {
	t.Helper()
	n.c.Await(t, n.Name+" to be down", startWait, func(ctx context.Context) error {
		nodes, err := n.c.running(t).admin.Nodes(ctx)
		if err != nil {
			return err
		}
		for _, v := range nodes {
			if v.Name == n.Name && v.State != admin.StateDown {
				return fmt.Errorf("the node is still %s", v.State)
			}
		}
		return nil
	})
}

// Rejoin empties the data folder of a stopped node and lets the node join as a new member with
// its old name. Rejoin waits until the node is ready, and a voter if there are fewer than three.
func (n *Node) Rejoin(t testing.TB) {
	t.Helper()
	n.AwaitDown(t)
	n.empty(t)
	at := n.c.running(t)
	n.begin(t, "--join", at.Mesh(), "--token", n.c.Token(t, at))
	n.AwaitReady(t)
	n.c.AwaitVoters(t, 3)
	n.awaitCopy(t)
}

// empty deletes the contents of a stopped node's data folder.
func (n *Node) empty(t testing.TB) {
	t.Helper()
	// The folder itself stays, because a file system may be mounted there.
	entries, err := os.ReadDir(n.data)
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	for _, e := range entries {
		if err := os.RemoveAll(filepath.Join(n.data, e.Name())); err != nil {
			t.Fatal(err)
		}
	}
	if len(entries) > 0 {
		n.wipes++
	}
}
