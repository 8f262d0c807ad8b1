package dev

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/node/admin"
	"imroute/node/datadir"
)

type options struct {
	*kit.App
	nodes      int
	nodesGiven bool // else data of earlier nodes decides
	data       string
	portBase   int
	restart    bool
	noContext  bool
	logLevel   string
	moreArgs   []string // of each node
}

const (
	maxNodes     = 15
	readyWait    = 60 * time.Second // for all nodes together
	explainAfter = 10 * time.Second // then the log says why a node is not ready
	stopWait     = 10 * time.Second // after that they are killed
	poll         = 50 * time.Millisecond
	restartPause = time.Second // pause before a dead node is started again
	clusterJSON  = "cluster.json"
)

func NewCmd(a *kit.App) *cobra.Command {
	o := &options{App: a}
	c := &cobra.Command{
		Use: "dev", Short: "Run a whole cluster on this machine, for trying out and for development",
		Long: `Dev starts a cluster of real node processes in development mode: without tokens, and only for
programs on this machine. It prints the addresses and what to try next, then only problems; see
the logs of the nodes with --log-level info. Ctrl-C stops all nodes and removes their data, unless
--data names a folder to keep. A second Ctrl-C kills them at once.

It also serves a page, at --port-base plus 9, that draws the cluster beside two chats. Its buttons
kill, pause, drain, start and add nodes. The page outlives any node.

While the cluster runs, commands without --addr use it. With two such clusters they use the later
one, called dev2. "imctl context use NAME" switches between them. --no-context leaves the current
context as it is.`,
		Args: kit.Args(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.nodesGiven = cmd.Flags().Changed("nodes")
			return o.run(cmd.Context())
		},
	}
	c.Flags().IntVar(&o.nodes, "nodes", 3, "number of nodes")
	flagkind.Folder(c.Flags(), &o.data, "data", "", "keep the data in this folder, and start from the data that is there")
	c.Flags().IntVar(&o.portBase, "port-base", 7900, "first port of the first node; if a port is taken, the node gets a free one")
	c.Flags().BoolVar(&o.restart, "restart", false, "start nodes again when they die")
	c.Flags().BoolVar(&o.noContext, "no-context", false, "do not make this cluster the current context")
	flagkind.Text(c.Flags(), &o.logLevel, "log-level", "error", "show logs of the nodes from this level on: debug, info, warn or error")
	kit.OneOf(c, "log-level", "debug", "info", "warn", "error")
	return c
}

// clusterFile is the content of cluster.json.
type clusterFile struct {
	Nodes []*Node `json:"nodes"`
	Data  string  `json:"data"`
}

// dev is a running "imctl dev". It belongs to the goroutine of run.
type dev struct {
	*options
	cluster    clusterFile
	id         string // of the cluster; valid after start
	died       chan ending
	stopping   context.Context // ends when nobody reads died any more
	beginStop  context.CancelFunc
	page       *page // nil in a Cluster
	logs       *logMux
	watchers   sync.WaitGroup
	token      string       // path of the file with the join token
	joinAt     *Node        // has made the token
	cleanup    func() error // gives up the data folder
	remembered bool         // in the context file
}

func (o *options) run(ctx context.Context) (err error) {
	d, err := o.prepare(&logMux{out: o.IO.Err, colour: o.Colour(o.IO.ErrTTY)})
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, d.end()) }()
	if err := d.start(ctx); err != nil {
		if kit.Interrupted(ctx) {
			return nil
		}
		return err
	}
	if err := d.openPage(); err != nil {
		return err
	}
	defer d.page.close()
	d.announce()
	return d.watch(ctx)
}

// prepare takes the data folder and the ports. end must follow.
func (o *options) prepare(logs *logMux) (*dev, error) {
	if o.nodes < 1 || o.nodes > maxNodes {
		return nil, kit.Usage("", "--nodes %d: want 1 to %d", o.nodes, maxNodes)
	}
	if most := 65535 - portStep*o.nodes; o.portBase < 1 || o.portBase > most {
		return nil, kit.Usage("", "--port-base %d: want 1 to %d", o.portBase, most)
	}
	if o.IO.Executable == "" {
		return nil, kit.Fail("dev", "use a running cluster with --addr", "cannot start nodes: the path of this program is not known")
	}
	data, cleanup, err := o.folder()
	if err != nil {
		return nil, err
	}
	nodes, err := o.planNodes(data)
	if err != nil {
		return nil, cmp.Or(err, cleanup())
	}
	d := &dev{options: o, cluster: clusterFile{nodes, data}, died: make(chan ending), logs: logs, cleanup: cleanup}
	d.stopping, d.beginStop = context.WithCancel(context.Background())
	return d, nil
}

