package ops

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/backups"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/member"
)

const newAuthority = "a backup has no certificates. If another cluster made it, back ends and Prometheus that trust " +
	"that cluster's authority (--admin-node-cert) refuse this one: give them identity/ca.crt from a data folder of this cluster"

func newRestoreCmd(a *kit.App) *cobra.Command {
	var replace bool
	source := &backupSource{App: a}
	c := &cobra.Command{
		Use: "restore FILE", Short: "Bring a backup into a new cluster", Args: kit.Args(1, "FILE"),
		Long: `Restore gives an empty cluster what "cluster backup" has written to FILE. API keys and login tokens
of the former cluster work again, until they expire. "cluster rotate client-key" revokes those login
tokens. Clients that are connected have to log in again, which SDKs do by themselves.

FILE may also be s3://BUCKET/KEY, or - for the standard input. These are first copied to a temporary
file. A cluster with --store takes a backup of the embedded store too, and writes it to its database
in one transaction.

The new cluster keeps its own certificate authority. Back ends that verify the admin API with the
former identity/ca.crt need the new one.

FILE has the state at the time of the backup, so a restore brings back revoked API keys, lifted bans and
forgotten users. Newer bans, blocks and API keys are missing. A group gets the strictest access that is set in
FILE, in this cluster, or in the record that a database keeps of the former cluster. A group without any setting
is private, also if FILE is from a release in which it was open.

Clients are let in before and during the restore. "node start --restore-from" keeps them out.

A damaged file changes nothing. Each node needs free disk space of three times the size of FILE.

With --replace, the cluster need not be empty. Its stored conversations are lost, and those of FILE
take their place. Its other API keys, bans and blocks stay. In the cluster that made the backup, --replace
brings back only the conversations, with the rules of "store keep", and closes the groups that were
private. Clients stay connected. They are not notified of messages that the restore removed.

The numbers of new messages jump, so that no number is used twice.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			defer source.close()
			if err := source.open(cmd.Context(), args[0]); err != nil {
				return err
			}
			backup, size, err := source.plain(cmd.Context())
			if err != nil {
				return err
			}
			upload := &progress{ReaderAt: backup, a: a, doing: "restoring", total: size}
			return a.FollowAdmin(cmd.Context(), func(ctx context.Context, c *admin.Client) error {
				return restore(ctx, a, c, args[0], upload, replace)
			})
		},
	}
	c.Flags().BoolVar(&replace, "replace", false, "restore into a cluster that is not empty, and replace its stored conversations")
	source.flags(c.Flags())
	return c
}

func restore(ctx context.Context, a *kit.App, c *admin.Client, file string, upload *progress, replace bool) error {
	if replace {
		if err := confirmReplace(ctx, a, c); err != nil {
			return err
		}
	}
	err := acrossElection(ctx, func() error { return c.Restore(ctx, upload, upload.total, replace) })
	upload.end()
	if err != nil {
		return err
	}
	// This fails for a backup of a later release, which the cluster has taken all the same.
	info, _ := member.DescribeBackup(io.NewSectionReader(upload.ReaderAt, 0, upload.total))
	missing := backups.Missing(info)
	result := map[string]any{
		"restored": fullName(file), "bytes": upload.total, "warning": newAuthority,
		"rules_warning": missing, "lacks_messages": info.LacksMessages,
	}
	return a.Answer(result, func() {
		a.Printf("the cluster has the content of %s\n", file)
		a.Note("warning: %s", newAuthority)
		a.Note("warning: %s", missing)
		if info.LacksMessages {
			a.Note("warning: %s", info.Lack())
		}
	})
}

// restoreRetryTime is how long after its first refusal a restore is still tried again.
const restoreRetryTime = 15 * time.Second

// acrossElection repeats a restore while the cluster has no leader or writer. A node cannot do that, because
// it keeps no copy of the upload.
func acrossElection(ctx context.Context, try func() error) error {
	err := try()
	for end := time.Now().Add(restoreRetryTime); mayRestoreAgain(err) && time.Now().Before(end); err = try() {
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return err
		}
	}
	return err
}

// mayRestoreAgain is false for a restore that is partly done, whose hint asks the operator for --replace.
func mayRestoreAgain(err error) bool {
	e, ok := errors.AsType[*admin.Error](err)
	return ok && e.Status == admin.StatusUnavailable && e.Code == wire.Unavailable && !strings.Contains(e.Hint, "--replace")
}

// confirmReplace says what will be lost, and asks for a confirmation.
func confirmReplace(ctx context.Context, a *kit.App, c *admin.Client) error {
	st, err := c.StoreStatus(ctx)
	if err != nil {
		return err
	}
	most, hasData := uint64(0), st.Database
	for _, n := range st.Nodes {
		most, hasData = max(most, n.Changes), hasData || n.Changes > 0 || n.Content != ""
	}
	if !a.Yes && hasData {
		a.Note("all stored conversations of this cluster, which had %d changes, will be permanently lost, and so will the state of ids and all schedules", most)
	}
	return a.Confirm(ctx, "replace what this cluster has by the backup?")
}
