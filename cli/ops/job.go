package ops

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/node/admin"
)

func newJobCmd(a *kit.App) *cobra.Command {
	retry := newJobResolveCmd(a, (*admin.Client).RetryJobs, "retried", &cobra.Command{
		Use: "retry {ID|PATTERN | --kind PATTERN}", Short: "Try jobs that have failed again now",
		Long: `A job that is set aside runs ahead of the jobs that wait, with a new count of attempts. A job that is
still failing gets its next attempt at once. Other jobs are not affected.`,
		Example: "  imctl job retry order-17 --at 4711\n  imctl job retry --kind 'order-*'",
	})
	discard := newJobResolveCmd(a, (*admin.Client).DiscardJobs, "discarded", &cobra.Command{
		Use: "discard {ID|PATTERN | --kind PATTERN} {--state STATE | --at AT}", Short: "End jobs, also those that only wait",
		Long: `The senders see discarded jobs as failed, and chat messages stay in their conversations. A handler that
is running such a job is not interrupted, but cannot commit it.`,
		Example: "  imctl job discard order-17 --at 4711\n  imctl job discard 'order-*' --state failed",
	})
	discard.MarkFlagsOneRequired("state", "at")
	return kit.Group("job", "List, retry or discard the jobs of ids", newJobListCmd(a), newJobShowCmd(a), retry, discard)
}

func jobStateFlag(c *cobra.Command, state *string) {
	flagkind.Text(c.Flags(), state, "state", "", "only the jobs in this `state`: all, waiting, failing, set_aside or failed")
	kit.OneOf(c, "state", admin.JobsAll, admin.JobsWaiting, admin.JobsFailing, admin.JobsSetAside, admin.JobsFailed)
}

func newJobListCmd(a *kit.App) *cobra.Command {
	var ids idOptions
	var q admin.JobQuery
	c := &cobra.Command{
		Use: "list [ID|PATTERN]", Short: "List the jobs of all ids, of one id, or of a pattern or kind",
		Long: `List shows the jobs that are set aside, then those that are failing, and then the others.

  set_aside  its error was permanent or its attempts are used up, and the id has gone on
  retrying   it will be tried again, and the id's later jobs wait
  blocked    its process has died again and again, so it waits for you
  waiting    it has not failed

With --state, failing means retrying and blocked, failed adds set_aside, and waiting includes failing.`,
		Example: "  imctl job list order-17\n  imctl job list --kind 'order-*' --state failed\n  imctl job list order-17 --key charge-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := ids.read(args); err != nil {
				return err
			}
			q.IDSelection, q.Cursor, q.Limit = ids.IDSelection, ids.cursor, ids.limit
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.Jobs, error) {
				return c.Jobs(ctx, q)
			}, func(page admin.Jobs) { printJobs(a, page) })
		},
	}
	ids.flags(c)
	ids.pageFlags(c)
	jobStateFlag(c, &q.State)
	flagkind.Text(c.Flags(), &q.Key, "key", "", "only the id's job that was sent with this key")
	flagkind.Text(c.Flags(), &q.From, "from", "", "with --key: the user who has sent the job (default: a server or back end)")
	return c
}

func printJobs(a *kit.App, page admin.Jobs) {
	t := kit.NewTable("ID", "AT", "STATE", "FROM", "AGE", "ATTEMPTS", "NEXT TRY", "ERROR", "PAYLOAD")
	for _, j := range page.Jobs {
		t.Row(j.Client, j.At, j.State, j.From, sinceText(j.Sent), j.Attempts, localTime(j.NextAttempt), shortened(j.Error), shortened(payloadOfJob(&j)))
	}
	printPage(a, t, len(page.Jobs), page.Next, "no jobs match")
	if len(page.Jobs) > 0 && page.AsOf != "" {
		a.Printf("to spare later jobs, retry or discard with --as-of %s\n", page.AsOf)
	}
}

func payloadOfJob(j *admin.Job) string {
	if j.Deleted {
		return "(deleted)"
	}
	return payloadOf(j.Payload, j.PayloadB64)
}

func newJobShowCmd(a *kit.App) *cobra.Command {
	var q admin.JobQuery
	c := &cobra.Command{
		Use: "show ID AT", Short: "Show one job with its whole error and payload", Args: kit.Args(2, "ID", "AT"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if q.At, err = strconv.ParseUint(args[1], 10, 64); err != nil || q.At == 0 {
				return kit.Usage("", `AT is %q: want a number from "job list"`, args[1])
			}
			q.Client = args[0]
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.Job, error) {
				page, err := c.Jobs(ctx, q)
				if err != nil {
					return admin.Job{}, err
				}
				if len(page.Jobs) == 0 {
					return admin.Job{}, kit.NotFound("it may be finished", "%s has no job at %d", q.Client, q.At)
				}
				return page.Jobs[0], nil
			}, func(j admin.Job) { printJob(a, &j) })
		},
	}
	flagkind.Text(c.Flags(), &q.Tenant, "tenant", "", "tenant of the id")
	return c
}

func printJob(a *kit.App, j *admin.Job) {
	var t kit.Table
	t.Field("id", j.Client)
	t.Field("state", j.State)
	t.Field("from", j.From)
	t.Field("sent", localTime(j.Sent))
	t.Field("hash of its key", j.KeyHash)
	t.Field("scheduled as", j.Schedule)
	t.Field("attempts", j.Attempts)
	t.Field("next try", localTime(j.NextAttempt))
	t.Field("set aside", localTime(j.SetAside))
	t.Field("error", j.Error)
	t.Field("payload", payloadOfJob(j))
	a.Print(t.String())
}

func newJobResolveCmd(
	a *kit.App, resolve func(*admin.Client, context.Context, admin.JobSelection) (admin.FailedCount, error), done string, c *cobra.Command,
) *cobra.Command {
	var ids idOptions
	var of admin.JobSelection
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if err := ids.require(args); err != nil {
			return err
		}
		if cmd.Flags().Changed("at") && (ids.Client == "" || of.At == 0) {
			return kit.Usage("", `--at needs an id, and a number from "job list"`)
		}
		if cmd.Name() == "discard" && of.At == 0 {
			if err := ids.confirmDiscard(cmd.Context(), a, "the jobs with --state "+of.State); err != nil {
				return err
			}
		}
		of.Tenant, of.Client, of.Prefix, of.Kind = ids.Tenant, ids.Client, ids.Prefix, ids.Kind
		return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.FailedCount, error) {
			n, err := resolve(c, ctx, of)
			if err == nil && of.At != 0 && n.Count+n.Deleted == 0 {
				err = admin.Errorf(admin.StatusNotFound, "the id %q has no job at %d that can be %s", of.Client, of.At, done)
			}
			return n, err
		}, func(n admin.FailedCount) { printResolved(a, n, "job", done) })
	}
	ids.flags(c)
	jobStateFlag(c, &of.State)
	c.Flags().Uint64Var(&of.At, "at", 0, `only the job with this AT in "job list"`)
	flagkind.Text(c.Flags(), &of.AsOf, "as-of", "", "spare the jobs that have come or failed since this `moment`, which \"job list\" prints (default: now)")
	return c
}

func printResolved(a *kit.App, n admin.FailedCount, noun, done string) {
	a.Printf("%s %s\n", kit.Plural(int(n.Count), noun, noun+"s"), done)
	if n.Deleted > 0 {
		a.Printf("%d recalled or deleted, which can only be discarded\n", n.Deleted)
	}
}
