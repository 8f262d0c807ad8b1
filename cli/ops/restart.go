package ops

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
	"imroute/node/admin"
)

// backTimeout is how long "cluster restart" waits for a node without progress. The node has to load its
// data, and the cluster to become healthy again.
const backTimeout = 2 * time.Minute

// healthRetries is how often "cluster restart" asks again before it refuses. A voter may lag for a moment.
const healthRetries = 5

func newClusterRestartCmd(a *kit.App) *cobra.Command {
	r := &restart{App: a}
	c := &cobra.Command{
		Use: "restart [NODE...]", Short: "Restart all nodes, one after the other, while the cluster serves its clients",
		Long: `Each node moves its clients to other nodes, hands leadership over and exits with exit code 5. Its
supervisor then has to start it again, as the files of "imctl deploy" configure it to. The next node
follows when the cluster is as healthy as before, and the leader comes last. To change the version,
install it before this command, and run "cluster upgrade" after it.

With NODE, only these nodes restart. --timeout limits the wait for each node. Without it, the command
waits while clients move or the store is copied, and fails after two minutes without such progress.
The command restarts no node if the cluster needs one of the nodes, or if one might not start again. A node inside a Go
program refuses, even with --force, unless that program waits for its end with Node.Done or Wait.

On Kubernetes, "kubectl rollout restart" does the same.`,
		Args: cobra.ArbitraryArgs, ValidArgsFunction: a.CompleteNodes(100),
		RunE: func(cmd *cobra.Command, args []string) error {
			defaultTimeout(cmd, a, backTimeout)
			return a.FollowAdmin(cmd.Context(), func(ctx context.Context, c *admin.Client) error {
				r.cmd, r.c = cmd, c
				return r.all(ctx, args)
			})
		},
	}
	c.Flags().BoolVar(&r.force, "force", false, "also restart nodes that the cluster needs, or that might not start again")
	return c
}

// restart is a running "cluster restart".
type restart struct {
	*kit.App
	cmd    *cobra.Command
	c      *admin.Client
	force  bool
	before admin.ClusterStatus
}

func (r *restart) all(ctx context.Context, refs []string) error {
	o, err := r.c.Overview(ctx)
	if err != nil {
		return err
	}
	nodes, err := r.choose(slices.Clone(o.Nodes), refs)
	for try := 0; try < healthRetries && err == nil && len(r.obstacles(o, nodes)) > 0 && o.Cluster.Voters > 2; try++ {
		if err = kit.Pause(ctx, 3*pollNodes); err == nil {
			o, err = r.c.Overview(ctx)
		}
	}
	if err != nil {
		return err
	}
	if s, causes := o.Cluster, r.obstacles(o, nodes); len(causes) > 0 {
		return kit.Degraded("fix what \""+r.Program()+" cluster health\" lists, or add --force. A cluster needs three voters to keep working without one",
			"no node was restarted, because the cluster would not survive that: %s", strings.Join(append(s.Problems, causes[0], s.Health), "; "))
	}
	r.before = o.Cluster
	done := []string{}
	for i, n := range nodes {
		began := time.Now()
		if err := r.one(ctx, n, nodes[i+1:]); err != nil {
			f := kit.AsFailure(err, r.Timeout.String())
			for j, left := range nodes[i+1:] {
				if j == 0 {
					f.Hint += "\nthen continue with: " + r.Program() + " cluster restart"
				}
				f.Hint += " " + left.Name
			}
			return f
		}
		r.Note("%s is back after %s", n.Name, kit.Short(time.Since(began)))
		done = append(done, n.Name)
	}
	return r.Answer(map[string]any{"restarted": done}, func() { r.Printf("restarted: %s\n", strings.Join(done, ", ")) })
}

// obstacles returns why some of the nodes may not stop now.
func (r *restart) obstacles(o admin.Overview, nodes []admin.NodeDetail) (causes []string) {
	for _, n := range o.Nodes {
		switch chosen := slices.ContainsFunc(nodes, func(c admin.NodeDetail) bool { return c.ID == n.ID }); {
		case !chosen || n.Spare || r.force:
		case n.Needed != "":
			causes = append(causes, n.Name+" is needed by the cluster: "+n.Needed)
		case o.Cluster.MayFail == 0: // there is no quorum
			causes = append(causes, "no node may fail")
		}
	}
	return causes
}

// choose returns the nodes to restart. The leader is the last one, so that leadership moves once.
func (r *restart) choose(nodes []admin.NodeDetail, refs []string) ([]admin.NodeDetail, error) {
	for _, ref := range refs {
		if !slices.ContainsFunc(nodes, func(n admin.NodeDetail) bool { return n.Name == ref }) {
			return nil, kit.NotFound("\""+r.Program()+" node list\" shows the nodes", "there is no node %s", ref)
		}
	}
	nodes = slices.DeleteFunc(nodes, func(n admin.NodeDetail) bool {
		return len(refs) > 0 && !slices.Contains(refs, n.Name) || len(refs) == 0 && n.State == admin.StateDown
	})
	if i := slices.IndexFunc(nodes, func(n admin.NodeDetail) bool { return n.Leader }); i >= 0 {
		leader := nodes[i]
		nodes = append(slices.Delete(nodes, i, i+1), leader)
	}
	return nodes, nil
}

// one restarts a node and waits until the cluster is as healthy as before.
func (r *restart) one(ctx context.Context, n admin.NodeDetail, rest []admin.NodeDetail) error {
	ctx, cancel := boundedOnRequest(ctx, r.cmd, r.App)
	defer cancel()
	begin := r.c.Restart
	if r.force {
		begin = r.c.ForceRestart
	}
	if _, err := begin(ctx, n.ID.String()); err != nil {
		return err
	}
	r.Note("%s: its clients move to other nodes", n.Name)
	w, waits := newWaiter(r.App, n.Clients), "its process has not ended"
	for {
		try, cancel := context.WithTimeout(ctx, 5*time.Second)
		back, err := r.back(try, w, n, rest, &waits)
		cancel()
		if back || err != nil && !passing(err) && ctx.Err() == nil {
			return err
		}
		w.lookAtStore(ctx, r.c)
		if err := w.pause(ctx); err != nil {
			return kit.Fail("timeout", "look at the log of "+n.Name+" and at its supervisor, which has to start the node again after exit code 5",
				"%s has not come back within %s, so no further node was restarted: %s", n.Name, w.waited(), waits)
		}
	}
}

// back tells whether a node runs again, and everything else as before. Otherwise waits says what is
// missing.
func (r *restart) back(ctx context.Context, w *waiter, was admin.NodeDetail, rest []admin.NodeDetail, waits *string) (bool, error) {
	o, err := r.c.Overview(ctx)
	i := slices.IndexFunc(o.Nodes, func(n admin.NodeDetail) bool { return n.ID == was.ID })
	if err != nil || i < 0 {
		return false, err
	}
	switch n := o.Nodes[i]; {
	case n.State == admin.StateDown || !n.Reachable:
		*waits = "the node is down"
		return false, nil
	case n.Incarnation <= was.Incarnation:
		w.sawClients(n.Name, n.Clients)
		return false, nil
	case n.Detail.LeaseLeftMS <= 0:
		return false, nil
	}
	s, causes := o.Cluster, r.obstacles(o, rest[:min(len(rest), 1)])
	if len(causes) > 0 || s.MayFail == 0 && r.before.MayFail > 0 || len(s.Problems) > len(r.before.Problems) {
		*waits = "the node runs, but the cluster is not healthy: " + strings.Join(append(causes, s.Problems...), "; ")
		return false, nil
	}
	return true, nil
}
