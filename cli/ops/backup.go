package ops

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"

	"filippo.io/age"
	"github.com/spf13/cobra"

	"imroute/cli/internal/backups"
	"imroute/cli/internal/flagkind"
	"imroute/cli/internal/owner"
	"imroute/cli/kit"
	"imroute/node/admin"
	"imroute/node/member"
)

type backupOptions struct {
	*kit.App
	file      string
	data      string
	encryptTo []string
	s3        backups.Options
	quiet     bool // another command prints the answer

	recipients []age.Recipient
	place      backups.Place // nil: the standard output
	name       string        // in place
}

func newBackupCmd(a *kit.App) *cobra.Command {
	o := &backupOptions{App: a}
	c := &cobra.Command{
		Use: "backup FILE", Short: "Write a backup of the cluster to a file", Args: kit.Args(1, "FILE"),
		Long: `Backup writes the settings, the API keys, the bans, the blocks, the persistent members of groups
and the stored conversations as they are at this moment, while the cluster keeps running. An existing
FILE is replaced once the new backup is complete and on the disk.

FILE may also be s3://BUCKET/KEY, or - for the standard output. For regular backups, see
"node start --backup-to".

FILE contains all messages, and is encrypted only with --encrypt-to. It contains no credentials: only
the hashes of API keys, and the public halves of login keys.

The file lacks join tokens and the keys of the nodes: a new cluster makes its own. It also lacks your
files, such as those of --client-keys and --secret-file. With --store, the conversations are in your
database: back them up with its own tools, for example pg_dump.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			o.file = args[0]
			return o.run(cmd.Context())
		},
	}
	flagkind.Folder(c.Flags(), &o.data, "data", "", "back up the data folder of a stopped node instead of a running cluster")
	flagkind.Names(c.Flags(), &o.encryptTo, "encrypt-to", backups.EncryptUsage)
	flagkind.Protective(c.Flags(), "encrypt-to")
	s3Flags(a, c.Flags(), &o.s3)
	flagkind.Text(c.Flags(), &o.s3.Encryption, "s3-encryption", "", backups.EncryptionUsage)
	return c
}

func (o *backupOptions) run(ctx context.Context) (err error) {
	if o.data != "" && len(o.Addrs) > 0 {
		return kit.Usage("", "use --data or --addr, not both")
	}
	if o.recipients, err = backups.Recipients(o.encryptTo); err != nil {
		return kit.Usage(`"`+o.Program()+` backup keygen FILE" makes a key`, "--encrypt-to: %w", err)
	}
	if err := o.choosePlace(); err != nil {
		return err
	}
	if o.place != nil {
		defer o.place.Close()
	}
	if o.IO.ErrTTY {
		o.Note("reading the store")
	}
	if o.data != "" {
		return o.fromFolder(ctx)
	}
	return o.FollowAdmin(ctx, func(ctx context.Context, c *admin.Client) error {
		backup, size, err := c.Backup(ctx)
		if err != nil {
			return err
		}
		defer backup.Close()
		return o.write(ctx, backup, size)
	})
}

// choosePlace finds a wrong FILE before the store is read, which may take long.
func (o *backupOptions) choosePlace() (err error) {
	switch {
	case o.file == stdio && o.IO.OutTTY:
		return kit.Usage("redirect the output, or name a file", "a backup cannot be written to a terminal")
	case o.file == stdio:
		return nil
	case backups.IsS3(o.file):
		o.place, o.name, err = backups.OpenObject(o.file, o.s3)
		return err
	}
	// The rename would replace a device or a pipe, such as /dev/null, for all programs.
	if info, err := os.Lstat(o.file); err == nil && !info.Mode().IsRegular() {
		return kit.Fail("file", "name a file, which the backup then replaces, or - for the standard output",
			"cannot write the backup: %s is a folder, link, pipe or device", o.file)
	}
	if backups.IsKeyFile(o.file) {
		return kit.Fail("file", "name another file", "cannot write the backup: %s holds a private key", o.file)
	}
	folder := backups.Folder{Dir: filepath.Dir(o.file)}
	o.place, o.name = folder, filepath.Base(o.file)
	given, _ := filepath.Split(o.file) // unlike Dir, it keeps a leading ./
	if err := (backups.Folder{Dir: given}).CheckIntended(); err != nil {
		return kit.Fail("file", "", "cannot write the backup: %w", err)
	}
	probe, err := os.CreateTemp(folder.Dir, o.name+".*.part")
	if err != nil {
		return kit.Fail("file", "name a file in a folder that exists and that you may write to",
			"cannot write the backup: %w", err)
	}
	return errors.Join(probe.Close(), os.Remove(probe.Name()))
}

func (o *backupOptions) fromFolder(ctx context.Context) error {
	user := owner.Of(o.data)
	defer func() {
		if err := user.RestoreData(); err != nil {
			o.Note("%v", err)
		}
	}()
	warnings := slog.New(slog.NewTextHandler(o.IO.Err, &slog.HandlerOptions{Level: slog.LevelWarn})) // of damaged logs
	backup, size, err := member.BackupStopped(ctx, o.data, warnings)
	if errors.Is(err, member.ErrRecoverRunning) {
		return kit.Fail("running", "stop the node first, or leave out --data", "the node of %s is running", o.data)
	} else if err != nil {
		return kit.Fail("data", "", "cannot back up the data folder: %w", err)
	}
	defer backup.Close()
	return o.write(ctx, backup, size)
}

func (o *backupOptions) write(ctx context.Context, backup io.Reader, size int64) error {
	meter := &progress{a: o.App, doing: "backing up", total: size}
	var written byteCount
	info, err := backups.Seal(io.TeeReader(backup, meter), o.recipients, func(sealed io.Reader) error {
		if o.place == nil {
			_, err := kit.WithContext(ctx, func() (int64, error) { return io.Copy(o.IO.Out, sealed) })
			return err
		}
		return o.place.Put(ctx, o.name, io.TeeReader(sealed, &written), size)
	})
	meter.end()
	switch {
	case err != nil && o.place == nil:
		return kit.Fail("backup", "discard the output, and run the command again", "the backup is incomplete: %v", err)
	case err != nil:
		return kit.Fail("backup", "run the command again", "the backup is incomplete, and was not kept: %v", err)
	case info.LacksMessages:
		o.Note("%s", info.Lack())
	}
	if o.place == nil || o.quiet {
		return nil
	}
	return o.Answer(map[string]any{"file": fullName(o.file), "bytes": written, "conversations": !info.LacksMessages}, func() {
		o.Printf("%s: %s\n", o.file, bytesText(uint64(written)))
	})
}

type byteCount int64

func (c *byteCount) Write(b []byte) (int, error) {
	*c += byteCount(len(b))
	return len(b), nil
}
