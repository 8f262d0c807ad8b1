package ops

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

func newNodeCmd(a *kit.App) *cobra.Command {
	return kit.Group("node", "Run a node, and show and change the nodes of the cluster",
		newNodeListCmd(a), newNodeShowCmd(a), newNodeReadyCmd(a), newNodeDrainCmd(a), newNodeLeaveCmd(a), newNodeRemoveCmd(a),
		newRoleCmd(a, "promote NODE", "Give a node a vote, once it has caught up", "", "%s is a voter\n", (*admin.Client).Promote),
		newNodeDemoteCmd(a))
}

func newNodeDemoteCmd(a *kit.App) *cobra.Command {
	var force bool
	demote := func(c *admin.Client, ctx context.Context, ref string) (admin.Node, error) {
		if force {
			return c.ForceDemote(ctx, ref)
		}
		return c.Demote(ctx, ref)
	}
	c := newRoleCmd(a, "demote NODE", "Take away a node's vote", "let %s give up its vote?", "%s is a non-voter\n", demote)
	c.Flags().BoolVar(&force, "force", false, "remove the vote even if the cluster needs the node; if routing needs the vote, it is removed later")
	return c
}

func newNodeListCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, SuggestFor: []string{"nodes", "ps", "members", "servers"}, Short: "List all nodes of the cluster", Args: kit.Args(0),
		RunE: kit.Ask(a, (*admin.Client).Nodes, func(nodes []admin.Node) {
			a.Print(nodeList(nodes).String())
			if len(nodes) > 0 && !hasLeader(nodes) {
				a.Note("no leader is known: an unreachable node is dead, or cut off from the node that answers (see \"%s cluster health\")", a.Program())
			}
		}),
	}
}

// nodeList has a last column for MQTT if any node serves it.
func nodeList(nodes []admin.Node) *kit.Table {
	columns := []string{"NAME", "ROLE", "STATE", "INC", "APPLIED", "CLIENTS", "MESH", "CLIENT", "WEBSOCKET", "ADMIN", "VERSION"}
	mqtt := slices.ContainsFunc(nodes, func(n admin.Node) bool { return n.MQTT != "" })
	zones := slices.ContainsFunc(nodes, func(n admin.Node) bool { return n.Zone != "" })
	if mqtt {
		columns = append(columns, "MQTT")
	}
	if zones {
		columns = append(columns, "ZONE")
	}
	t := kit.NewTable(columns...)
	for _, n := range nodes {
		row := []any{n.Name, n.Role, n.State, n.Incarnation, n.AppliedIndex, n.Clients, n.Mesh, n.ClientTCP, n.ClientWS, n.Admin, n.Version}
		if mqtt {
			row = append(row, n.MQTT)
		}
		if zones {
			row = append(row, n.Zone)
		}
		t.Row(row...)
	}
	return t
}

// hasLeader tells whether a list of nodes is up to date: without a leader no node is declared down.
func hasLeader(nodes []admin.Node) bool {
	return slices.ContainsFunc(nodes, func(n admin.Node) bool { return n.Leader })
}

func newNodeShowCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "show NODE", Short: "Show the details of a node", Args: kit.Args(1, "NODE"), ValidArgsFunction: a.CompleteNodes(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.NodeDetail, error) {
				return c.Node(ctx, args[0])
			}, func(n admin.NodeDetail) { a.Print(nodeTable(n).String()) })
		},
	}
}

func newNodeReadyCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "ready", Short: "Report whether the node at --addr is ready for clients", Args: kit.Args(0),
		Long: `Ready asks one node about itself. The exit code is 0 if clients should be sent to that node, and 2
if not. A container uses this as its health check.`,
		RunE: kit.Ask(a, func(c *admin.Client, ctx context.Context) (admin.Readiness, error) {
			r, err := c.Ready(ctx)
			if err == nil && !r.Ready {
				err = kit.Degraded("", "not ready: %s", strings.Join(r.Reasons, ", "))
			}
			return r, err
		}, func(admin.Readiness) { a.Printf("ready\n") }),
	}
}

func nodeTable(n admin.NodeDetail) *kit.Table {
	t := new(kit.Table)
	t.Field("name", n.Name)
	t.Field("id", n.ID)
	t.Field("role", n.Role)
	t.Field("state", n.State)
	t.Field("incarnation", n.Incarnation)
	t.Field("version", n.Version)
	t.Field("mesh", n.Mesh)
	t.Field("client", n.ClientTCP)
	t.Field("websocket", n.ClientWS)
	if n.MQTT != "" {
		t.Field("mqtt", n.MQTT)
	}
	t.Field("admin", n.Admin)
	if n.Zone != "" {
		t.Field("zone", n.Zone)
	}
	t.Field("clients", n.Clients)
	t.Field("applied index", n.AppliedIndex)
	d := n.Detail
	if !n.Reachable || d == nil {
		t.Field("reachable", "no: the node did not answer, so this is what the other nodes know")
		return t
	}
	lease := time.Duration(d.LeaseLeftMS) * time.Millisecond
	leaseText := kit.Short(lease) + " left"
	if lease < 0 {
		leaseText = "lost " + kit.Short(-lease) + " ago: the node delivers nothing"
	}
	t.Field("raft", fmt.Sprintf("%s, term %d, commit %d, last log %d, snapshot %d", d.RaftState, d.Term, d.CommitIndex, d.LastLogIndex, d.SnapshotIndex))
	t.Field("lease", leaseText)
	t.Field("boot", d.Boot)
	t.Field("uptime", time.Duration(d.UptimeSeconds)*time.Second)
	t.Field("peers up", strings.Join(d.PeersUp, ", "))
	t.Field("peers down", strings.Join(d.PeersDown, ", "))
	t.Field("routes", d.Routes)
	t.Field("logins", d.Logins)
	t.Field("sends", d.Sends)
	t.Field("store", bytesText(d.StoreBytes))
	t.Field("fsync p99", kit.Short(time.Duration(d.FsyncP99US)*time.Microsecond))
	t.Field("free disk", bytesText(d.FreeDiskBytes))
	t.Field("heap", fmt.Sprintf("%s, %d goroutines", bytesText(d.HeapBytes), d.Goroutines))
	return t
}

