package dev

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/node/datadir"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/wait"
)

func TestLogMux(t *testing.T) {
	long := strings.Repeat("x", maxLogLine)
	for _, colour := range []bool{false, true} {
		var out clitest.Buffer
		m := logMux{out: &out, colour: colour}
		m.copy(0, "n1", strings.NewReader("one\ntwo\nend"))
		m.copy(1, "n2", strings.NewReader("other\n"+long+"x"))
		m.say("%d nodes", 2)
		want := "n1 | one\nn1 | two\nn1 | end\nn2 | other\nn2 | " + long + "\nn2 | x\ndev | 2 nodes\n"
		if colour {
			want = strings.NewReplacer("n1 | ", "\x1b[36mn1 | \x1b[0m", "n2 | ", "\x1b[33mn2 | \x1b[0m").Replace(want)
		}
		if out.String() != want {
			t.Errorf("colour %v: %q", colour, out.String())
		}
	}
}

// runningDev is an "imctl dev" with fake nodes in real processes.
type runningDev struct {
	w         *clitest.World
	out, errs clitest.Buffer
	code      chan int
	cluster   clusterFile
}

func startDev(t *testing.T, base int, mode string, args ...string) *runningDev {
	t.Helper()
	return startDevIn(t, newWorld(t), base, mode, args...)
}

func startDevIn(t *testing.T, w *clitest.World, base int, mode string, args ...string) *runningDev {
	t.Helper()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(fakeNodeEnv, mode)
	d := &runningDev{w: w, code: make(chan int, 1)}
	d.w.Exe = exe
	a := d.w.App(&d.out, &d.errs)
	go func() { d.code <- w.Execute(a, append([]string{"dev", "--port-base", fmt.Sprint(base)}, args...)...) }()
	return d
}

// ready waits until "imctl dev" reports that it is ready, and reads cluster.json.
func (d *runningDev) ready(t *testing.T, data string) {
	t.Helper()
	wait.Until(t, "ready", func() bool {
		select {
		case code := <-d.code:
			t.Fatalf("ended with %d:\n%s%s", code, d.out.String(), d.errs.String())
		default:
		}
		return strings.Contains(d.out.String(), "Ctrl-C stops everything")
	})
	if data == "" {
		_, rest, _ := strings.Cut(d.out.String(), "Data: ")
		data, _, _ = strings.Cut(rest, " (removed")
	}
	b, err := os.ReadFile(filepath.Join(data, "cluster.json"))
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(b, &d.cluster); err != nil {
		t.Fatal(err)
	}
}

func (d *runningDev) end(t *testing.T) {
	t.Helper()
	d.w.Signals <- os.Interrupt
	if code := <-d.code; code != kit.ExitOK {
		t.Fatalf("exit code %d:\n%s", code, d.errs.String())
	}
}

func (d *runningDev) logged(s string) func() bool {
	return func() bool { return strings.Contains(d.errs.String(), s) }
}

