package embedded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/node/internal/base/clock"
)

// This file keeps the files of damaged copies.

const (
	asidePrefix    = "damaged-"
	salvagedPrefix = "salvaged-" // of files that a recovery could not use; only an operator deletes them
	// keptPrefix marks a whole copy among those. It may be the last one, so a later recovery can take it back.
	keptPrefix = salvagedPrefix + asidePrefix
	// asideLasts is how long the files of setAside stay beside a sound copy. They have texts that users delete.
	asideLasts = 24 * time.Hour
)

// setAside moves the closed copy into a new folder. If the process ends before a new copy has begun,
// the next one misses the log, and repeats all steps.
func (h *driver) setAside() error {
	if !h.WasMember() { // a full disk would refuse a second write
		if err := h.RecordMember(); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(h.Dir, 0o700); err != nil {
		return err
	}
	aside, err := moveAside(h.Dir, asidePrefix, logDir, stateDir)
	if err != nil {
		return fmt.Errorf("its files cannot be set aside: %w", err)
	}
	h.soundSince = 0
	h.Log.Warn("the old replica of the stored conversations is set aside; fetching a new one", "file", aside)
	return nil
}

// moveAside moves those parts of dir that exist into a new folder there, in their order.
func moveAside(dir, prefix string, parts ...string) (string, error) {
	aside, err := os.MkdirTemp(dir, prefix)
	if err != nil {
		return "", err
	}
	if err := moveParts(dir, aside, parts...); err != nil {
		_ = os.Remove(aside) // only if it is empty
		return "", err
	}
	return aside, nil
}

func moveParts(from, to string, parts ...string) error {
	for _, part := range parts {
		err := os.Rename(filepath.Join(from, part), filepath.Join(to, part))
		if err == nil {
			err = errors.Join(syncFolder(vfs.Default, to), syncFolder(vfs.Default, from))
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}

// keepAside keeps the folders that setAside has made from tidyAside. The majority that had their
// messages may be lost.
func keepAside(dir string) error {
	for _, folder := range listAside(dir, asidePrefix) {
		if err := os.Rename(folder, filepath.Join(dir, salvagedPrefix+filepath.Base(folder))); err != nil {
			return err
		}
		if err := syncFolder(vfs.Default, dir); err != nil {
			return err
		}
	}
	return nil
}

// hasDamagedSegment reports whether store.Recover has kept a damaged segment in the log of a copy.
func hasDamagedSegment(dir string) bool {
	entries, _ := os.ReadDir(filepath.Join(dir, logDir)) // a copy may lack its log
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool { return strings.HasSuffix(e.Name(), ".damaged") })
}

// listAside returns the folders with this prefix, the oldest first.
func listAside(dir, prefix string) []string {
	entries, _ := os.ReadDir(dir) // a node without a copy has no folder
	changed := map[string]time.Time{}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), prefix) {
			continue
		}
		if info, err := e.Info(); err == nil {
			changed[filepath.Join(dir, e.Name())] = info.ModTime()
		}
	}
	return slices.SortedFunc(maps.Keys(changed), func(a, b string) int { return changed[a].Compare(changed[b]) })
}

// recordAside sets Status.Replaced, which keeps the nodes from founding an empty store.
func (h *driver) recordAside() {
	h.replaced.Store(len(listAside(h.Dir, asidePrefix))+len(listAside(h.Dir, keptPrefix)) > 0)
}

// tidyAside deletes the folders of setAside after asideLasts, or when the disk is short of space. That
// needs a majority of sound copies, as setting them aside did. It deletes nothing that a recovery has kept.
func (h *driver) tidyAside(ctx context.Context) {
	h.recordAside()
	h.soundSince = cmp.Or(h.soundSince, clock.Now())
	due := clock.Now()-h.soundSince >= asideLasts || !h.MayGrow(0)
	if due && len(h.deletableAside()) > 0 && h.Redundancy.CopiesSuffice(h.Survey(ctx)) {
		h.deleteAside()
	}
}

func (h *driver) deletableAside() []string {
	return slices.DeleteFunc(listAside(h.Dir, asidePrefix), hasDamagedSegment)
}

func (h *driver) deleteAside() {
	for _, folder := range h.deletableAside() {
		if err := os.RemoveAll(folder); err != nil {
			h.Seldom.Write(slog.LevelWarn, "aside", "the files of a damaged replica cannot be deleted", "err", err)
		}
	}
}
