package kit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"imroute/cli/internal/owner"
	"imroute/node/datadir"
	"imroute/node/textfile"
)

// This file changes a file that belongs to the operator, and that running programs read.

// EditFile replaces a file by what change makes of its content, in one step. The file keeps its owner and
// permissions, and a link to it stays a link. A missing file counts as empty, and is created for its owner only.
//
// The new content is written to FILE.lock, which only one editor can create. Another waits for at most patience.
func EditFile(ctx context.Context, path string, patience time.Duration, change func([]byte) ([]byte, error)) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	user := owner.Of(path)
	next, err := claimFile(ctx, path+".lock", patience)
	if err != nil {
		return err
	}
	err = datadir.Replace(path, next, func() error { return fillFile(next, path, change) })
	return errors.Join(err, user.Restore())
}

func claimFile(ctx context.Context, lock string, patience time.Duration) (*os.File, error) {
	deadline := time.Now().Add(patience)
	for {
		f, err := os.OpenFile(lock, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if !errors.Is(err, fs.ErrExist) {
			return f, err
		}
		if time.Now().After(deadline) {
			return nil, Fail("locked", "if no other imctl is editing the file, remove "+lock, "%s exists", lock)
		}
		if err := Pause(ctx, 10*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

func fillFile(next *os.File, path string, change func([]byte) ([]byte, error)) error {
	var text []byte
	former, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case !former.Mode().IsRegular():
		return fmt.Errorf("%s is not a file", path)
	default:
		if text, err = textfile.ReadBytes(path, textfile.MaxAccountsFile); err != nil {
			return err
		}
		if err := errors.Join(keepOwner(next, former), next.Chmod(former.Mode().Perm())); err != nil {
			return fmt.Errorf("cannot keep the owner and permissions of %s: %w", path, err)
		}
	}
	if text, err = change(text); err != nil {
		return err
	}
	_, err = next.Write(text)
	return err
}
