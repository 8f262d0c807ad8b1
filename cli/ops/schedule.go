package ops

import (
	"context"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/node/admin"
)

func newScheduleCmd(a *kit.App) *cobra.Command {
	return kit.Group("schedule", "List or discard the messages that are scheduled for ids", newScheduleListCmd(a), newScheduleDiscardCmd(a))
}

func newScheduleListCmd(a *kit.App) *cobra.Command {
	var ids idOptions
	c := &cobra.Command{
		Use: "list [ID|PATTERN]", Short: "List the schedules of all ids, of one id, or of a pattern or kind",
		Long:    `A message that is due leaves this list. For an id of a kind, "imctl job list" then has it until it is finished.`,
		Example: "  imctl schedule list order-17\n  imctl schedule list --kind 'order-*'",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := ids.read(args); err != nil {
				return err
			}
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.Schedules, error) {
				return c.Schedules(ctx, ids.IDSelection, ids.cursor, ids.limit)
			}, func(page admin.Schedules) { printSchedules(a, page) })
		},
	}
	ids.flags(c)
	ids.pageFlags(c)
	return c
}

func printSchedules(a *kit.App, page admin.Schedules) {
	t := kit.NewTable("ID", "KEY", "OWNER", "FROM", "DUE", "PAYLOAD")
	for _, s := range page.Schedules {
		due := localTime(s.Due)
		if !s.NextAttempt.IsZero() {
			due += " (postponed: the quota is used up)"
		}
		t.Row(s.Client, s.Key, s.Owner, s.From, due, shortened(payloadOf(s.Payload, s.PayloadB64)))
	}
	printPage(a, t, len(page.Schedules), page.Next, "no schedules match")
}

func newScheduleDiscardCmd(a *kit.App) *cobra.Command {
	var ids idOptions
	var of admin.ScheduleSelection
	c := &cobra.Command{
		Use: "discard {ID|PATTERN | --kind PATTERN}", Short: "Remove scheduled messages",
		Example: "  imctl schedule discard order-17 --key remind\n  imctl schedule discard --kind 'order-*'",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := ids.require(args); err != nil {
				return err
			}
			if cmd.Flags().Changed("key") && (ids.Client == "" || of.Key == "") {
				return kit.Usage("", `--key needs an id, and a key from "schedule list"`)
			}
			if of.Key == "" {
				if err := ids.confirmDiscard(cmd.Context(), a, "all schedules"); err != nil {
					return err
				}
			}
			of.Tenant, of.Client, of.Prefix, of.Kind = ids.Tenant, ids.Client, ids.Prefix, ids.Kind
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.DiscardedSchedules, error) {
				n, err := c.DiscardSchedules(ctx, of)
				if err == nil && of.Key != "" && n.Count == 0 {
					err = admin.Errorf(admin.StatusNotFound, "the id %q has no schedule with the key %q", of.Client, of.Key)
				}
				return n, err
			}, func(n admin.DiscardedSchedules) {
				a.Printf("%s discarded\n", kit.Plural(int(n.Count), "schedule", "schedules"))
			})
		},
	}
	ids.flags(c)
	flagkind.Text(c.Flags(), &of.Key, "key", "", "only the id's schedule with this key")
	flagkind.Text(c.Flags(), &of.Owner, "owner", "", `with --key: its OWNER in "schedule list", if it has one`)
	return c
}
