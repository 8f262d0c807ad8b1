package ops

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/node/admin"
)

// revisionCmds returns the commands that change a stored message.
func (o *historyOptions) revisionCmds() []*cobra.Command {
	react := func(c *admin.Client, ctx context.Context, of admin.ConversationRef, seq uint64) error {
		return c.React(ctx, of, seq, o.more[0])
	}
	unreact := func(c *admin.Client, ctx context.Context, of admin.ConversationRef, seq uint64) error {
		return c.Unreact(ctx, of, seq, o.more[0])
	}
	return []*cobra.Command{
		o.newEditCmd(),
		o.newMessageCmd("react", "Set a reaction of the user, such as an emoji", "%s has reacted to message %d\n", react, "KEY"),
		o.newMessageCmd("unreact", "Remove a reaction of the user", "%s has removed the reaction to message %d\n", unreact, "KEY"),
		o.newMessageCmd("stop", "End an open message with its text so far", "%s has stopped message %d\n", (*admin.Client).Stop),
		o.newReactionsCmd(), o.newAppendCmd(),
	}
}

func (o *historyOptions) newEditCmd() (cmd *cobra.Command) {
	var version uint64
	edit := func(c *admin.Client, ctx context.Context, of admin.ConversationRef, seq uint64) error {
		if cmd.Flags().Changed("if-version") {
			return c.EditIf(ctx, of, seq, version, []byte(o.more[0]))
		}
		return c.Edit(ctx, of, seq, []byte(o.more[0]))
	}
	const short = "Replace the text of a message that the user sent"
	cmd = o.newMessageCmd("edit", short, "%s has edited message %d\n", edit, "TEXT")
	cmd.Flags().Uint64Var(&version, "if-version", 0, "only if the text has not changed since this version of the message")
	return cmd
}

func (o *historyOptions) newAppendCmd() *cobra.Command {
	var p admin.Piece
	add := func(c *admin.Client, ctx context.Context, of admin.ConversationRef, seq uint64) error {
		p.Payload = []byte(o.more[0])
		return c.Append(ctx, of, seq, p)
	}
	c := o.newMessageCmd("append", "Add a piece to an open message of the user", "%s has added to message %d\n", add, "TEXT")
	c.Flags().Uint32Var(&p.Offset, "offset", 0, "bytes of the message before this piece")
	c.Flags().BoolVar(&p.End, "end", false, "this is the last piece")
	_ = c.MarkFlagRequired("offset") // the flag exists
	return c
}

func (o *historyOptions) newReactionsCmd() *cobra.Command {
	q := admin.ReactionQuery{Limit: admin.MaxPage}
	c := &cobra.Command{
		Use: "reactions USER SEQ {--with OTHER | --group GROUP}", Short: "List who has reacted to a message that the user can read",
		Args: kit.Args(2, "USER", "SEQ"),
	}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		seq, err := o.message(args)
		if err != nil {
			return err
		}
		return kit.Show(cmd.Context(), o.App, func(c *admin.Client, ctx context.Context) (all admin.ReactionPage, _ error) {
			for {
				page, err := c.Reactions(ctx, o.of, seq, q)
				all.Reactions = append(all.Reactions, page.Reactions...)
				if q.Cursor = page.Next; err != nil || page.Next == "" {
					return all, err
				}
			}
		}, func(all admin.ReactionPage) {
			t := kit.NewTable("KEY", "USER")
			for _, r := range all.Reactions {
				t.Row(r.Key, r.User)
			}
			o.Print(t.String())
		})
	}
	o.conversationFlags(c)
	flagkind.Text(c.Flags(), &q.Key, "key", "", "only this reaction")
	return c
}

// stateText says what revisions have made of a message, after a space.
func stateText(m *admin.StoredMessage) (text string) {
	if m.Open {
		text += " (open)"
	}
	if m.Incomplete {
		text += " (incomplete)"
	}
	if m.Stopped {
		text += " (stopped)"
	}
	if !m.Edited.IsZero() {
		text += " (edited)"
	}
	for _, r := range m.Reactions {
		text += fmt.Sprintf(" [%s %d]", kit.PayloadText([]byte(r.Key)), r.Count)
	}
	return text
}
