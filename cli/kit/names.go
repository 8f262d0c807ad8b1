package kit

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

// Anonymous returns a client id that no other client has.
func Anonymous() string { return fmt.Sprintf("imctl-%08x", uint32(wire.NewID())) }

// CheckTo checks the name of a group, a service or another recipient.
func CheckTo(kind wire.Kind, name string) error {
	if err := kind.ValidateTo(name); err != nil {
		return Usage("", "%w", err)
	}
	return nil
}

// ClientID checks a client id.
func ClientID(tenant, id string) (wire.ClientID, error) {
	c := wire.ClientID{Tenant: tenant, ID: id}
	if err := c.Validate(); err != nil {
		return c, Usage("", "%w", err)
	}
	return c, nil
}

// AboutClient completes a command about one client: it takes CLIENT and --tenant.
func AboutClient(c *cobra.Command, run func(context.Context, wire.ClientID) error) *cobra.Command {
	var tenant string
	flagkind.Text(c.Flags(), &tenant, "tenant", "", "tenant of the client")
	c.Args = Args(1, "CLIENT")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		id, err := ClientID(tenant, args[0])
		if err != nil {
			return err
		}
		return run(cmd.Context(), id)
	}
	return c
}

// Completion asks the live cluster, but only briefly: a slow tab key is worse than no suggestion.
const (
	completeTimeout = 500 * time.Millisecond
	completeMost    = 50
)

// completeWith completes the first most arguments with what the live cluster lists. Without an
// answer it suggests nothing.
func (a *App) completeWith(most int, list func(ctx context.Context, c *admin.Client, prefix string) ([]string, error)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) (names []string, _ cobra.ShellCompDirective) {
		if len(args) < most {
			ctx, cancel := context.WithTimeout(cmd.Context(), completeTimeout)
			defer cancel()
			_ = a.FollowAdmin(ctx, func(ctx context.Context, c *admin.Client) (err error) {
				names, err = list(ctx, c, prefix)
				return err
			})
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

func (a *App) CompleteNodes(most int) cobra.CompletionFunc {
	return a.completeWith(most, func(ctx context.Context, c *admin.Client, _ string) (names []string, err error) {
		nodes, err := c.Nodes(ctx)
		for _, n := range nodes {
			names = append(names, n.Name+"\t"+n.Role+", "+n.State)
		}
		return names, err
	})
}

func (a *App) CompleteClients(most int) cobra.CompletionFunc {
	return a.completeWith(most, func(ctx context.Context, c *admin.Client, prefix string) (names []string, err error) {
		page, err := c.Routes(ctx, admin.RouteListQuery{Prefix: prefix, Limit: completeMost})
		for _, r := range page.Routes {
			names = append(names, r.Client+"\ton "+r.Node)
		}
		return names, err
	})
}

// Given returns the value of a flag if the command line has it, else nil.
func Given[T any](c *cobra.Command, flag string, value *T) *T {
	if c.Flags().Changed(flag) {
		return value
	}
	return nil
}

// OneOf completes a flag with fixed values. In a list of keywords, it completes the last item.
func OneOf(c *cobra.Command, flag string, values ...string) {
	complete := func(_ *cobra.Command, _ []string, typed string) (offers []string, _ cobra.ShellCompDirective) {
		earlier := ""
		if flagkind.Of(c.Flag(flag)) == flagkind.IsKeywords {
			earlier = typed[:strings.LastIndexByte(typed, ',')+1]
		}
		for _, value := range values {
			offers = append(offers, earlier+value)
		}
		return offers, cobra.ShellCompDirectiveNoFileComp
	}
	_ = c.RegisterFlagCompletionFunc(flag, complete) // the flag exists
}
