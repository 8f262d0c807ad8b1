package ops

import (
	"cmp"
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

func newFailedCmd(a *kit.App) *cobra.Command {
	retry := newFailedResolveCmd(a, (*admin.Client).RetryFailed, "retried", &cobra.Command{
		Use: "retry ID|PATTERN", Short: "Try failed messages again now",
		Long: `Retry delivers each message that is set aside to its id again, ahead of the messages that are waiting,
and resets its count of attempts. A message that is still failing gets its next attempt at once. If the id
belongs to a kind, the id is started first.`,
		Example: "  imctl failed retry order-17 --at 4711\n  imctl failed retry 'order-*'",
	})
	discard := newFailedResolveCmd(a, (*admin.Client).DiscardFailed, "discarded", &cobra.Command{
		Use: "discard ID|PATTERN", Short: "Give up failed messages",
		Long: `Discard takes messages off the list, so they are not tried again, and the later messages of
their ids go on. Their senders see them as failed. Chat messages stay in their conversations.`,
		Example: "  imctl failed discard order-17 --at 4711\n  imctl failed discard '*'",
	})
	return kit.Group("failed", "List, retry or discard stored messages that keep failing", newFailedListCmd(a), retry, discard)
}

func newFailedListCmd(a *kit.App) *cobra.Command {
	var of admin.FailedSelection
	var cursor string
	c := &cobra.Command{
		Use: "list [ID|PATTERN]", Short: "List the messages that ids have set aside, or are still failing at", Args: cobra.MaximumNArgs(1),
		Long: `List shows the failed messages of all ids, of one id, or of those that match a pattern such as 'order-*'.

  retrying   it will be tried again, and the id's later messages wait
  blocked    its process has died again and again, so it waits for you
  set_aside  its error was permanent or its attempts are used up, and the id has gone on

"imctl job list --state failed" shows the same messages with their senders and payloads.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				of.Client, of.Prefix = idOrPrefix(args[0])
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
	t := kit.NewTable("ID", "AT", "STATE", "FROM", "SEQ", "SINCE OR NEXT", "ATTEMPTS", "ERROR")
	for _, m := range page.Messages {
		from, seq := m.Conversation.With, ""
		if m.Conversation.Seq != 0 {
			seq = strconv.FormatUint(m.Conversation.Seq, 10)
		}
		if m.Conversation.Kind == wire.ToGroup {
			from = "group " + from
		}
		t.Row(m.Client, m.At, m.State, from, seq, localTime(cmp.Or(m.Time, m.NextAttempt)), m.Attempts, m.Error)
	}
	printPage(a, t, len(page.Messages), page.Next, "no messages have failed")
}

func newFailedResolveCmd(
	a *kit.App, resolve func(*admin.Client, context.Context, admin.FailedSelection) (admin.FailedCount, error), done string, c *cobra.Command,
) *cobra.Command {
	var of admin.FailedSelection
	c.Args = kit.Args(1, "ID|PATTERN")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if of.Client, of.Prefix = idOrPrefix(args[0]); of.Prefix != nil && of.At != 0 {
			return kit.Usage("", "--at needs an id, not a pattern")
		}
		return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.FailedCount, error) {
			return resolve(c, ctx, of)
		}, func(n admin.FailedCount) { printResolved(a, n, "message", done) })
	}
	flagkind.Text(c.Flags(), &of.Tenant, "tenant", "", "tenant of the ids")
	c.Flags().Uint64Var(&of.At, "at", 0, `only the message with this AT in "failed list"`)
	return c
}
