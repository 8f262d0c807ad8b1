package ops

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
	"imroute/node/admin"
)

func newGroupFiltersCmd(a *kit.App) *cobra.Command {
	all := &admin.FilterPage{Filters: []admin.FilterRow{}, Errors: []admin.NodeError{}}
	return byPage(a, &cobra.Command{
		Use: "filters", SuggestFor: []string{"subscriptions", "topics"}, Args: kit.Args(0),
		Short: "List the filters and shared subscriptions of connected MQTT clients",
		Long: `Filters lists the subscriptions that have wildcards, are shared, or name a topic that is no group.
All others are groups: see "imctl group list". The part of a filter that is too long for the routing
table appears as # and its hash.`,
	}, func(c *admin.Client, ctx context.Context, q admin.GroupQuery, _ []string) (int, string, error) {
		page, err := c.Filters(ctx, q)
		all.Filters, all.Next, all.Errors = append(all.Filters, page.Filters...), page.Next, page.Errors
		return len(page.Filters), page.Next, err
	}, all, func() {
		t := kit.NewTable("FILTER", "SUBSCRIBERS", "NODES")
		for _, f := range all.Filters {
			if f.Persistent {
				f.Filter += " (persistent)"
			}
			t.Row(f.Filter, f.Subscribers, strings.Join(f.Nodes, ","))
		}
		a.Print(t.String())
		printMissing(a, all.Errors)
	})
}