// bytesText formats a size with a binary unit.
func bytesText(n uint64) string {
	if n < 1024 {
		return fmt.Sprintf("%d B", n)
	}
	units, v := "KMGTPE", float64(n)/1024
	for len(units) > 1 && v >= 1024 {
		units, v = units[1:], v/1024
	}
	return fmt.Sprintf("%.1f %ciB", v, units[0])
}

// newRoleCmd returns a command that changes whether a node votes. An empty question asks nothing.
func newRoleCmd(a *kit.App, use, short, question, done string, change func(*admin.Client, context.Context, string) (admin.Node, error)) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: kit.Args(1, "NODE"), ValidArgsFunction: a.CompleteNodes(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if question != "" {
				if err := a.Confirm(cmd.Context(), fmt.Sprintf(question, args[0])); err != nil {
					return err
				}
			}
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.Node, error) {
				return change(c, ctx, args[0])
			}, func(n admin.Node) { a.Printf(done, n.Name) })
		},
	}
}

func newNodeRemoveCmd(a *kit.App) *cobra.Command {
	var force bool
	c := &cobra.Command{
		Use: "remove NODE", Aliases: []string{"rm"}, Short: "Permanently remove a dead node from the cluster",
		Long: `Remove takes a dead node out of the cluster. Its identity never comes back, but the machine can
join again with an empty data folder. A node that is alive should leave instead. --force removes
it anyway: the cluster first waits until the node may not deliver any more, for up to one lease.

While no other node writes the stored conversations, only --force removes a node. Its replica may be
the only complete one.

The login tokens that the node signed become invalid. To revoke those of a node that has left or
was removed automatically, give its former name or id.`,
		Args: kit.Args(1, "NODE"), ValidArgsFunction: a.CompleteNodes(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.WithAdmin(cmd.Context(), func(ctx context.Context, c *admin.Client) error { return remove(ctx, a, c, args[0], force) })
		},
	}
	c.Flags().BoolVar(&force, "force", false, "remove the node even if it is alive, or if stored conversations need it")
	return c
}

func remove(ctx context.Context, a *kit.App, c *admin.Client, ref string, force bool) error {
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(nodes, func(n admin.Node) bool { return n.Name == ref })
	if i < 0 {
		i = slices.IndexFunc(nodes, func(n admin.Node) bool { return n.ID.String() == ref })
	}
	if i < 0 {
		return removeFormer(ctx, a, c, ref)
	}
	n := nodes[i]
	question := "remove " + n.Name + " (" + n.ID.String() + ") permanently?"
	if n.State != admin.StateDown {
		switch {
		case force:
			question = n.Name + " is alive (" + n.State + ") and will lose its clients: " + question
		case !hasLeader(nodes): // the node may be dead
			return kit.CodeError(wire.Unavailable, "no leader is known, so no node can be removed", "\""+a.Program()+" cluster health\" shows what is missing")
		default:
			return kit.Fail("conflict", "let the node leave with \""+a.Program()+" node leave "+n.Name+"\", or add --force", "%s is alive (%s)", n.Name, n.State)
		}
	}
	if err := a.Confirm(ctx, question); err != nil {
		return err
	}
	if err := c.Remove(ctx, n.ID.String(), force); err != nil {
		return err
	}
	return a.Answer(map[string]any{"name": n.Name, "id": n.ID, "removed": true}, func() { a.Printf("%s was removed\n", n.Name) })
}

// removeFormer revokes the login tokens of a node that is no member.
func removeFormer(ctx context.Context, a *kit.App, c *admin.Client, ref string) error {
	hint := "\"" + a.Program() + " node list\" shows the nodes"
	if a.Confirm(ctx, ref+" is no member. If it was one, revoke the login tokens that it signed?") != nil {
		return kit.NotFound(hint+". To revoke the login tokens of a former node, add --yes", "there is no node %s", ref)
	}
	if err := c.Remove(ctx, ref, false); admin.IsNotFound(err) {
		return kit.NotFound(hint, "there is no node %s", ref)
	} else if err != nil {
		return err
	}
	return a.Answer(map[string]any{"name": ref, "removed": true}, func() { a.Printf("%s had already gone, and its login tokens are now revoked\n", ref) })
}
