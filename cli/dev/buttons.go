package dev

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"imroute/cli/kit"
	"imroute/cli/serve"
)

// request is a button that was pressed on the page. Without a node, it asks for a new one. The page drains nodes
// through the admin API.
type request struct {
	node, button string
	done         chan error // capacity 1
}

const (
	buttonKill   = "kill"
	buttonPause  = "pause"
	buttonResume = "resume"
	buttonStart  = "start"

	// Other buttons wait meanwhile.
	tokenWait = 3 * time.Second
	joinWait  = 20 * time.Second
)

// buttonsOf returns what can be done with a process in this state.
func buttonsOf(state string) []string {
	switch {
	case state == stateStopped:
		return []string{buttonStart}
	case state == statePaused:
		return []string{buttonKill, buttonResume}
	case canPause:
		return []string{buttonKill, buttonPause}
	}
	return []string{buttonKill}
}

// obey carries a request out.
func (d *dev) obey(ctx context.Context, q request) error {
	defer func() { d.page.publish(d.cluster.Nodes) }()
	if q.node == "" {
		return d.add(ctx)
	}
	i := slices.IndexFunc(d.cluster.Nodes, func(n *Node) bool { return n.Name == q.node })
	if i < 0 {
		return fmt.Errorf("\"imctl dev\" has not started a node %q", q.node)
	}
	n := d.cluster.Nodes[i]
	if state := n.child.state(); !slices.Contains(buttonsOf(state), q.button) {
		return fmt.Errorf("cannot %s %s, which is %s", q.button, n.Name, state)
	}
	switch q.button {
	case buttonKill:
		n.child.killedByButton = true
		n.child.kill()
		<-n.child.exited
		return nil
	case buttonPause:
		return n.child.pause()
	case buttonResume:
		return n.child.resume()
	}
	return d.bringUp(ctx, n)
}

// add starts a further node.
func (d *dev) add(ctx context.Context) (err error) {
	_, unused, err := scanNodes(d.cluster.Data)
	if err != nil {
		return err
	}
	unused = slices.DeleteFunc(unused, func(i int) bool { // a node may have failed before it had data
		return slices.ContainsFunc(d.cluster.Nodes, func(n *Node) bool { return n.Name == nodeName(i) })
	})
	if len(unused) == 0 {
		return fmt.Errorf("\"imctl dev\" runs at most %d nodes", maxNodes)
	}
	i := unused[0]
	n := &Node{Name: nodeName(i)}
	if n.Addrs, n.release, err = kit.HoldAddrs(preferredAddrs(d.portBase, i)); err != nil {
		return err
	}
	d.cluster.Nodes = append(d.cluster.Nodes, n)
	if err = d.bringUp(ctx, n); n.child == nil {
		n.release()
		d.cluster.Nodes = d.cluster.Nodes[:len(d.cluster.Nodes)-1]
	}
	return err
}

// bringUp starts a node with its data, or lets it join. It waits only for a join, because a member may need another one
// to be started before it gets ready.
func (d *dev) bringUp(ctx context.Context, n *Node) (err error) {
	data := filepath.Join(d.cluster.Data, n.Name)
	if isLocked(filepath.Join(data, dataLock)) {
		return fmt.Errorf("node %s is running already: it was started by hand", n.Name)
	}
	if n.old, err = serve.IsMember(data); err != nil {
		return err
	}
	if n.old {
		err = d.launch(n)
	} else {
		err = d.join(ctx, n)
	}
	if err != nil {
		return err
	}
	return d.writeCluster()
}

func (d *dev) join(ctx context.Context, n *Node) error {
	ctx, cancel := context.WithTimeoutCause(ctx, joinWait, fmt.Errorf("node %s was not ready within %s", n.Name, joinWait))
	defer cancel()
	asking, stop := context.WithTimeoutCause(ctx, tokenWait, errors.New("most nodes must be running"))
	defer stop()
	if err := d.makeToken(asking); err != nil {
		return err
	}
	defer os.Remove(d.token) // the node has read it
	if err := d.startAll(ctx, []*Node{n}); err != nil {
		return err
	}
	n.old = true
	return nil
}
