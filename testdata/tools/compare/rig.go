package main

import (
	"encoding/json"
	"fmt"
	"imroute/testdata/kit/child"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// rig owns the processes, folders and connections of a scene.
type rig struct {
	cleanups []func()
	servers  processes // that this rig has started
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
	return nodes, eventually(func() error {
		var status struct{ Voters int }
		if err := nodes[0].ask("cluster status", &status); err != nil || status.Voters == size {
			return err
		}
		time.Sleep(100 * time.Millisecond)
		return fmt.Errorf("%d of %d nodes vote", status.Voters, size)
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
	if err := (child.Imctl{Path: *imctl, Dir: dir}).Start(process); err != nil {
		return n, err
	}
	n.pid = fmt.Sprint(process.Cmd.Process.Pid)
	r.servers = append(r.servers, n.pid)
	if slices.Contains(flags, clientCertFlag) { // then MQTT has TLS too
		return n, eventually(func() error { return n.call("GET", "cluster", nil) })
	}
	return n, eventually(func() error { return tryMQTT(n.mqtt) })
}
