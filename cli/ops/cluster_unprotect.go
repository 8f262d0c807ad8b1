package ops

import (
	"context"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
	"imroute/node/admin"
)

func newClusterUnprotectCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "unprotect NAME", Short: "Remove a protection that the cluster has recorded", Args: kit.Args(1, "NAME"),
		Long: `The cluster records a protective flag, such as login-webhook, once all nodes have it. A node that
lacks a recorded flag admits no client. To run without the flag, unprotect it first, and then
restart the nodes one by one. The flag is recorded again if a node starts while all nodes still have it.

The cluster also records the name of each holder, such as holder:shop, which only servers may have.
Unprotect one that you no longer use, so that people can have the name. For the ids of a kind, see
"imctl kind remove".

"imctl cluster status" lists the recorded names.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (map[string]any, error) {
				return map[string]any{"removed": args[0]}, c.Unprotect(ctx, args[0])
			}, func(map[string]any) { a.Printf("%s is no longer recorded\n", args[0]) })
		},
	}
}
