package ops

import (
	"context"
	"errors"
	"io"
	"os"

	"filippo.io/age"
	"github.com/spf13/pflag"

	"imroute/cli/internal/backups"
	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
)

// stdio stands for the standard input or output in place of a file.
const stdio = "-"

// fullName returns the name of a backup for JSON.
func fullName(file string) string {
	if file == stdio || backups.IsS3(file) {
		return file
	}
	return kit.Absolute(file)
}

func s3Flags(a *kit.App, f *pflag.FlagSet, o *backups.Options) {
	o.Env = a.Env
	flagkind.Text(f, &o.Endpoint, "s3-endpoint", "", backups.EndpointUsage)
	flagkind.Text(f, &o.Addressing, "s3-addressing", "", backups.AddressingUsage)
}

// backupSource reads a backup from a file, the standard input or S3.
type backupSource struct {
	*kit.App
	s3           backups.Options
	identityFile string

	// set by open
	identities []age.Identity
	content    io.Reader
	size       int64 // negative: unknown
	cleanups   []func()
}

func (s *backupSource) flags(f *pflag.FlagSet) {
	flagkind.File(f, &s.identityFile, "identity", "file with the private key of an encrypted backup")
	s3Flags(s.App, f, &s.s3)
}

// open must be followed by close, even if it fails.
func (s *backupSource) open(ctx context.Context, file string) (err error) {
	if s.identities, err = backups.Identities(s.identityFile); err != nil {
		return kit.Usage("", "--identity: %w", err)
	}
	content, size, err := s.get(ctx, file)
	if err != nil {
		return kit.Fail("file", `name a file that "cluster backup" has written, or one that "backup list PLACE" shows`,
			"cannot read the backup: %w", err)
	}
	s.content, s.size = content, size
	s.cleanups = append(s.cleanups, func() { _ = content.Close() })
	return nil
}

func (s *backupSource) get(ctx context.Context, file string) (io.ReadCloser, int64, error) {
	switch {
	case file == stdio && s.IO.InTTY:
		return nil, 0, errors.New("the standard input is a terminal")
	case file == stdio:
		return io.NopCloser(s.IO.In), -1, nil
	case !backups.IsS3(file):
		return backups.OpenFile(file)
	}
	place, name, err := backups.OpenObject(file, s.s3)
	if err != nil {
		return nil, 0, err
	}
	s.cleanups = append(s.cleanups, place.Close)
	return place.Get(ctx, name)
}

func (s *backupSource) close() {
	for _, cleanup := range s.cleanups {
		cleanup()
	}
}

// plain returns the decrypted backup, which can be read repeatedly, and its size.
func (s *backupSource) plain(ctx context.Context) (_ io.ReaderAt, size int64, err error) {
	file, isFile := s.content.(*os.File)
	if size = s.size; !isFile || size < 0 {
		if file, size, err = s.download(ctx); err != nil {
			return nil, 0, kit.Fail("file", "nothing was changed. The backup needs free space in the folder that TMPDIR names",
				"cannot fetch the backup: %w", err)
		}
	}
	plain, size, err := backups.Unseal(file, size, s.identities)
	if err != nil {
		return nil, 0, kit.Fail("backup", "nothing was changed", "%v", err)
	}
	return plain, size, nil
}

// download copies the backup to a temporary file, still encrypted. An upload needs its size, and may have
// to begin again at another node.
func (s *backupSource) download(ctx context.Context) (*os.File, int64, error) {
	const pattern = "imroute-restore-*"
	file, err := os.CreateTemp("", pattern)
	if err != nil { // in a container, only the working folder may be writable
		if file, err = os.CreateTemp(".", pattern); err != nil {
			return nil, 0, err
		}
	}
	_ = os.Remove(file.Name()) // so that a kill leaves nothing; Windows refuses until it is closed
	s.cleanups = append(s.cleanups, func() { _, _ = file.Close(), os.Remove(file.Name()) })
	meter := &progress{a: s.App, doing: "fetching", total: s.size}
	defer meter.end()
	size, err := kit.WithContext(ctx, func() (int64, error) { return io.Copy(io.MultiWriter(file, meter), s.content) })
	return file, size, err
}
