package backups

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"filippo.io/age"

	"imroute/cli/kit"
)

// Archive implements node.BackupPlace. Its calls return when their context ends, even if a network disk hangs.
type Archive struct {
	Place      Place
	Recipients []age.Recipient // none: backups are not encrypted
}

func (a *Archive) List(ctx context.Context, cluster string) ([]time.Time, error) {
	return kit.WithContext(ctx, func() (times []time.Time, _ error) {
		if folder, ok := a.Place.(Folder); ok {
			if err := folder.CheckIntended(); err != nil {
				return nil, err
			}
			if err := os.MkdirAll(folder.Dir, 0o700); err != nil {
				return nil, err
			}
		}
		entries, err := List(ctx, a.Place, cluster)
		for _, e := range entries {
			times = append(times, e.Made)
		}
		return times, err
	})
}

func (a *Archive) Save(ctx context.Context, cluster string, at time.Time, backup io.Reader, size int64) error {
	return within(ctx, func() error {
		a.Place.tidy(ctx, namePrefix+cluster)
		name, sent := nameOf(cluster, at, len(a.Recipients) > 0), sha256.New()
		_, err := Seal(backup, a.Recipients, func(sealed io.Reader) error {
			return a.Place.Put(ctx, name, io.TeeReader(sealed, sent), size)
		})
		if err != nil {
			return err
		}
		switch stored, err := a.readBack(ctx, name); {
		case err != nil: // the file may be whole, so it stays
			return fmt.Errorf("the backup was written, but cannot be read back: %w", err)
		case !bytes.Equal(stored, sent.Sum(nil)):
			_ = a.Place.Remove(ctx, name) // it must not count among those to keep
			return fmt.Errorf("the backup failed its check: %s differs from what was written", a.Place.Path(name))
		}
		return nil
	})
}

const forkNote = `A copied or recovered data folder has made backups here under the id of its original.
While this file exists, --restore-from needs the name of one backup.
Delete it once all backups with this id are of the cluster that you would restore.
`

// MarkFork implements node.BackupForkMarker.
func (a *Archive) MarkFork(ctx context.Context, cluster string) error {
	return within(ctx, func() error {
		if forked, err := isForked(ctx, a.Place, cluster); forked || err != nil { // a bucket may forbid overwriting
			return err
		}
		return a.Place.Put(ctx, forkName(cluster), strings.NewReader(forkNote), int64(len(forkNote)))
	})
}

// readBack returns the hash of a stored backup. That needs no private key, and Seal has checked the content.
func (a *Archive) readBack(ctx context.Context, name string) ([]byte, error) {
	content, _, err := a.Place.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	stored := sha256.New()
	_, err = io.Copy(stored, content)
	return stored.Sum(nil), err
}

func (a *Archive) Remove(ctx context.Context, cluster string, at time.Time) error {
	return within(ctx, func() error {
		entries, err := List(ctx, a.Place, cluster) // it may be encrypted or not
		for _, e := range entries {
			if e.Made.Equal(at) {
				err = errors.Join(err, a.Place.Remove(ctx, e.Name))
			}
		}
		return err
	})
}

func within(ctx context.Context, f func() error) error {
	_, err := kit.WithContext(ctx, func() (struct{}, error) { return struct{}{}, f() })
	return err
}