// TestDev: "imctl dev" founds a cluster, adds nodes, reports their state, updates the context
// file and leaves no files behind.
func TestDev(t *testing.T) {
	d := startDev(t, ports.Base(t), "ok")
	d.ready(t, "")
	if len(d.cluster.Nodes) != 3 || d.cluster.Nodes[2].Name != "n3" || d.cluster.Nodes[2].PID == 0 {
		t.Fatalf("%+v", d.cluster)
	}
	for _, want := range []string{
		`imctl client send --as alice --to bob --ack client "hello"`, "imctl route get bob", "imctl node list",
		fmt.Sprintf("kill -9 %d", d.cluster.Nodes[2].PID), "(removed at the end)",
	} {
		if !strings.Contains(d.out.String(), want) {
			t.Errorf("%q is missing:\n%s", want, d.out.String())
		}
	}
	for _, want := range []string{"n1 | level=INFO", "join=[] token= bootstrap=true", "join=[" + d.cluster.Nodes[0].Mesh + "] token=secret-token bootstrap=false dev=true"} {
		if !d.logged(want)() {
			t.Errorf("%q is missing:\n%s", want, d.errs.String())
		}
	}
	c, ok := d.w.Current(t)
	if !ok || !c.Dev || c.Name != "dev" || len(c.Admin) != 3 || c.Data != d.cluster.Data {
		t.Fatalf("%+v", c)
	}

	// The report of a dead node includes the command to restart it. The node does not restart by
	// itself.
	crash(d.cluster.Nodes[1])
	wait.Until(t, "the report", d.logged("dev | n2 ended: exit status 7"))
	wait.Until(t, "the advice", d.logged("dev | start it again with: imctl node start --dev --name n2 --data "+filepath.Join(d.cluster.Data, "n2")))

	d.end(t)
	if _, err := os.Stat(d.cluster.Data); !os.IsNotExist(err) {
		t.Errorf("the data is still there: %v", err)
	}
	if c, ok := d.w.Current(t); ok {
		t.Errorf("the context is still there: %+v", c)
	}
	for _, n := range d.cluster.Nodes {
		l, err := net.Listen("tcp", n.Admin)
		if err != nil {
			t.Errorf("%s still runs: %v", n.Name, err)
			continue
		}
		_ = l.Close()
	}
}

func crash(n *Node) {
	if resp, err := http.Post("http://"+n.Admin+"/crash", "", nil); err == nil {
		_ = resp.Body.Close()
	}
}

// TestDevData: existing nodes start together on their old ports, and occupied ports are
// replaced. --restart restarts dead nodes.
func TestDevData(t *testing.T) {
	data, base := filepath.Join(t.TempDir(), "kept"), ports.Base(t)
	d := startDev(t, base, "ok", "--nodes", "2", "--data", data)
	d.ready(t, data)
	first := d.cluster

	again := startDev(t, base, "ok", "--data", data)
	if code := <-again.code; code != kit.ExitError || !strings.Contains(again.errs.String(), "another \"imctl dev\" uses") {
		t.Fatalf("%d %s", code, again.errs.String())
	}
	d.end(t)

	taken, err := net.Listen("tcp", first.Nodes[0].Admin)
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	d = startDev(t, ports.Base(t), "ok", "--data", data, "--restart", "--nodes", "3")
	d.ready(t, data)
	if d.cluster.Nodes[1].Addrs != first.Nodes[1].Addrs || d.cluster.Nodes[0].Mesh != first.Nodes[0].Mesh || d.cluster.Nodes[0].Admin == first.Nodes[0].Admin {
		t.Errorf("ports:\n%+v\n%+v", first.Nodes, d.cluster.Nodes)
	}
	if log := d.errs.String(); strings.Contains(log, "bootstrap=true") || !strings.Contains(log, "join=["+first.Nodes[0].Mesh+"] token=secret-token") {
		t.Errorf("the third should join, nobody should found:\n%s", log)
	}
	before := d.cluster.Nodes[2].PID
	crash(d.cluster.Nodes[2])
	wait.Until(t, "the restart", func() bool {
		c, err := readCluster(filepath.Join(data, "cluster.json"))
		return err == nil && c.Nodes[2].PID != before && strings.Count(d.errs.String(), "n3 | level=INFO msg=up") == 2
	})
	d.end(t)

	few := startDev(t, base, "ok", "--data", data, "--nodes", "1")
	if code := <-few.code; code != kit.ExitError || !strings.Contains(few.errs.String(), "3 nodes have data in") {
		t.Fatalf("%d %s", code, few.errs.String())
	}
}

