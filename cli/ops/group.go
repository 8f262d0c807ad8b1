package ops

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

func newGroupCmd(a *kit.App) *cobra.Command {
	c := kit.Group("group", "Show groups, change their members, send to groups, close and delete them",
		newGroupListCmd(a), newGroupFiltersCmd(a), newGroupMembersCmd(a),
		newGroupMemberCmd(a, true), newGroupMemberCmd(a, false), newGroupSendCmd(a), newGroupCloseCmd(a), newGroupDeleteCmd(a))
	c.AddCommand(groupAccessCmds(a)...)
	return c
}

func newServiceCmd(a *kit.App) *cobra.Command {
	return kit.Group("service", "Show services and their instances (\"client serve\" runs an instance, \"client request\" asks one)",
		newServiceListCmd(a))
}

// printMissing names the nodes that did not answer.
func printMissing(a *kit.App, errs []admin.NodeError) {
	for _, e := range errs {
		a.Printf("not counted: %s (%s)\n", e.Node, e.Error)
	}
}

// eachPage asks for page after page, until there are limit rows (0: all). ask adds a page of at
// most the given number of rows to a list. It returns the number of its rows and the next cursor.
func eachPage(limit int, ask func(cursor string, most int) (rows int, next string, err error)) error {
	cursor := ""
	for have := 0; ; {
		most := admin.MaxPage
		if limit > 0 {
			most = min(limit-have, most)
		}
		rows, next, err := ask(cursor, most)
		have += rows
		switch {
		case err != nil || next == "" || limit > 0 && have >= limit:
			return err
		case next == cursor:
			return kit.Fail("error", "", "the list does not advance beyond cursor %q", cursor)
		}
		cursor = next
	}
}

// pageFunc gets one page for eachPage.
type pageFunc func(c *admin.Client, ctx context.Context, q admin.GroupQuery, args []string) (rows int, next string, err error)

// byPage completes a command that asks for page after page, and then shows the list: as JSON, or
// for people with text.
func byPage(a *kit.App, c *cobra.Command, ask pageFunc, list any, text func()) *cobra.Command {
	var q admin.GroupQuery
	var limit int
	flagkind.Text(c.Flags(), &q.Tenant, "tenant", "", "tenant to list")
	c.Flags().IntVar(&limit, "limit", 0, "most rows to list (0: all)")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if limit < 0 {
			return kit.Usage("", "--limit must not be negative")
		}
		return whileAdvancing(cmd, a, func(ctx context.Context, c *admin.Client) error {
			if err := eachPage(limit, func(cursor string, most int) (int, string, error) {
				q.Cursor, q.Limit = cursor, most
				return ask(c, ctx, q, args)
			}); err != nil {
				return err
			}
			return a.Answer(list, text)
		})
	}
	return c
}

func newGroupListCmd(a *kit.App) *cobra.Command {
	all := &admin.GroupPage{Groups: []admin.GroupRow{}, Errors: []admin.NodeError{}}
	stored := false
	c := byPage(a, &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, SuggestFor: []string{"groups"}, Short: "List groups with their members and nodes", Args: kit.Args(0),
	}, func(c *admin.Client, ctx context.Context, q admin.GroupQuery, _ []string) (int, string, error) {
		q.All = stored
		page, err := c.Groups(ctx, q)
		all.Groups, all.Next, all.Errors = append(all.Groups, page.Groups...), page.Next, page.Errors
		return len(page.Groups), page.Next, err
	}, all, func() {
		t := kit.NewTable("GROUP", "MEMBERS", "NODES")
		if stored {
			t = kit.NewTable("GROUP", "LASTING", "ONLINE", "NODES")
		}
		for _, g := range all.Groups {
			if nodes := strings.Join(g.Nodes, ","); stored {
				t.Row(g.Group, g.Lasting, g.Members, nodes)
			} else {
				t.Row(g.Group, g.Members, nodes)
			}
		}
		a.Print(t.String())
		printMissing(a, all.Errors)
	})
	c.Flags().BoolVar(&stored, "all", false, "also list the groups in the store that have nobody online")
	return c
}

func newServiceListCmd(a *kit.App) *cobra.Command {
	all := &admin.ServicePage{Services: []admin.ServiceRow{}, Errors: []admin.NodeError{}}
	return byPage(a, &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, SuggestFor: []string{"services"}, Short: "List services with their instances and open requests", Args: kit.Args(0),
	}, func(c *admin.Client, ctx context.Context, q admin.GroupQuery, _ []string) (int, string, error) {
		page, err := c.Services(ctx, q)
		all.Services, all.Next, all.Errors = append(all.Services, page.Services...), page.Next, page.Errors
		return len(page.Services), page.Next, err
	}, all, func() {
		t := kit.NewTable("SERVICE", "INSTANCES", "OPEN", "NODES")
		for _, s := range all.Services {
			t.Row(s.Service, s.Instances, s.Open, strings.Join(s.Nodes, ","))
		}
		a.Print(t.String())
		printMissing(a, all.Errors)
	})
}

