package ops

import (
	"context"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

type historyOptions struct {
	*kit.App
	of    admin.ConversationRef
	group string
	q     admin.MessageQuery
	more  []string // the arguments after USER and SEQ
}

func newHistoryCmd(a *kit.App) *cobra.Command {
	o := &historyOptions{App: a}
	c := &cobra.Command{
		Use: "history USER [--with OTHER | --group GROUP]", SuggestFor: []string{"conversations", "inbox"}, Short: "Show a user's stored conversations",
		Long: `History lists the stored conversations of a user, with the number of unread messages. With --with
or --group it prints the messages of one conversation, the latest last. --before prints older
ones.

A message is stored if its sender asks for that: "client send --keep".`,
		Example: `  imctl history bob
  imctl history bob --with alice
  imctl history bob --group lobby --before 412 --limit 20`,
		Args: kit.Args(1, "USER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.of.User, o.q.Forward = args[0], cmd.Flags().Changed("after")
			return o.run(cmd.Context())
		},
	}
	o.conversationFlags(c)
	c.Flags().Uint64Var(&o.q.Before, "before", 0, "only messages with lower numbers")
	c.Flags().Uint64Var(&o.q.After, "after", 0, "the first messages with higher numbers; 0 is the beginning")
	c.Flags().Uint64Var(&o.q.RefsOf, "passed-on", 0, "the messages that the message with this number forwards")
	c.MarkFlagsMutuallyExclusive("before", "after", "passed-on")
	c.Flags().IntVar(&o.q.Limit, "limit", admin.DefaultPage, "most messages to show")
	flagkind.Text(c.PersistentFlags(), &o.of.Tenant, "tenant", "", "tenant of the user")
	c.AddCommand(newHistoryForgetCmd(a, &o.of.Tenant),
		o.newMessageCmd("recall", "Delete the text of a message that the user sent", "%s has recalled message %d\n", (*admin.Client).Recall),
		o.newMessageCmd("read", "Mark a message and all earlier ones as read", "%s has read everything up to message %d\n", (*admin.Client).MarkRead))
	return c
}

// newConversationCmd has the commands that "history" cannot take: each would hide a user of its name.
func newConversationCmd(a *kit.App) *cobra.Command {
	o := &historyOptions{App: a}
	c := kit.Group("conversation", "Edit, react to and import stored messages, mute conversations, count what is unread",
		append(o.revisionCmds(), o.newPreferCmd(), o.newUnreadCmd(), o.newImportCmd())...)
	flagkind.Text(c.PersistentFlags(), &o.of.Tenant, "tenant", "", "tenant of the user")
	return c
}

func (o *historyOptions) conversationFlags(c *cobra.Command) {
	flagkind.Text(c.Flags(), &o.of.With, "with", "", "the conversation with this other user")
	flagkind.Text(c.Flags(), &o.group, "group", "", "the messages of this group since the user became a persistent member")
}

// conversation completes o.of from the flags.
func (o *historyOptions) conversation() error {
	if (o.of.With == "") == (o.group == "") {
		return kit.Usage("", "name the conversation with one of --with and --group")
	}
	if o.of.Kind = wire.ToUser; o.group != "" {
		o.of.Kind, o.of.With = wire.ToGroup, o.group
	}
	return kit.CheckTo(o.of.Kind, o.of.With)
}

// message reads the arguments USER, SEQ and any others, and returns SEQ.
func (o *historyOptions) message(args []string) (uint64, error) {
	seq, err := strconv.ParseUint(args[1], 10, 64)
	if err != nil || seq == 0 {
		return 0, kit.Usage("", "SEQ %q: want the number of a message, such as 412", args[1])
	}
	o.of.User, o.more = args[0], args[2:]
	return seq, o.conversation()
}

// newMessageCmd returns a command that changes one message. done is what it prints, and more names
// further arguments.
func (o *historyOptions) newMessageCmd(
	name, short, done string, change func(*admin.Client, context.Context, admin.ConversationRef, uint64) error, more ...string,
) *cobra.Command {
	names := append([]string{"USER", "SEQ"}, more...)
	use := name + " " + strings.Join(names, " ") + " {--with OTHER | --group GROUP}"
	c := &cobra.Command{Use: use, Short: short, Args: kit.Args(len(names), names...)}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		seq, err := o.message(args)
		if err != nil {
			return err
		}
		return kit.Show(cmd.Context(), o.App, func(c *admin.Client, ctx context.Context) (admin.MessageRef, error) {
			return admin.MessageRef{Kind: o.of.Kind, With: o.of.With, Seq: seq}, change(c, ctx, o.of, seq)
		}, func(admin.MessageRef) { o.Printf(done, args[0], seq) })
	}
	o.conversationFlags(c)
	return c
}

func (o *historyOptions) run(ctx context.Context) error {
	all := o.of.With == "" && o.group == ""
	switch {
	case o.q.Limit < 1 || o.q.Limit > admin.MaxPage:
		return kit.Usage("", "--limit must be between 1 and %d", admin.MaxPage)
	case all && o.q == admin.MessageQuery{Limit: o.q.Limit}:
		return o.list(ctx)
	}
	if err := o.conversation(); err != nil {
		return err
	}
	return kit.Show(ctx, o.App, func(c *admin.Client, ctx context.Context) (admin.MessagePage, error) {
		return c.Messages(ctx, o.of, o.q)
	}, func(p admin.MessagePage) {
		if len(p.Messages) == 0 {
			o.Note("there are no messages")
		}
		for _, m := range p.Messages {
			o.Printf("%d  %s  %s: %s\n", m.Seq, m.Time.UTC().Format(time.RFC3339), m.From, messageText(&m)+stateText(&m))
			if len(m.Refs) > 0 && o.q.RefsOf == 0 {
				o.Printf("   forwards other messages: --passed-on %d shows them\n", m.Seq)
			}
		}
	})
}