// TestDevAfterDrainAndLeave: a drained node counts as started but is not suggested to clients, and a node that has left is skipped.
func TestDevAfterDrainAndLeave(t *testing.T) {
	data := t.TempDir()
	d := startDev(t, ports.Base(t), "ok", "--data", data)
	d.ready(t, data)
	d.end(t)
	if err := os.WriteFile(filepath.Join(data, "n2", string(datadir.Left)), nil, 0o600); err != nil {
		t.Fatal(err)
	}

	d = startDev(t, ports.Base(t), "draining:n1", "--data", data, "--nodes", "3", "--no-context")
	d.ready(t, data)
	var names []string
	for _, n := range d.cluster.Nodes {
		names = append(names, n.Name)
	}
	if got := strings.Join(names, " "); got != "n1 n3 n4" || !strings.Contains(d.out.String(), "node drain n1 --cancel") {
		t.Errorf("the nodes are %s:\n%s", got, d.out.String())
	}
	_, suggested, _ := strings.Cut(d.out.String(), "Try in other terminals:")
	for _, n := range d.cluster.Nodes {
		for _, addr := range []string{n.ClientTCP + "\n", n.ClientWS + "/", n.MQTT + "/"} {
			if got, want := strings.Contains(suggested, addr), n.Name != "n1"; got != want {
				t.Errorf("the address %q of %s is suggested: %v, want %v:%s", addr, n.Name, got, want, suggested)
			}
		}
	}
	d.end(t)
}

// TestDevFails: if one node cannot start, "imctl dev" stops all nodes and gives the reason.
func TestDevFails(t *testing.T) {
	d := startDev(t, ports.Base(t), "fail:n2")
	if code := <-d.code; code != kit.ExitError {
		t.Fatalf("exit code %d", code)
	}
	if log := d.errs.String(); !strings.Contains(log, "n2 | imctl: n2 has no luck") || !strings.Contains(log, "imctl: n2 ended before it was ready: exit status 1") {
		t.Error(log)
	}
}

// A node whose port another process takes at the last moment gets others, and does not count as dead.
func TestNodeThatLosesAPortMoves(t *testing.T) {
	for i, name := range []string{"n1", "n2"} {
		base := ports.Base(t)
		d := startDev(t, base, "taken once:"+name)
		d.ready(t, "")
		if got := d.cluster.Nodes[i].Addrs; got == preferredAddrs(base, i) {
			t.Errorf("%s has stayed at %v", name, got)
		}
		if got := d.cluster.Nodes[2].Addrs; got != preferredAddrs(base, 2) {
			t.Errorf("n3 has moved to %v", got)
		}
		crash(d.cluster.Nodes[2])
		wait.Until(t, "the report", d.logged("dev | n3 ended"))
		d.end(t)
		log := d.errs.String()
		if !strings.Contains(log, "join=["+d.cluster.Nodes[0].Mesh+"]") || strings.Contains(log, name+" ended") {
			t.Error(log)
		}
	}
}

func TestNodeMovesOnlyAFewTimes(t *testing.T) {
	d := startDev(t, ports.Base(t), "taken:n2")
	code := <-d.code
	log := d.errs.String()
	if code != kit.ExitError || strings.Count(log, "starts again at other ports") != maxMoves || !strings.Contains(log, "n2 ended before it was ready") {
		t.Errorf("exit code %d\n%s", code, log)
	}
}

// TestChildDiesWithParent: a node ends when its standard input ends.
func TestChildDiesWithParent(t *testing.T) {
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(fakeNodeEnv, "ok")
	c, err := startChild(exe, []string{"node", "start", "--parent-pipe", "--no-context", "--name", "n1", "--bootstrap", "--data", filepath.Join(t.TempDir(), "d"), "--admin", "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewReader(c.out)
	if line, err := lines.ReadString('\n'); err != nil || !strings.Contains(line, "msg=up") {
		t.Fatal(line, err)
	}
	if err := c.in.Close(); err != nil { // the system does the same when the parent is killed
		t.Fatal(err)
	}
	rest, _ := io.ReadAll(lines)
	if err := c.cmd.Wait(); err != nil {
		t.Errorf("%v\n%s", err, rest)
	}
}