func newGroupMembersCmd(a *kit.App) *cobra.Command {
	all := &admin.GroupMembers{Members: []admin.GroupMember{}}
	lasting := false
	c := byPage(a, &cobra.Command{
		Use: "members GROUP", Short: "List the members of a group", Args: kit.Args(1, "GROUP"),
	}, func(c *admin.Client, ctx context.Context, q admin.GroupQuery, args []string) (int, string, error) {
		q.Lasting = lasting
		page, err := c.GroupMembers(ctx, args[0], q)
		rows := len(page.Members)
		page.Members = append(all.Members, page.Members...)
		*all = page
		return rows, page.Next, err
	}, all, func() {
		t, selfMade := kit.NewTable("CLIENT", "NODE"), []string{}
		for _, m := range all.Members {
			t.Row(m.Client, m.Node)
			if m.SelfMade {
				selfMade = append(selfMade, m.Client)
			}
		}
		a.Print(t.String())
		if len(selfMade) > 0 {
			a.Printf("joined by themselves, and are members only while they have a grant: %s\n", strings.Join(selfMade, ", "))
		}
		printMissing(a, all.Errors)
		a.Printf("%d members\n", all.Count)
		if all.Count == 0 && !lasting {
			a.Printf("only connected clients count here; --lasting lists the persistent members\n")
		}
	})
	c.Flags().BoolVar(&lasting, "lasting", false, "list the users who are members until they leave, online or not")
	return c
}

func newGroupSendCmd(a *kit.App) *cobra.Command {
	q := admin.SendRequest{Kind: wire.ToGroup.String()}
	c := &cobra.Command{
		Use: "send GROUP TEXT", Short: "Send to all members of a group and print how many were reached", Args: kit.Args(2, "GROUP", "TEXT"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := wire.ParseAckMode(q.Ack); err != nil {
				return kit.Usage("", "--%w", err)
			}
			if q.Key == "" && cmd.Flags().Changed("key") {
				return kit.Usage("name the message, or use --keep to store it without a key", "--key is empty")
			}
			q.To, q.Payload, q.TimeoutMS = args[0], &args[1], uint32(a.Timeout.Milliseconds())
			r, err := kit.Shown(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.SendResult, error) {
				return c.Send(ctx, q)
			}, func(r admin.SendResult) {
				if r.Code == wire.Stored {
					a.Printf("%s  number %d  id %s\n", r.Result, r.Seq, r.ID)
					return
				}
				a.Printf("%s  %d reached%s  id %s\n", r.Result, r.Count, kit.MissedText(int(r.Missed), r.MissedIDs), r.ID)
			})
			switch {
			case err != nil || r.Code == wire.Delivered || r.Code == wire.Accepted || r.Code == wire.Stored:
				return err
			case r.Code == wire.Offline:
				return kit.CodeError(r.Code, "", "nobody is in "+q.To)
			}
			return kit.CodeError(r.Code, r.Text, "")
		},
	}
	flagkind.Text(c.Flags(), &q.Tenant, "tenant", "", "tenant of the group")
	flagkind.Text(c.Flags(), &q.From, "from", "", "sender of the message (default \"api\")")
	flagkind.Text(c.Flags(), &q.Ack, "ack", "owner",
		"when a member counts as reached: owner (written to the connection), client (acknowledged by the client) or none (not counted)")
	c.Flags().BoolVar(&q.Keep, "keep", false, "store the message, so that persistent members who are away get it later")
	flagkind.Text(c.Flags(), &q.Key, "key", "", "a name for this message, such as order-17, so that it is stored only once; implies --keep")
	c.MarkFlagsMutuallyExclusive("keep", "ack")
	c.MarkFlagsMutuallyExclusive("key", "ack")
	kit.OneOf(c, "ack", "none", "owner", "client")
	return c
}

func newGroupCloseCmd(a *kit.App) *cobra.Command {
	var tenant, reason string
	c := &cobra.Command{
		Use: "close GROUP", Short: "Remove all but the persistent members from a group, and notify them", Args: kit.Args(1, "GROUP"),
		Long: `Persistent members stay in the group. Their devices that read stored messages stay, too.
"group members --lasting" lists these users, and "group remove" removes one.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.GroupClosed, error) {
				return c.CloseGroup(ctx, tenant, args[0], reason)
			}, func(r admin.GroupClosed) {
				printMissing(a, r.Errors)
				a.Printf("%s is closed: %d members were removed; persistent members stay\n", args[0], r.Count)
			})
		},
	}
	flagkind.Text(c.Flags(), &tenant, "tenant", "", "tenant of the group")
	flagkind.Text(c.Flags(), &reason, "reason", "", "reason that the members receive")
	return c
}