func messageText(m *admin.StoredMessage) string {
	switch {
	case m.Recalled:
		return "(recalled)"
	case m.Payload != nil:
		return kit.PayloadText([]byte(*m.Payload))
	case m.PayloadB64 != nil:
		b, _ := base64.StdEncoding.DecodeString(*m.PayloadB64) // the node has encoded it
		return kit.PayloadText(b)
	}
	return ""
}

func (o *historyOptions) list(ctx context.Context) error {
	return kit.Show(ctx, o.App, func(c *admin.Client, ctx context.Context) (admin.ConversationList, error) {
		return c.Conversations(ctx, wire.ClientID{Tenant: o.of.Tenant, ID: o.of.User}, 0)
	}, func(l admin.ConversationList) {
		t := kit.NewTable("WITH", "KIND", "UNREAD", "LAST")
		for _, c := range l.Conversations {
			unread := fmt.Sprint(c.Unread)
			if c.Unread >= 1000 { // the store counts no further
				unread += "+"
			}
			if c.Muted {
				unread += " (muted)"
			}
			t.Row(c.With, c.Kind, unread, c.Last)
		}
		o.Print(t.String())
	})
}

func newHistoryForgetCmd(a *kit.App, tenant *string) *cobra.Command {
	return &cobra.Command{
		Use: "forget USER", SuggestFor: []string{"delete", "erase"}, Short: "Delete what is stored of a user",
		Long: `Forget deletes all messages of the user's direct conversations, for both sides. It recalls the
user's messages in groups, and ends the user's persistent memberships, blocks and stored MQTT sessions. The
user's name is removed from lists, read marks and recalled messages. Devices that use sync are notified, also if
they come back much later. If the command runs out of time, run it again: it continues where it stopped.

For an id of a program, it deletes the state and the scheduled messages too.

It also deletes the user's MQTT messages, both retained ones and those in other sessions' queues. The
result does not count them. They are never delivered, but "mqtt sessions" counts their places in a
queue until that session connects or ends.`,
		Args: kit.Args(1, "USER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.Confirm(cmd.Context(), "delete all stored messages of "+args[0]+"?"); err != nil {
				return err
			}
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.UserForgotten, error) {
				return c.ForgetUser(ctx, wire.ClientID{Tenant: *tenant, ID: args[0]})
			}, func(f admin.UserForgotten) {
				a.Printf("%s is forgotten: %s deleted, %s left, %s recalled\n", args[0], kit.Plural(int(f.Direct), "direct conversation", "direct conversations"),
					kit.Plural(int(f.Groups), "group", "groups"), kit.Plural(int(f.Recalled), "message", "messages"))
			})
		},
	}
}

// newGroupMemberCmd returns the command that adds a lasting member to a group, or removes one.
func newGroupMemberCmd(a *kit.App, add bool) *cobra.Command {
	var tenant string
	c := &cobra.Command{
		Use: "remove GROUP USER", Aliases: []string{"rm"}, Short: "End a persistent membership",
		Long: `Remove ends the membership of a user on all devices, whoever created it. The command reports if
the user was no member, which is not an error.`,
	}
	change, done := (*admin.Client).RemoveMember, "%s is no longer a member of %s\n"
	if add {
		c = &cobra.Command{
			Use: "add GROUP USER", SuggestFor: []string{"invite"}, Short: "Make a user a persistent member of a group",
			Long: `Add makes a user a member until "group remove", whether the user is online or not. Persistent members
get the stored messages that they missed. "group members --lasting" lists them.`,
		}
		change, done = (*admin.Client).AddMember, "%s is a persistent member of %s\n"
	}
	c.Args = kit.Args(2, "GROUP", "USER")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		group, user := args[0], wire.ClientID{Tenant: tenant, ID: args[1]}
		stranger := false
		return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (map[string]any, error) {
			stranger = !add && isNoMember(ctx, c, group, user, a.Timeout/4)
			return map[string]any{"group": group, "user": user.ID, "tenant": tenant, "member": add}, change(c, ctx, group, user)
		}, func(map[string]any) {
			if stranger {
				a.Printf("%s was not a member of %s\n", user.ID, group)
				a.Printf("hint: check both names and --tenant; \"group members --lasting\" lists the members\n")
				return
			}
			a.Printf(done, user.ID, group)
		})
	}
	flagkind.Text(c.Flags(), &tenant, "tenant", "", "tenant of the group")
	return c
}

// isNoMember tells whether a user is known not to be a lasting member. The answer only chooses a
// text, so a failure must not keep the removal from running. It asks for the user's conversation,
// because that needs the same scope as a removal, and is quick in a group of any size.
func isNoMember(ctx context.Context, c *admin.Client, group string, user wire.ClientID, wait time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	of := admin.ConversationRef{Tenant: user.Tenant, User: user.ID, Kind: wire.ToGroup, With: group}
	_, err := c.Messages(ctx, of, admin.MessageQuery{Limit: 1})
	return admin.IsNotFound(err)
}
