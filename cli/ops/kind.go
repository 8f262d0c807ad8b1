package ops

import (
	"context"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
	"imroute/node/admin"
)

func newKindCmd(a *kit.App) *cobra.Command {
	return kit.Group("kind", "List, add or remove the kinds of ids that belong to programs",
		newKindListCmd(a), newKindAddCmd(a), newKindRemoveCmd(a))
}

func newKindListCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the kinds that the cluster has recorded, with their states and jobs", Args: cobra.NoArgs,
		Long: `The cluster records each pattern of ids that a program declares, and keeps it while the program is
down. No person can log in under such a name. A private kind accepts messages only from servers,
back ends, and clients whose token or ACL names its ids.

The figures of a kind leave out the ids of longer kinds. WAITING includes FAILING. In a long backlog,
OLDEST may be higher than the age of the oldest job.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return kit.Show(cmd.Context(), a, (*admin.Client).Kinds, func(list admin.Kinds) { printKinds(a, list) })
		},
	}
}

func printKinds(a *kit.App, list admin.Kinds) {
	if len(list.Kinds) == 0 {
		a.Printf("no kinds are recorded\n")
		return
	}
	t := kit.NewTable("PATTERN", "ACCESS", "IDS", "INSTANCES", "OPEN", "STATES", "BYTES", "WAITING", "OLDEST", "FAILING", "SET ASIDE", "SCHEDULES")
	for _, k := range list.Kinds {
		access, ids := "private", "on demand"
		if k.Public {
			access = "public"
		}
		if k.SelfHeld {
			ids = "self-held"
		}
		row := []any{k.Pattern, access, ids, k.Instances, k.OpenIDs}
		if n := k.Totals; n != nil {
			row = append(row, n.States, n.StateBytes, n.Waiting, sinceText(n.OldestJob), n.Failing, n.SetAside, n.Schedules)
		}
		t.Row(row...)
	}
	a.Print(t.String())
	for _, k := range list.Kinds {
		if k.Totals != nil && k.Totals.Counting {
			a.Printf("the store is still counting %s, so its figures are too low\n", k.Pattern)
		}
	}
	if list.TotalsError != "" {
		a.Printf("the states and jobs are not known: %s\n", list.TotalsError)
	}
	for _, node := range list.Missing {
		a.Printf("the open ids of node %s are not counted: %s\n", node.Node, node.Error)
	}
}

func newKindAddCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "add PATTERN", Short: "Record a kind although some of its names are in use", Args: kit.Args(1, "PATTERN"),
		Long: `A program cannot declare a new kind if one of its names is online as a person, or has conversations
with people. If those names are the program's own, add the kind first. From then on no person can
log in under such a name, and the program gets the messages that are stored for it.`,
		Example: "  imctl kind add 'device-*'",
		RunE: func(cmd *cobra.Command, args []string) error {
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.Kind, error) {
				return c.AddKind(ctx, args[0])
			}, func(k admin.Kind) { a.Printf("%s is recorded\n", k.Pattern) })
		},
	}
}

func newKindRemoveCmd(a *kit.App) *cobra.Command {
	var force bool
	c := &cobra.Command{
		Use: "remove PATTERN", Short: "Free the names of a kind that no program declares any more", Args: kit.Args(1, "PATTERN"),
		Long: `Afterwards the ids belong to a kind with a shorter pattern, or to whoever logs in under their names.
So remove refuses while one of them has a state, or a message that waits. It deletes no data.`,
		Example: "  imctl kind remove 'game-*'",
		RunE: func(cmd *cobra.Command, args []string) error {
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (map[string]any, error) {
				return map[string]any{"removed": args[0]}, c.RemoveKind(ctx, args[0], force)
			}, func(map[string]any) { a.Printf("%s is no longer recorded\n", args[0]) })
		},
	}
	c.Flags().BoolVar(&force, "force", false, "remove the kind although its ids have states or messages")
	return c
}
