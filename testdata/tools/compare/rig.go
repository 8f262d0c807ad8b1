package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"imroute/testdata/kit/child"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"
)

// rig owns the processes, folders and connections of a table or a scene.
type rig struct {
	ofRelease bool // it starts the release's imctl, and builds programs on the release's source
	cleanups  []func()
	servers   processes // that this rig has started
}

// part returns a rig with its own list of servers, which stops with r.
func (r *rig) part() *rig {
	part := &rig{ofRelease: r.ofRelease}
	r.atStop(part.stop)
	return part
}

// shared returns a function that calls start once, with a rig of its own. So the servers of a table start with
// the first turn that needs them, and serve all later turns.
func shared[T any](start func(*rig) (T, error)) func(*rig) (T, error) {
	var once sync.Once
	var started T
	var err error
	return func(r *rig) (T, error) {
		once.Do(func() { started, err = start(r.part()) })
		return started, err
	}
}

// binary returns the path of the rig's imctl.
func (r *rig) binary() string {
	if r.ofRelease {
		return *release
	}
	return *imctl
}

func (r *rig) atStop(cleanup func()) { r.cleanups = append(r.cleanups, cleanup) }

func (r *rig) stop() {
	for _, cleanup := range slices.Backward(r.cleanups) {
		cleanup()
	}
}

func (r *rig) folder() (string, error) {
	dir, err := os.MkdirTemp("", "compare-")
	if err == nil {
		r.atStop(func() { _ = os.RemoveAll(dir) })
	}
	return dir, err
}

// run starts a server of another product, which stop ends with that signal.
func (r *rig) run(cmd *exec.Cmd, end os.Signal) error {
	if *verbose {
		cmd.Stderr = os.Stderr
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	r.servers = append(r.servers, fmt.Sprint(cmd.Process.Pid))
	r.atStop(func() {
		_ = cmd.Process.Signal(end)
		_ = cmd.Wait() // the signal is its error
	})
	return nil
}

// lastPort stays below the ports that the system gives to outgoing connections. Two runs at once
// rarely begin at the same port.
var lastPort = 19700 + os.Getpid()%31*300

// freeAddr returns a loopback address that this process has not used, and at which no TCP server listens.
func freeAddr() (addr string) {
	for range 1000 { // after that, the server reports why it cannot listen
		lastPort++
		addr = fmt.Sprint("127.0.0.1:", lastPort)
		if l, err := net.Listen("tcp", addr); err == nil {
			_ = l.Close()
			break
		}
	}
	return addr
}

// node has the addresses and the process of a node in development mode.
type node struct{ name, mesh, tcp, ws, mqtt, admin, pid string }

// ask runs a command of imctl against the node, and decodes its output.
func (n node) ask(command string, answer any) error {
	out, err := output(*imctl, append(strings.Fields(command), "--addr", n.admin, "--output", "json")...)
	if err != nil {
		return err
	}
	return json.Unmarshal(out, answer)
}

// cluster starts nodes that are a round trip apart, and returns when all of them vote.
func (r *rig) cluster(size int, roundTrip time.Duration, flags ...string) (nodes []node, err error) {
	if r.binary() == "" {
		return nil, errors.New("this row needs -release")
	}
	for i := range size {
		entry := []string{"--bootstrap"}
		if i > 0 {
			var join struct{ Token string }
			if err := nodes[0].ask("cluster token create", &join); err != nil {
				return nil, err
			}
			entry = []string{"--join", nodes[0].mesh, "--token", join.Token}
		}
		n, err := r.node(fmt.Sprint("n", i+1), roundTrip, append(entry, flags...))
		if err != nil {
			return nil, fmt.Errorf("start %s (-v shows its log): %w", n.name, err)
		}
		nodes = append(nodes, n)
	}
	return nodes, awaitVoters(nodes)
}

func awaitVoters(nodes []node) error {
	return eventually(func() error {
		var status struct{ Voters int }
		if err := nodes[0].ask("cluster status", &status); err != nil || status.Voters == len(nodes) {
			return err
		}
		time.Sleep(100 * time.Millisecond)
		return fmt.Errorf("%d of %d nodes vote", status.Voters, len(nodes))
	})
}

const clientCertFlag = "--client-cert"

func (r *rig) node(name string, roundTrip time.Duration, flags []string) (node, error) {
	n := node{name: name, mqtt: freeAddr()}
	process, err := child.NewNode(name)
	if err != nil {
		return n, err
	}
	n.mesh, n.tcp, n.ws, n.admin = process.Mesh, process.Client, process.ClientWS, process.Admin
	dir, err := r.folder()
	if err == nil && roundTrip > 0 {
		n.mesh, err = r.relay(process.Mesh, roundTrip/2)
	}
	r.atStop(func() { // before its folder goes
		process.Close()
		if *verbose && process.Process != nil {
			fmt.Fprint(os.Stderr, process.Output())
		}
	})
	if err != nil {
		return n, err
	}
	process.Flags = append([]string{
		"--dev", "--no-context", "--log-level", "error", "--advertise-mesh", n.mesh, "--mqtt", n.mqtt,
		"--idle", "10m", // our clients send no heartbeats
	}, flags...)
	if err := (child.Imctl{Path: r.binary(), Dir: dir}).Start(process); err != nil {
		return n, err
	}
	n.pid = fmt.Sprint(process.Cmd.Process.Pid)
	r.servers = append(r.servers, n.pid)
	if slices.Contains(flags, clientCertFlag) { // then MQTT has TLS too
		return n, eventually(func() error { return n.call("GET", "cluster", nil) })
	}
	return n, eventually(func() error { return tryMQTT(n.mqtt) })
}

// eventually repeats a step that fails while the cluster is forming.
func eventually(step func() error) error {
	deadline := time.Now().Add(30 * time.Second)
	for {
		err := step()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(20 * time.Millisecond)
	}
}
