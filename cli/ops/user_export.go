package ops

import (
	"context"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

func newUserExportCmd(a *kit.App, tenant *string) *cobra.Command {
	return &cobra.Command{
		Use: "export USER", Short: "Print all that is stored of a user, as JSON lines",
		Long: `Export prints one JSON object per line: the user's conversations with their messages, also of groups
that the user has left, and the user's memberships, preferences, blocks, bans and stored MQTT data.
The last line of a complete export has the type "end". Otherwise the command fails.`,
		Example: `  imctl user export eve > eve.jsonl`,
		Args:    kit.Args(1, "USER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.FollowAdmin(cmd.Context(), func(ctx context.Context, c *admin.Client) error {
				return c.ExportUser(ctx, wire.ClientID{Tenant: *tenant, ID: args[0]}, a.IO.Out)
			})
		},
	}
}
