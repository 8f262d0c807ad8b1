package ops

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

func newFailedCmd(a *kit.App) *cobra.Command {
	retry := newFailedResolveCmd(a, (*admin.Client).RetryFailed, "retried", &cobra.Command{
		Use: "retry ID|PATTERN", Short: "Deliver messages that were set aside again",
		Long: `Retry delivers each message to its id again, ahead of the messages that are waiting, and resets
its count of attempts. If the id belongs to a kind, the id is started first.`,
		Example: "  imctl failed retry order-17 --at 4711\n  imctl failed retry 'order-*'",
	})
	discard := newFailedResolveCmd(a, (*admin.Client).DiscardFailed, "discarded", &cobra.Command{
		Use: "discard ID|PATTERN", Short: "Give up messages that are set aside",
		Long: `Discard takes messages off the list, so they can no longer be retried. They stay in their
conversations, and their senders still see them as failed.`,
		Example: "  imctl failed discard order-17 --at 4711\n  imctl failed discard '*'",
	})
	return kit.Group("failed", "List, retry or discard stored messages that keep failing", newFailedListCmd(a), retry, discard)
}

// selectFailed fills in an id, or the beginning of ids and a star. No id contains a star.
func selectFailed(of *admin.FailedSelection, arg string) {
	if prefix, isPattern := strings.CutSuffix(arg, "*"); isPattern {
		of.Prefix = &prefix
	} else {
		of.Client = arg
	}
}

func newFailedListCmd(a *kit.App) *cobra.Command {
	var of admin.FailedSelection
	var cursor string
	c := &cobra.Command{
		Use: "list [ID|PATTERN]", Short: "List the messages that ids have set aside", Args: cobra.MaximumNArgs(1),
		Long: `If an id with Sync fails to handle a stored message several times, the cluster sets that message
aside. List shows these messages of all ids, of one id, or of those that match a pattern such as 'order-*'. The
text of each is message SEQ in the id's conversation with FROM: see "imctl history".`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				selectFailed(&of, args[0])
			}
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.FailedMessages, error) {
				return c.FailedMessages(ctx, of, cursor, admin.MaxPage)
			}, func(page admin.FailedMessages) { printFailed(a, page) })
		},
	}
	flagkind.Text(c.Flags(), &of.Tenant, "tenant", "", "tenant of the ids")
	flagkind.Text(c.Flags(), &cursor, "cursor", "", "continue an earlier listing")
	return c
}

func printFailed(a *kit.App, page admin.FailedMessages) {
	if len(page.Messages) == 0 {
		a.Printf("no messages are set aside\n")
		return
	}
	t := kit.NewTable("ID", "AT", "FROM", "SEQ", "SET ASIDE", "ATTEMPTS", "ERROR")
	for _, m := range page.Messages {
		from := m.Conversation.With
		if m.Conversation.Kind == wire.ToGroup {
			from = "group " + from
		}
		t.Row(m.Client, m.At, from, m.Conversation.Seq, m.Time.Local().Format(time.DateTime), m.Attempts, m.Error)
	}
	a.Print(t.String())
	if page.Next != "" {
		a.Printf("more follow with --cursor %s\n", page.Next)
	}
}

func newFailedResolveCmd(
	a *kit.App, resolve func(*admin.Client, context.Context, admin.FailedSelection) (admin.FailedCount, error), done string, c *cobra.Command,
) *cobra.Command {
	var of admin.FailedSelection
	c.Args = kit.Args(1, "ID|PATTERN")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if selectFailed(&of, args[0]); of.Prefix != nil && of.At != 0 {
			return kit.Usage("", "--at needs an id, not a pattern")
		}
		return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.FailedCount, error) {
			return resolve(c, ctx, of)
		}, func(n admin.FailedCount) {
			a.Printf("%s %s\n", kit.Plural(int(n.Count), "message", "messages"), done)
			if n.Deleted > 0 {
				a.Printf("%d recalled or deleted, which can only be discarded\n", n.Deleted)
			}
		})
	}
	flagkind.Text(c.Flags(), &of.Tenant, "tenant", "", "tenant of the ids")
	c.Flags().Uint64Var(&of.At, "at", 0, `only the message with this AT in "failed list"`)
	return c
}
