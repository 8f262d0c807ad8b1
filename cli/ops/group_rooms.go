package ops

import (
	"context"
	"encoding/json/jsontext"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/node/admin"
	"imroute/node/textfile"
)

// checkRoom checks the flags of "group set" that the store keeps.
func checkRoom(cmd *cobra.Command, change *admin.GroupChange) error {
	if cmd.Flags().Changed("history") && change.History != admin.HistoryAll && change.History != admin.HistoryJoined {
		return kit.Usage("", "--history is %q: want all or joined", change.History)
	}
	if !cmd.Flags().Changed("data") {
		return nil
	}
	if err := textfile.UnmarshalJSON([]byte(change.Data), new(jsontext.Value)); err != nil {
		return kit.Usage(`write it as in --data '{"title":"Billing"}'; --data null removes it`, "--data is not JSON: %w", err)
	}
	return nil
}

func printRoom(a *kit.App, g admin.GroupSettings) {
	switch g.History {
	case admin.HistoryAll:
		a.Printf("history  all, also from before a member joined\n")
	case admin.HistoryJoined:
		a.Printf("history  from a member's join on\n")
	}
	if g.Data != "" {
		a.Printf("data     %s\n", kit.PayloadText([]byte(g.Data)))
	}
}

func newGroupDeleteCmd(a *kit.App) *cobra.Command {
	var tenant string
	c := &cobra.Command{
		Use: "delete GROUP", Short: "Delete a group with its members, messages and data", Args: kit.Args(1, "GROUP"),
		Long: `Delete ends all memberships, takes all clients out of the group on all nodes, and deletes its stored
messages, its data, its mutes and its writers. This cannot be undone. The name of a private group
stays private: "group set --access default" ends that.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (map[string]any, error) {
				return map[string]any{"group": args[0], "tenant": tenant, "deleted": true}, c.DeleteGroup(ctx, tenant, args[0])
			}, func(map[string]any) { a.Printf("%s is deleted\n", args[0]) })
		},
	}
	flagkind.Text(c.Flags(), &tenant, "tenant", "", "tenant of the group")
	return c
}
