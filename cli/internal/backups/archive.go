package backups

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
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
		if err := a.compare(ctx, name, sent.Sum(nil)); err != nil {
			_ = a.Place.Remove(ctx, name) // it must not count among those to keep
			return fmt.Errorf("the backup failed its check: %w", err)
		}
		return nil
	})
}

// compare reads a backup back. That needs no private key, and Seal has checked the content.
func (a *Archive) compare(ctx context.Context, name string, sent []byte) error {
	content, _, err := a.Place.Get(ctx, name)
	if err != nil {
		return err
	}
	defer content.Close()
	stored := sha256.New()
	if _, err := io.Copy(stored, content); err != nil {
		return fmt.Errorf("%s: %w", a.Place.Path(name), err)
	}
	if !bytes.Equal(stored.Sum(nil), sent) {
		return fmt.Errorf("%s differs from what was written", a.Place.Path(name))
	}
	return nil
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
