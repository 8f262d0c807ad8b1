package embedded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/node/clock"
	"imroute/node/datadir"
	"imroute/node/internal/history"
)

// This file keeps the files of damaged copies.

const (
	asidePrefix = "damaged-"
	// asideLasts is how long they stay beside a sound copy. They have texts that users delete.
	asideLasts = 24 * time.Hour
)

// checkSpace refuses a new copy that would use the reserve, which stops the whole store. A copy
// arrives packed, and is unpacked.
func (h *home) checkSpace(others []history.Copy) error {
	var size uint64
	for _, c := range others {
		size = max(size, c.Bytes)
	}
	if free, err := datadir.Free(h.Dir); err == nil && free < 2*size+h.Reserve {
		return fmt.Errorf("a new one needs free disk space of twice its size plus %d MiB: free some, or move %s to another disk", h.Reserve>>20, h.Dir)
	}
	return nil
}

// setAside moves the closed copy into a new folder. If the process ends before a new copy has begun,
// the next one misses the log, and repeats all steps.
func (h *home) setAside() error {
	if err := h.NoteMember(); err != nil {
		return err
	}
	if err := os.MkdirAll(h.Dir, 0o700); err != nil {
		return err
	}
	aside, err := moveAside(h.Dir, asidePrefix, logDir, stateDir)
	if err != nil {
		return fmt.Errorf("its files cannot be set aside: %w", err)
	}
	h.soundSince = 0
	h.Log.Warn("the damaged copy of the stored conversations is set aside; fetching a new one", "file", aside)
	return nil
}

// moveAside moves those parts of dir that exist into a new folder there, in their order.
func moveAside(dir, prefix string, parts ...string) (string, error) {
	aside, err := os.MkdirTemp(dir, prefix)
	if err != nil {
		return "", err
	}
	for _, part := range parts {
		err := os.Rename(filepath.Join(dir, part), filepath.Join(aside, part))
		if err == nil {
			err = errors.Join(syncFolder(vfs.Default, aside), syncFolder(vfs.Default, dir))
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			_ = os.Remove(aside) // only if it is empty
			return "", err
		}
	}
	return aside, nil
}

// aside lists the folders that setAside has made.
func (h *home) aside() (folders []string) {
	entries, _ := os.ReadDir(h.Dir) // a node without a copy has no folder
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), asidePrefix) {
			folders = append(folders, filepath.Join(h.Dir, e.Name()))
		}
	}
	return folders
}

// tidyAside deletes them after asideLasts, or when the disk is short of space. That needs a majority
// of sound copies, as setting them aside did.
func (h *home) tidyAside(ctx context.Context) {
	folders := h.aside()
	h.replaced.Store(len(folders) > 0)
	h.soundSince = cmp.Or(h.soundSince, clock.Now())
	if len(folders) == 0 || clock.Now()-h.soundSince < asideLasts && h.HasRoom(0) {
		return
	}
	if _, err := h.soundMajority(h.Survey(ctx)); err != nil {
		return
	}
	for _, folder := range folders {
		if err := os.RemoveAll(folder); err != nil {
			h.Seldom.Write(slog.LevelWarn, "aside", "the files of a damaged copy cannot be deleted", "err", err)
		}
	}
}
