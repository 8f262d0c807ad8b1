package ops

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
	"imroute/node/admin"
	"imroute/node/datadir"
)

func newBackupCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "backup FILE", Short: "Write all that outlives the nodes to a file", Args: kit.Args(1, "FILE"),
		Long: `Backup writes the settings, the API keys, the bans, the blocks, the lasting members of groups
and the stored conversations as they are at this moment, while the cluster goes on. An existing
FILE is replaced once the new backup is complete and on the disk.

FILE contains all messages, and is not encrypted. It contains no credentials: only the hashes of API
keys, and the public halves of login keys.

The file lacks join tokens and the keys of the nodes: a new cluster makes its own. It also lacks your
files, such as those of --client-keys and --secret-file. With --store, the conversations are in your
database: back them up with its own tools, for example pg_dump.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.FollowAdmin(cmd.Context(), func(ctx context.Context, c *admin.Client) error {
				size, err := writeBackup(ctx, a, c, args[0])
				if err != nil {
					return err
				}
				st, err := c.StoreStatus(ctx)
				if err == nil && st.Database {
					a.Note("the stored conversations are not in this file: back up their database with its own tools, for example pg_dump")
				}
				return a.Answer(map[string]any{"file": kit.Absolute(args[0]), "bytes": size, "conversations": !st.Database}, func() {
					a.Printf("%s: %s\n", args[0], bytesText(uint64(size)))
				})
			})
		},
	}
}

// writeBackup writes to a temporary name first. So a file with the final name is always complete.
func writeBackup(ctx context.Context, a *kit.App, c *admin.Client, path string) (size int64, err error) {
	// The rename would replace a device or a pipe, such as /dev/null, for all programs.
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() {
		return 0, kit.Fail("file", "name a file, which the backup then replaces",
			"cannot write the backup: %s is a folder, link, pipe or device", path)
	}
	// Only its owner can read it.
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*.part")
	if err != nil {
		return 0, kit.Fail("file", "name a file in a folder that exists and that you may write to", "cannot write the backup: %w", err)
	}
	defer func() {
		if err != nil {
			_ = errors.Join(f.Close(), os.Remove(f.Name()))
		}
	}()
	backup, size, err := c.Backup(ctx)
	if err != nil {
		return 0, err
	}
	defer backup.Close()
	if size, err = io.Copy(io.MultiWriter(f, &progress{total: size, a: a}), backup); err != nil {
		return 0, kit.Fail("backup", "run the command again", "the backup is incomplete, and was not kept: %w", err)
	}
	if err = errors.Join(f.Sync(), f.Close()); err == nil { // otherwise the former backup must stay
		err = errors.Join(os.Rename(f.Name(), path), datadir.SyncDir(filepath.Dir(path)))
	}
	if err != nil {
		return 0, kit.Fail("file", "", "cannot write the backup: %w", err)
	}
	return size, nil
}

// progress reports each tenth of what is copied, if there is much.
type progress struct {
	io.ReaderAt
	total int64
	done  atomic.Int64
	a     *kit.App
}

// muchData is from how many bytes on progress is reported.
const muchData = 100 << 20

func (p *progress) ReadAt(b []byte, at int64) (int, error) {
	n, err := p.ReaderAt.ReadAt(b, at)
	_, _ = p.Write(b[:n])
	return n, err
}

func (p *progress) Write(b []byte) (int, error) {
	now := p.done.Add(int64(len(b)))
	if tenth := now * 10 / max(p.total, 1); p.total >= muchData && tenth > (now-int64(len(b)))*10/p.total {
		p.a.Note("%d %% of %s", tenth*10, bytesText(uint64(p.total)))
	}
	return len(b), nil
}

const newAuthority = "a backup has no certificates. If another cluster made it, back ends and Prometheus that trust " +
	"that cluster's authority (--admin-node-cert) refuse this one: give them identity/ca.crt from a data folder of this cluster"

const noAudience = "this cluster refuses login tokens that name an audience (aud), which the former one may have accepted: " +
	"start every node with --client-audience, or with --client-audience any to accept all"

// refusesAudiences reports whether a node is known to refuse tokens that name an audience. The answer
// is only advice, so a failure must not prevent the restore.
func refusesAudiences(ctx context.Context, c *admin.Client) bool {
	overview, err := c.Overview(ctx)
	return err == nil && slices.ContainsFunc(overview.Nodes, func(n admin.NodeDetail) bool {
		return n.Detail != nil && n.Detail.RefusesAudiences
	})
}

func newRestoreCmd(a *kit.App) *cobra.Command {
	var replace bool
	c := &cobra.Command{
		Use: "restore FILE", Short: "Bring a backup into a new cluster", Args: kit.Args(1, "FILE"),
		Long: `Restore gives an empty cluster what "cluster backup" has written to FILE. API keys and login tokens
of the former cluster work again, until they expire. "cluster rotate client-key" ends those login
tokens. Clients that are connected have to log in again, which SDKs do by themselves.

The new cluster keeps its own certificate authority. Back ends that verify the admin API with the
former identity/ca.crt need the new one.

What was undone since the backup comes back: revoked API keys, lifted bans and forgotten users.

A damaged file changes nothing. Each node needs free disk space of three times the size of FILE.

With --replace, the cluster need not be empty. Its stored conversations are lost, and those of FILE
take their place. Its other API keys, bans and blocks stay. In the cluster that made the backup, --replace
brings back only the conversations, with the rules of "store keep". Clients stay connected. They do
not hear of messages that are gone.

The numbers of new messages jump, so that none comes twice.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := os.Open(args[0])
			if err != nil {
				return kit.Fail("file", "name a file that \"cluster backup\" has written", "cannot read the backup: %w", err)
			}
			defer f.Close()
			info, err := f.Stat()
			if err != nil {
				return err
			}
			if info.IsDir() {
				return kit.Fail("file", "name a file that \"cluster backup\" has written", "%s is a folder", args[0])
			}
			return a.FollowAdmin(cmd.Context(), func(ctx context.Context, c *admin.Client) error {
				if replace {
					if err := confirmReplace(ctx, a, c); err != nil {
						return err
					}
				}
				refuses := refusesAudiences(ctx, c)
				if err := c.Restore(ctx, &progress{ReaderAt: f, total: info.Size(), a: a}, info.Size(), replace); err != nil {
					return err
				}
				result := map[string]any{"restored": kit.Absolute(args[0]), "bytes": info.Size(), "warning": newAuthority}
				if refuses {
					result["login_warning"] = noAudience
				}
				return a.Answer(result, func() {
					a.Printf("the cluster has the content of %s\n", args[0])
					a.Note("warning: %s", newAuthority)
					if refuses {
						a.Note("warning: %s", noAudience)
					}
				})
			})
		},
	}
	c.Flags().BoolVar(&replace, "replace", false, "replace what a cluster has that is not empty")
	return c
}

// confirmReplace says what will be lost, and asks for a confirmation.
func confirmReplace(ctx context.Context, a *kit.App, c *admin.Client) error {
	st, err := c.StoreStatus(ctx)
	if err != nil {
		return err
	}
	most := uint64(0)
	for _, n := range st.Nodes {
		most = max(most, n.Changes)
	}
	if !a.Yes && most > 0 {
		a.Note("all stored conversations of this cluster, which had %d changes, will be lost for good", most)
	}
	return a.Confirm(ctx, "replace what this cluster has by the backup?")
}
