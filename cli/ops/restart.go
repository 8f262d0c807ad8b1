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

// backTimeout replaces the default --timeout of "cluster restart". A node takes up to 16 seconds to
// move its clients, and then it has to load its data.
const backTimeout = 2 * time.Minute

// healthRetries is how often "cluster restart" asks again before it refuses. A voter may lag for a moment.
const healthRetries = 5

func newClusterRestartCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "restart [NODE...]", Short: "Restart all nodes, one after the other, while the cluster serves its clients",
		Long: `Each node moves its clients to other nodes, hands leadership over and ends with exit code 5. Its
supervisor then has to start it again, as the files of "imctl deploy" tell it to. The next node
follows when the cluster is as healthy as before, and the leader comes last. To change the version,
install it before this command, and run "cluster upgrade" after it.

With NODE, only these nodes restart. --timeout limits the wait for each node (2m by default).

On Kubernetes, "kubectl rollout restart" does the same.`,
		Args: cobra.ArbitraryArgs, ValidArgsFunction: a.CompleteNodes(100),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("timeout") {
				a.Timeout = backTimeout
			}
			return a.FollowAdmin(cmd.Context(), func(ctx context.Context, c *admin.Client) error {
				return (&restart{App: a, c: c}).all(ctx, args)
			})
		},
	}
}

// restart is a running "cluster restart".
type restart struct {
	*kit.App
	c        *admin.Client
	problems int // that the cluster had before
}

func (r *restart) all(ctx context.Context, refs []string) error {
	o, err := r.c.Overview(ctx)
	for try := 0; try < healthRetries && err == nil && o.Cluster.MayFail == 0 && o.Cluster.Voters > 2; try++ {
		if err = kit.Pause(ctx, 3*pollNodes); err == nil {
			o, err = r.c.Overview(ctx)
		}
	}
	if err != nil {
		return err
	}
	nodes, err := r.choose(o.Nodes, refs)
	if err != nil {
		return err
	}
	s := o.Cluster
	if s.MayFail == 0 {
		return kit.Degraded("mend what \""+r.Program()+" cluster health\" names. A cluster needs three voters to go on without one",
			"no node was restarted, because the cluster would not survive that: %s", strings.Join(append(s.Problems, s.Health), "; "))
	}
	r.problems = len(s.Problems)
	done := []string{}
	for i, n := range nodes {
		began := time.Now()
		if err := r.one(ctx, n); err != nil {
			f := kit.AsFailure(err, r.Timeout.String())
			for j, left := range nodes[i+1:] {
				if j == 0 {
					f.Hint += "\nthen go on with: " + r.Program() + " cluster restart"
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
func (r *restart) one(ctx context.Context, n admin.NodeDetail) error {
	ctx, cancel := r.Bounded(ctx)
	defer cancel()
	r.Note("%s: its clients move to other nodes", n.Name)
	if _, err := r.c.Restart(ctx, n.ID.String()); err != nil {
		return err
	}
	waits := "its process has not ended"
	for {
		try, cancel := context.WithTimeout(ctx, 5*time.Second)
		back, err := r.back(try, n, &waits)
		cancel()
		if back || err != nil && !passing(err) && ctx.Err() == nil {
			return err
		}
		if err := kit.Pause(ctx, pollNodes); err != nil {
			return kit.Fail("timeout", "look at the log of "+n.Name+" and at its supervisor, which has to start the node again after exit code 5",
				"%s has not come back within %s, so no further node was restarted: %s", n.Name, r.Timeout, waits)
		}
	}
}

// back tells whether a node runs again, and everything else as before. Otherwise waits says what is
// missing.
func (r *restart) back(ctx context.Context, was admin.NodeDetail, waits *string) (bool, error) {
	o, err := r.c.Overview(ctx)
	i := slices.IndexFunc(o.Nodes, func(n admin.NodeDetail) bool { return n.ID == was.ID })
	if err != nil || i < 0 {
		return false, err
	}
	switch n := o.Nodes[i]; {
	case n.State == admin.StateDown || !n.Reachable:
		*waits = "the node is down"
		return false, nil
	case n.Incarnation <= was.Incarnation || n.Detail.LeaseLeftMS <= 0:
		return false, nil
	}
	if s := o.Cluster; s.MayFail == 0 || len(s.Problems) > r.problems {
		*waits = "the node runs, but the cluster is not healthy: " + strings.Join(s.Problems, "; ")
		return false, nil
	}
	return true, nil
}
