package dev

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

// Node is one node of the cluster.
type Node struct {
	Name string `json:"name"`
	PID  int    `json:"pid"`
	wire.Addrs

	old     bool   // its data folder has data, so it comes back as itself
	release func() // gives up the ports that are held for the node
	child   *child // nil before the start
	moves   int    // how often it got other ports during the start

	drainedAtStart bool
}

// ending reports the end of a node's process.
type ending struct {
	node  *Node
	child *child
}

// running returns the nodes whose processes run.
func (d *dev) running() (nodes []*Node) {
	for _, n := range d.cluster.Nodes {
		if n.child != nil {
			select {
			case <-n.child.exited:
			default:
				nodes = append(nodes, n)
			}
		}
	}
	return nodes
}

// working returns the nodes whose processes run and are not paused.
func (d *dev) working() []*Node {
	return slices.DeleteFunc(d.running(), func(n *Node) bool { return n.child.state() == statePaused })
}

// stop ends all nodes in order. After stopWait, or at the second signal, it kills them.
func (d *dev) stop() error {
	d.beginStop()
	for _, n := range d.running() {
		n.child.terminate()
	}
	ended := make(chan struct{})
	go func() {
		d.watchers.Wait()
		close(ended)
	}()
	for force, late := d.Forced.Done(), time.After(stopWait); ; {
		select {
		case <-ended:
			return d.giveBack()
		case <-force:
			force = nil
		case <-late:
			d.logs.say("some nodes did not exit within %s: killing them", stopWait)
		}
		d.killAll()
	}
}

func (d *dev) killAll() {
	for _, n := range d.running() {
		n.child.kill()
	}
}

// launch starts the process of a node.
func (d *dev) launch(n *Node) error {
	n.release()
	c, err := startChild(d.IO.Executable, d.nodeArgs(n))
	if err != nil {
		return kit.Fail("dev", "", "cannot start %s: %w", n.Name, err)
	}
	n.child, n.PID = c, c.cmd.Process.Pid
	index := slices.Index(d.cluster.Nodes, n)
	d.watchers.Go(func() {
		d.logs.copy(index, n.Name, c.out)
		c.err = c.cmd.Wait()
		close(c.exited)
		select {
		case d.died <- ending{n, c}:
		case <-d.stopping.Done():
		}
	})
	return nil
}

// nodeArgs are the arguments of a node.
func (d *dev) nodeArgs(n *Node) []string {
	a := append([]string{"node", "start", "--no-context", "--parent-pipe", "--log-level", d.logLevel}, d.placeArgs(n)...)
	a = append(a, d.moreArgs...)
	switch {
	case n.old:
		for _, o := range d.cluster.Nodes { // the ports of the others may be new
			if o != n && o.old {
				a = append(a, "--join", o.Mesh)
			}
		}
	case d.joinAt == nil:
		a = append(a, "--bootstrap")
	default:
		a = append(a, "--join", d.joinAt.Mesh, "--token-file", d.token)
	}
	return a
}

// placeArgs are the arguments with the name and the addresses of a node.
func (d *dev) placeArgs(n *Node) []string {
	return []string{
		"--dev", "--name", n.Name, "--data", filepath.Join(d.cluster.Data, n.Name),
		"--mesh", n.Mesh, "--client", n.ClientTCP, "--client-ws", n.ClientWS, "--admin", n.Admin, "--mqtt", n.MQTT,
	}
}

// How long to check whether a node that ended is still a member. The other nodes may hear a little
// later that it left.
const (
	goneWait = 2 * time.Second
	goneLook = time.Second // for a node that stopped in order and is still listed
)

// gone tells whether a node that has ended is no member of the cluster any more. Without an answer
// it counts as a member.
func (d *dev) gone(ctx context.Context, n *Node) bool {
	ctx, cancel := context.WithTimeout(ctx, goneWait)
	defer cancel()
	left, began := false, time.Now()
	_ = await(ctx, goneWait, d.working(), func(ctx context.Context, c *admin.Client) bool {
		nodes, err := c.Nodes(ctx)
		at := slices.IndexFunc(nodes, func(o admin.Node) bool { return o.Name == n.Name })
		left = err == nil && at < 0
		return err != nil || left || n.child.err != nil || nodes[at].State == admin.StateDown || time.Since(began) > goneLook
	})
	return left
}
