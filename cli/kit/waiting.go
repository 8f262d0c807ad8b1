package kit

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"imroute/cli/internal/owner"
	"imroute/node/datadir"
)

// This file leads "imctl doctor" to a node on this machine that still waits for its cluster.
// Such a node has no admin API and is in no context, but notes its reason in its data folder.

const (
	suffix      = ".waiting"              // of a file beside the context file, which names a data folder
	serviceData = "/var/lib/imroute/data" // of the packages and the printed unit
	usualStart  = 2 * time.Second
	staleAfter  = time.Minute // a node that still waits has renewed its note by then
)

// PublishWaiting names the data folder beside the context file until ctx ends. Failures only cost the
// user a --data flag, and are ignored.
func PublishWaiting(ctx context.Context, contextFile, data string) {
	if contextFile == "" || Pause(ctx, usualStart) != nil {
		return
	}
	path := contextFile + suffix
	user := owner.Of(path)
	_ = os.MkdirAll(filepath.Dir(path), 0o700)
	_ = datadir.WriteFileAtomic(path, []byte(Absolute(data)), 0o600)
	_ = user.Restore()
	<-ctx.Done()
	_ = os.Remove(path)
}

// FindWaiting returns the data folder of a node that waits, and its reason. It tries data first. Both
// results are empty if no node waits.
func FindWaiting(contextFile, data string) (folder, why string) {
	folders := []string{data}
	if published, err := ReadFile(contextFile + suffix); err == nil {
		folders = append(folders, string(published))
	}
	for _, folder := range append(folders, serviceData) {
		path := filepath.Join(folder, string(datadir.Waiting))
		if info, err := os.Stat(path); err != nil || time.Since(info.ModTime()) > staleAfter {
			continue
		}
		if note, err := ReadFile(path); err == nil {
			return folder, strings.TrimSpace(string(note))
		}
	}
	return "", ""
}