// end stops all nodes, and gives up the ports and the data folder.
func (d *dev) end() error {
	err := d.stop()
	releaseAll(d.cluster.Nodes)
	return cmp.Or(err, d.cleanup())
}

// folder returns the absolute path of the data folder, locked against a second "imctl dev". cleanup
// releases the lock and removes temporary data.
func (o *options) folder() (dir string, cleanup func() error, err error) {
	temporary := o.data == ""
	if temporary {
		for _, left := range removeLeftovers(os.TempDir()) {
			_, _ = fmt.Fprintf(o.IO.Err, "removed %s, the data of an \"imctl dev\" that was killed\n", left) // only a remark
		}
		dir, err = os.MkdirTemp("", tempPattern)
	} else {
		dir = kit.Absolute(o.data)
		err = os.MkdirAll(dir, 0o700)
	}
	if err != nil {
		return "", nil, kit.Fail("data", "name another folder with --data", "cannot make the data folder: %w", err)
	}
	unlock, err := kit.LockFile(filepath.Join(dir, devLock), devLockWait)
	if errors.Is(err, datadir.ErrLocked) {
		return "", nil, kit.Fail("data_locked", "stop that one, or choose another folder with --data", "another \"imctl dev\" uses %s", dir)
	}
	if err != nil {
		return "", nil, kit.Fail("data", "name another folder with --data", "cannot lock the data folder: %w", err)
	}
	return dir, func() error {
		unlock()
		if !temporary {
			return nil
		}
		if node := runningNode(dir); node != "" { // the user started it by hand
			_, _ = fmt.Fprintf(o.IO.Err, "the data stays in %s, because %s is still running there\n", dir, node) // only a remark
			return nil
		}
		if err := os.RemoveAll(dir); err != nil {
			return kit.Fail("data", "remove it by hand", "cannot remove the temporary data: %w", err)
		}
		return nil
	}, nil
}

// start first starts all nodes that have data, because they may need each other for a quorum.
// Without any, the first node founds the cluster. Then all others join.
func (d *dev) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, readyWait, fmt.Errorf("the nodes were not ready within %s", readyWait))
	defer cancel()
	first := 1
	for first < len(d.cluster.Nodes) && d.cluster.Nodes[first].old {
		first++
	}
	if err := d.startAll(ctx, d.cluster.Nodes[:first]); err != nil {
		return err
	}
	if joining := d.cluster.Nodes[first:]; len(joining) > 0 {
		if err := d.makeToken(ctx); err != nil {
			return err
		}
		defer os.Remove(d.token) // the nodes have read it
		if err := d.startAll(ctx, joining); err != nil {
			return err
		}
	}
	for _, n := range d.cluster.Nodes {
		n.old = true // a restart must neither found the cluster nor join it again
	}
	if err := d.waitVoters(ctx); err != nil {
		return err
	}
	if err := d.writeCluster(); err != nil {
		return err
	}
	return d.remember()
}

