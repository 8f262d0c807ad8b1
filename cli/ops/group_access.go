package ops

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/node/admin"
)

// groupAccessCmds are the commands that say who has access to a group, and who may write there.
func groupAccessCmds(a *kit.App) []*cobra.Command {
	mute, writer := (*admin.Client).SetMuted, (*admin.Client).SetWriter
	return []*cobra.Command{
		newGroupShowCmd(a), newGroupSetCmd(a), newGroupDefaultCmd(a),
		newGroupUserCmd(a, groupUserChange{
			use: "mute", short: "Stop a user from sending to a group", done: "%s is muted in %s\n", key: "muted", set: mute, to: true,
			long: `A muted user still receives the group's messages. The mute covers all devices, and lasts until
"group unmute", also if the user leaves and joins again.`,
		}),
		newGroupUserCmd(a, groupUserChange{
			use: "unmute", short: "Let a muted user send to a group again", done: "%s is not muted in %s\n", key: "muted", set: mute,
		}),
		newGroupUserCmd(a, groupUserChange{
			use: "add-writer", short: "Let a user send to a group that is for announcements", done: "%s is a writer of %s\n", key: "writer", set: writer, to: true,
			long: `A writer also needs access to the group: see "group add". "group remove" also ends
the right to write.`,
		}),
		newGroupUserCmd(a, groupUserChange{
			use: "remove-writer", short: "Stop a user from sending announcements to a group", done: "%s is not a writer of %s\n", key: "writer", set: writer,
		}),
	}
}

func accessText(access string, grants bool) string {
	if grants {
		return access + ", and clients with a grant"
	}
	return access
}

func printGroup(a *kit.App, g admin.GroupSettings) {
	access, senders := accessText(g.Access, g.Grants), "everybody who has access"
	if g.Inherited {
		access += " (the default)"
	}
	if g.Announcements {
		senders = "only writers and back ends"
	}
	a.Printf("group    %s\naccess   %s\nsenders  %s\n", g.Group, access, senders)
	if len(g.Writers) > 0 {
		a.Printf("writers  %s\n", strings.Join(g.Writers, ", "))
	}
	if len(g.Muted) > 0 {
		a.Printf("muted    %s\n", strings.Join(g.Muted, ", "))
	}
	printRoom(a, g)
}

func checkAccess(access string) error {
	if access != admin.AccessMembers && access != admin.AccessOpen && access != admin.AccessDefault {
		return kit.Usage("", "the access is %q: want members, open or default", access)
	}
	return nil
}

func newGroupShowCmd(a *kit.App) *cobra.Command {
	var tenant string
	c := &cobra.Command{
		Use: "show GROUP", Aliases: []string{"get"}, Short: "Show the settings and the data of a group", Args: kit.Args(1, "GROUP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.GroupSettings, error) {
				return c.Group(ctx, tenant, args[0])
			}, func(g admin.GroupSettings) { printGroup(a, g) })
		},
	}
	flagkind.Text(c.Flags(), &tenant, "tenant", "", "tenant of the group")
	return c
}

