package ops

import (
	"context"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
	"imroute/node/admin"
)

func newStoreAcknowledgeLossCmd(a *kit.App) *cobra.Command {
	acknowledge := func(c *admin.Client, ctx context.Context) (map[string]bool, error) {
		return map[string]bool{"acknowledged": true}, c.AcknowledgeStoreLoss(ctx)
	}
	return &cobra.Command{
		Use: "acknowledge-loss", Short: "Clear the report that PostgreSQL has lost messages", Args: kit.Args(0),
		Long: `A database loses messages if a standby that lags behind is promoted, or if a backup is restored.
The cluster keeps storing, but its health stays degraded until you run this command. It does not
bring the messages back.`,
		RunE: kit.Ask(a, acknowledge, func(map[string]bool) { a.Printf("the health reports no loss of messages now\n") }),
	}
}