// startAll starts nodes together, and waits until they are ready.
func (d *dev) startAll(ctx context.Context, nodes []*Node) error {
	for _, n := range nodes {
		if err := d.launch(n); err != nil {
			return err
		}
	}
	for _, n := range nodes {
		if err := d.waitReady(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// waitVoters waits until each node knows that the cluster survives the loss of a node, if it has
// three. The banner suggests to kill one, which must not be the only voter.
func (d *dev) waitVoters(ctx context.Context) error {
	nodes := d.cluster.Nodes
	for i := range nodes {
		var s admin.ClusterStatus
		err := await(ctx, 5*time.Second, nodes[i:i+1], func(ctx context.Context, c *admin.Client) bool {
			var err error
			s, err = c.ClusterStatus(ctx)
			safe := s.Voters >= min(3, s.Settings.TargetVoters) && int(s.NodesUp) >= len(nodes) && s.MayFail >= s.Voters-s.Quorum
			return err == nil && (safe || len(nodes) < 3)
		})
		if err != nil {
			return fmt.Errorf("%w: the cluster has %d voters, %d nodes are up", err, s.Voters, s.NodesUp)
		}
		d.id = s.ClusterID
	}
	return nil
}

// await asks nodes until ok returns true, or ctx ends. timeout bounds one question.
func await(ctx context.Context, timeout time.Duration, nodes []*Node, ok func(context.Context, *admin.Client) bool) error {
	for {
		var addrs []string
		for _, n := range nodes { // ok may have moved one
			addrs = append(addrs, n.Admin)
		}
		c, err := admin.NewClient(admin.ClientConfig{Addrs: addrs})
		if err != nil {
			return err
		}
		question, cancel := context.WithTimeout(ctx, timeout)
		done := ok(question, c)
		cancel()
		c.Close()
		if done {
			return nil
		}
		if err := kit.Pause(ctx, poll); err != nil {
			return err
		}
	}
}

// makeToken gets a join token from the first node that works. It goes into a file, because other users can
// read command lines.
func (d *dev) makeToken(ctx context.Context) error {
	var t admin.JoinToken
	var failed error
	if len(d.working()) == 0 {
		return errors.New("cannot make a join token: no node is running")
	}
	d.joinAt = d.working()[0]
	err := await(ctx, readyWait, []*Node{d.joinAt}, func(ctx context.Context, c *admin.Client) bool {
		t, failed = c.CreateToken(ctx, admin.JoinTokenRequest{Uses: uint32(len(d.cluster.Nodes))})
		return !admin.IsUnavailable(failed)
	})
	if err = cmp.Or(err, failed); err != nil {
		return fmt.Errorf("cannot make a join token: %w", err)
	}
	d.token = filepath.Join(d.cluster.Data, "join.token")
	return datadir.WriteFileAtomic(d.token, []byte(t.Token+"\n"), 0o600)
}

// waitReady waits until a node is ready, or is draining: a drain lasts over a restart, and only an operator ends it.
// The node must also have reported its start itself, because until then a node of another cluster may answer at its
// address.
func (d *dev) waitReady(ctx context.Context, n *Node) error {
	var last []string
	var moveErr error
	died, began, explained := false, time.Now(), false
	err := await(ctx, time.Second, []*Node{n}, func(ctx context.Context, c *admin.Client) bool {
		r, err := c.Ready(ctx)
		if err == nil {
			last = r.Reasons
		}
		died = !slices.Contains(d.running(), n) && !n.mustMove()
		if moveErr = d.moveDisplaced(); died || moveErr != nil {
			return true
		}
		if len(last) > 0 && !explained && time.Since(began) > explainAfter {
			d.logs.say("waiting for %s: %s", n.Name, strings.Join(last, "; "))
			explained = true
		}
		if err != nil || !n.child.ready.Load() {
			return false
		}
		if !r.Ready {
			member, err := c.Node(ctx, n.Name)
			n.drainedAtStart = err == nil && member.State == admin.StateDraining
		}
		return r.Ready || n.drainedAtStart
	})
	switch {
	case moveErr != nil:
		return moveErr
	case died:
		return kit.Fail("node_died", "its log above shows the reason", "%s ended before it was ready: %s", n.Name, n.child.reason())
	case len(last) > 0 && err != nil && !errors.Is(err, kit.ErrInterrupted):
		return fmt.Errorf("%w: %s says %q", err, n.Name, last)
	}
	return err
}

// writeCluster writes cluster.json.
func (d *dev) writeCluster() error {
	b, err := json.MarshalIndent(d.cluster, "", "  ")
	if err == nil {
		err = datadir.WriteFileAtomic(filepath.Join(d.cluster.Data, clusterJSON), append(b, '\n'), 0o600)
	}
	if err != nil {
		return kit.Fail("data", "", "cannot write %s: %w", clusterJSON, err)
	}
	return nil
}

// watch reports nodes that die and obeys the page, until a signal comes or no node is left. Nodes that the page has
// killed do not count as lost, because it can start them again.
func (d *dev) watch(ctx context.Context) error {
	for {
		d.page.publish(d.cluster.Nodes)
		select {
		case <-ctx.Done():
			return nil
		case q := <-d.page.requests:
			q.done <- d.obey(ctx, q)
		case e := <-d.died:
			n := e.node
			if e.child != n.child { // the node has moved during the start, or was started again
				continue
			}
			if n.child.killedByButton && !d.restart {
				d.logs.say("%s was killed on the page, which can start it again", n.Name)
				continue
			}
			d.logs.say("%s ended: %s", n.Name, n.child.reason())
			if d.gone(ctx, n) {
				d.logs.say("%s left the cluster or was removed from it, so it cannot come back with its data", n.Name)
				d.logs.say("start a new node in its place with: %s", d.replaceCommand(n))
				continue
			}
			asked := n.child.exitedWith(kit.ExitRestart)
			if !d.restart && !asked {
				d.logs.say("start it again with: %s", d.restartCommand(n))
				if len(d.running()) == 0 && !slices.ContainsFunc(d.cluster.Nodes, func(n *Node) bool { return n.child.killedByButton }) {
					return kit.Fail("nodes_died", "", "no node is left")
				}
				continue
			}
			if !asked && kit.Pause(ctx, restartPause) != nil {
				return nil
			}
			if err := d.launch(n); err != nil {
				return err
			}
			if err := d.writeCluster(); err != nil {
				return err
			}
		}
	}
}
