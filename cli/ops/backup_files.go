package ops

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"filippo.io/age"
	"github.com/spf13/cobra"

	"imroute/cli/internal/backups"
	"imroute/cli/kit"
)

func newBackupFilesCmd(a *kit.App) *cobra.Command {
	c := kit.Group("backup", "List and check backups, without a cluster",
		newBackupListCmd(a), newBackupCheckCmd(a), newBackupKeygenCmd(a))
	c.Long = `These commands need no cluster. To make a backup, use "cluster backup" or "node start --backup-to".`
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return cmd.Help()
		}
		return kit.Usage(`"`+a.Program()+` cluster backup FILE" makes a backup`,
			"unknown command %q: want list, check or keygen", args[0])
	}
	return c
}

func newBackupListCmd(a *kit.App) *cobra.Command {
	var s3 backups.Options
	c := &cobra.Command{
		Use: "list PLACE", Short: "List the automatic backups in a folder or in S3", Args: kit.Args(1, "PLACE"),
		Long: `List shows what "node start --backup-to PLACE" has written, for all clusters, the oldest first.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			place, err := backups.Open(args[0], s3)
			if err != nil {
				return kit.Usage("", "%w", err)
			}
			defer place.Close()
			entries, err := backups.List(cmd.Context(), place, "")
			if err != nil {
				return kit.Fail("file", "", "cannot list the backups: %w", err)
			}
			return a.Answer(entries, func() {
				if len(entries) == 0 {
					a.Note("no automatic backups were found in %s: name the same place as --backup-to", args[0])
					return
				}
				t := kit.NewTable("MADE", "CLUSTER", "SIZE", "FILE")
				for _, e := range entries {
					t.Row(e.Made.Format(time.RFC3339), e.Cluster, bytesText(uint64(e.Bytes)), e.File)
				}
				a.Print(t.String())
			})
		},
	}
	s3Flags(a, c.Flags(), &s3)
	return c
}

func newBackupCheckCmd(a *kit.App) *cobra.Command {
	source := &backupSource{App: a}
	c := &cobra.Command{
		Use: "check FILE", Short: "Verify and describe a backup", Args: kit.Args(1, "FILE"),
		Long: `Check reads a whole backup, verifies its checksums, and lists its contents. FILE may also be
s3://BUCKET/KEY, or - for the standard input. The exit code is 1 unless the backup is complete.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			defer source.close()
			if err := source.open(cmd.Context(), args[0]); err != nil {
				return err
			}
			meter := &progress{a: a, doing: "checking", total: source.size}
			d, err := kit.WithContext(cmd.Context(), func() (backups.Description, error) {
				return backups.Check(io.TeeReader(source.content, meter), source.identities)
			})
			meter.end()
			if err != nil {
				return kit.Fail("backup", "", "%w", err)
			}
			return a.Answer(d, func() {
				a.Print("the backup is complete\n" + describeBackup(d))
				if d.LacksMessages {
					a.Note("warning: %s", d.Lack())
				}
			})
		},
	}
	source.flags(c.Flags())
	return c
}

func describeBackup(d backups.Description) string {
	made, conversations := "not recorded", "none"
	if !d.Made.IsZero() {
		made = d.Made.Format(time.RFC3339)
	}
	if d.StoreBytes > 0 {
		conversations = bytesText(uint64(d.StoreBytes))
	} else if d.Database {
		conversations = "not included: they are in PostgreSQL"
	} else if d.LacksMessages {
		conversations = "missing, although the cluster had a store"
	}
	var t kit.Table
	t.Field("cluster", d.Cluster)
	t.Field("made", made)
	t.Field("feature level", d.FeatureLevel)
	t.Field("encrypted", kit.YesNo(d.Encrypted))
	t.Field("conversations", conversations)
	t.Field("API keys", d.APIKeys)
	t.Field("bans", d.Bans)
	t.Field("users with blocks", d.BlockLists)
	t.Field("group settings", d.GroupRules)
	return t.String()
}

func newBackupKeygenCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "keygen FILE", Short: "Make a key for encrypted backups", Args: kit.Args(1, "FILE"),
		Long: `Keygen writes a new private key to FILE, and prints its public key. Keep FILE safe, and away from
the nodes: without it, nobody can restore the backups. Keys from age-keygen work as well.`,
		RunE: func(_ *cobra.Command, args []string) error {
			public, err := writeKey(args[0])
			if err != nil {
				return kit.Fail("file", "name a file that does not exist yet", "cannot write the key: %w", err)
			}
			return a.Answer(map[string]any{"file": kit.Absolute(args[0]), "public_key": public}, func() {
				a.Printf("%s\n", public)
			})
		},
	}
}

func writeKey(path string) (public string, err error) {
	if path == stdio {
		return "", errors.New("the standard output gets only the public key")
	}
	//lint:ignore SA1019 every version of the age tool reads X25519 keys
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return "", err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", err
	}
	_, err = fmt.Fprintf(file, "# public key: %s\n%s\n", key.Recipient(), key)
	return key.Recipient().String(), errors.Join(err, file.Sync(), file.Close())
}
