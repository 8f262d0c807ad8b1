package dev

import (
	"context"
	"strings"

	"imroute/cli/kit"
)

// Cluster is a cluster of node processes that another command runs for itself.
type Cluster struct{ dev *dev }

// StartCluster starts a cluster in development mode with temporary data. The context file does not
// mention it.
func StartCluster(ctx context.Context, a *kit.App, nodes, portBase int, logLevel string) (*Cluster, error) {
	return StartClusterWith(ctx, a, nodes, portBase, logLevel, nil)
}

// StartClusterWith is StartCluster with further arguments for each "imctl node start".
func StartClusterWith(ctx context.Context, a *kit.App, nodes, portBase int, logLevel string, nodeArgs []string) (*Cluster, error) {
	o := &options{App: a, nodes: nodes, portBase: portBase, noContext: true, logLevel: logLevel, moreArgs: nodeArgs}
	var log tail
	d, err := o.prepare(&logMux{out: &log})
	if err != nil {
		return nil, err
	}
	c := &Cluster{d}
	if err := d.start(ctx); err != nil {
		_ = c.Stop() // the first error matters more
		if kit.Interrupted(ctx) {
			return nil, kit.ErrInterrupted
		}
		f := kit.Fail("dev", "", "cannot start a cluster: %w", err)
		if last := strings.TrimSpace(string(log)); last != "" {
			f.Hint = "last lines of the nodes' logs:\n" + last
		}
		return nil, f
	}
	return c, nil
}

// Nodes are the nodes, in the order of their start.
func (c *Cluster) Nodes() []*Node { return c.dev.cluster.Nodes }

// Kill ends a node at once and waits for its process.
func (c *Cluster) Kill(i int) {
	n := c.Nodes()[i]
	n.child.kill()
	<-n.child.exited
}

// Stop ends all nodes at once and removes their data.
func (c *Cluster) Stop() error {
	c.dev.killAll()
	return c.dev.end()
}

// tail keeps the last bytes written to it.
type tail []byte

const tailBytes = 8 << 10

func (t *tail) Write(b []byte) (int, error) {
	*t = append(*t, b...)
	*t = (*t)[max(0, len(*t)-tailBytes):]
	return len(b), nil
}
