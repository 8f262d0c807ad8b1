package embedded

import (
	"context"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"imroute/node/datadir"
	"imroute/node/internal/store"
)

// This file works out whether a disk has space for a new copy.

// incomingSize returns the size of the writer's copy. Without a writer, the largest copy may be the next.
func incomingSize(all []store.Copy) (size uint64) {
	for _, c := range all {
		if c.Writes {
			return c.Bytes
		}
		size = max(size, c.Bytes)
	}
	return size
}

// spaceNeeded returns the free space with which a new copy passes machine.checkSpaceFor, and leaves the reserve.
func (h *driver) spaceNeeded(all []store.Copy) uint64 {
	size := incomingSize(all)
	return size + max(h.Capacity.Reserve(), min(size, spaceAfterCopy)+h.Capacity.Reserve()/2)
}

// checkSpace refuses a new copy that would not even fit in place of the old one. The writer's files may still have
// deleted messages, so it is asked to compact them.
func (h *driver) checkSpace(ctx context.Context, all []store.Copy) error {
	need, free := h.spaceNeeded(all), h.FreeSpace()
	if free >= need {
		return nil
	}
	if datadir.LacksInodes(filepath.Dir(h.Dir)) {
		return fmt.Errorf("a new one needs free inodes: delete other files, or move %s to another disk", h.Dir)
	}
	old := h.oldBytes()
	if free+old >= need {
		return nil
	}
	if i := slices.IndexFunc(all, func(c store.Copy) bool { return c.Writes }); i >= 0 && free+old > h.Capacity.Reserve() {
		h.AskToCompact(ctx, all[i].Node.ID)
		return fmt.Errorf("a new one needs %d MiB of free disk space: free some, or delete messages with `imctl store keep`", (need-old)>>20+1)
	}
	return fmt.Errorf("a new one needs %d MiB of free disk space: free some, or enlarge the disk", (need-old)>>20+1)
}

// oldBytes returns the disk space that the node gains if it gives up its copy.
func (h *driver) oldBytes() (size uint64) {
	for _, folder := range append(h.deletableAside(), filepath.Join(h.Dir, logDir), filepath.Join(h.Dir, stateDir)) {
		_ = filepath.WalkDir(folder, func(_ string, entry fs.DirEntry, err error) error { // what cannot be read gains nothing
			if err == nil {
				if info, err := entry.Info(); err == nil {
					size += uint64(info.Size())
				}
			}
			return nil
		})
	}
	return size
}