func newGroupSetCmd(a *kit.App) *cobra.Command {
	var change admin.GroupChange
	var announcements bool
	c := &cobra.Command{
		Use: "set GROUP", SuggestFor: []string{"create", "private"}, Short: "Change the access, history or data of a group", Args: kit.Args(1, "GROUP"),
		Long: `A group without a setting admits its members, servers, and clients with a grant: a token's join
list, the join hook or an ACL file. In development mode it is open.

With --access members, only the members that "group add" has made may join, send, watch and read.
The command returns once all others are out of the group on all nodes.

A setting applies to one exact name: "plant/a" does not cover "plant/a/temp". A name with + or #
as a level is refused.

With --announcements, only back ends and the users of "group add-writer" may send.

With --history all, the present and later members also read messages sent before they joined.`,
		Example: `  imctl group set board --access members
  imctl group set news --announcements
  imctl group set ticket --history all --data '{"title":"Billing"}'
  imctl group set news --announcements=false --access default`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("announcements") {
				change.Announcements = &announcements
			}
			if cmd.Flags().Changed("access") {
				if err := checkAccess(change.Access); err != nil {
					return err
				}
			} else if change == (admin.GroupChange{Tenant: change.Tenant}) {
				return kit.Usage("", "specify what changes: with --access, --announcements, --history or --data")
			}
			if err := checkRoom(cmd, &change); err != nil {
				return err
			}
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.GroupSettings, error) {
				return c.SetGroup(ctx, args[0], change)
			}, func(g admin.GroupSettings) { printGroup(a, g) })
		},
	}
	flagkind.Text(c.Flags(), &change.Tenant, "tenant", "", "tenant of the group")
	flagkind.Text(c.Flags(), &change.Access, "access", "", "who has access: members, open (every client) or default (see \"group default\")")
	flagkind.Text(c.Flags(), &change.History, "history", "", "what members can read: all, or joined (messages sent after they join)")
	flagkind.Text(c.Flags(), (*string)(&change.Data), "data", "", "the application's JSON, such as a title; null removes it")
	c.Flags().BoolVar(&announcements, "announcements", false, "only writers and back ends may send")
	kit.OneOf(c, "access", "members", "open", "default")
	kit.OneOf(c, "history", "all", "joined")
	return c
}

func newGroupDefaultCmd(a *kit.App) *cobra.Command {
	var tenant string
	c := &cobra.Command{
		Use: "default [members|open|default]", Short: "Show or set the access to groups that have no setting of their own", Args: cobra.MaximumNArgs(1),
		ValidArgs: []string{"members", "open", "default"},
		Long: `Without a default, a group admits its members and clients with a grant. With "members" it admits
only members, and with "open" every client. Without --tenant, the default is for the whole cluster.
A tenant's own default overrides the cluster's, and "default" removes one.`,
		Example: `  imctl group default
  imctl group default members
  imctl group default open --tenant demo`,
		RunE: func(cmd *cobra.Command, args []string) error {
			named := cmd.Flags().Changed("tenant")
			if !named {
				tenant = admin.EveryTenant
			}
			if len(args) == 0 && named {
				return kit.Usage("", "specify what the tenant's default is: members, open or default")
			}
			if len(args) > 0 {
				if err := checkAccess(args[0]); err != nil {
					return err
				}
			}
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.GroupDefaults, error) {
				if len(args) > 0 {
					if err := c.SetGroupDefault(ctx, tenant, args[0]); err != nil {
						return admin.GroupDefaults{}, err
					}
				}
				return c.GroupDefaults(ctx)
			}, func(d admin.GroupDefaults) {
				a.Printf("default access: %s\n", accessText(d.Access, d.Grants))
				for _, t := range d.Tenants {
					a.Printf("in tenant %q: %s\n", *t.Tenant, t.Access)
				}
			})
		},
	}
	flagkind.Text(c.Flags(), &tenant, "tenant", "", `the default is for this tenant; "" is the default tenant`)
	return c
}

// groupUserChange describes a command that puts a user on a list of a group, or takes the user off.
type groupUserChange struct {
	use, short, long string
	done             string // a format for the user and the group
	key              string // of to, in the JSON output
	set              func(c *admin.Client, ctx context.Context, tenant, group, user string, to bool) error
	to               bool
}

func newGroupUserCmd(a *kit.App, change groupUserChange) *cobra.Command {
	var tenant string
	c := &cobra.Command{
		Use: change.use + " GROUP USER", Short: change.short, Long: change.long, Args: kit.Args(2, "GROUP", "USER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			group, user := args[0], args[1]
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (map[string]any, error) {
				out := map[string]any{"group": group, "user": user, "tenant": tenant, change.key: change.to}
				return out, change.set(c, ctx, tenant, group, user, change.to)
			}, func(map[string]any) { a.Printf(change.done, user, group) })
		},
	}
	flagkind.Text(c.Flags(), &tenant, "tenant", "", "tenant of the group")
	return c
}
