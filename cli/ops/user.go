package ops

import (
	"context"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

func newUserCmd(a *kit.App) *cobra.Command {
	var tenant string
	block := newUserBlockCmd(a, &tenant, true, &cobra.Command{
		Use: "block USER OTHER", Short: "Make a user block another one",
		Long: `Block stops direct messages from OTHER to USER, on all devices. OTHER sees USER as away, and
causes no push to USER. Messages to groups still arrive. The command returns once the block holds
on every node.`,
	})
	unblock := newUserBlockCmd(a, &tenant, false, &cobra.Command{
		Use: "unblock USER OTHER", Short: "End a block",
		Long: `Unblock lets the messages of OTHER reach USER again. Those sent during the block never arrive.`,
	})
	c := kit.Group("user", "Show and change whom a user blocks; export a user's data",
		block, unblock, newUserBlockedCmd(a, &tenant), newUserExportCmd(a, &tenant))
	c.SuggestFor = []string{"block", "unblock", "blocked", "export"}
	flagkind.Text(c.PersistentFlags(), &tenant, "tenant", "", "tenant of the users")
	return c
}

// newUserBlockCmd completes c as the command that begins a block, or ends one.
func newUserBlockCmd(a *kit.App, tenant *string, blocked bool, c *cobra.Command) *cobra.Command {
	change, done := (*admin.Client).Unblock, "%s does not block %s\n"
	if blocked {
		change, done = (*admin.Client).Block, "%s blocks %s\n"
	}
	c.Args = kit.Args(2, "USER", "OTHER")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		var ids [2]wire.ClientID
		for i := range ids {
			var err error
			if ids[i], err = kit.ClientID(*tenant, args[i]); err != nil {
				return err
			}
		}
		return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (map[string]any, error) {
			return map[string]any{"user": args[0], "other": args[1], "tenant": *tenant, "blocked": blocked}, change(c, ctx, ids[0], args[1])
		}, func(map[string]any) { a.Printf(done, args[0], args[1]) })
	}
	return c
}

func newUserBlockedCmd(a *kit.App, tenant *string) *cobra.Command {
	return &cobra.Command{
		Use: "blocked USER", Short: "List the users whom a user blocks", Args: kit.Args(1, "USER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			user, err := kit.ClientID(*tenant, args[0])
			if err != nil {
				return err
			}
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.BlockList, error) {
				return c.Blocked(ctx, user)
			}, func(l admin.BlockList) {
				t := kit.NewTable("BLOCKED")
				for _, name := range l.Blocked {
					t.Row(name)
				}
				a.Print(t.String())
			})
		},
	}
}
