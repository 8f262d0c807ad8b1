package walltime

import (
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// runFile is the file of a data folder that a node rewrites every second, and when it stops.
const runFile = "lock"

// NoteRun must follow each such write but that of an orderly stop. It dates the file by the cluster's time if the
// machine's clock is behind, so that a second power cut finds the same evidence as the first.
func NoteRun(dir string, now time.Time) {
	if time.Until(now.Round(0)) > tolerance {
		_ = os.Chtimes(filepath.Join(dir, runFile), now, now) // the machine's time is the next best
	}
}

// LastRun returns when a node last ran in a data folder, or the zero time. Other files count only if the clock
// was not set then, because they may date from a time when it was ahead.
func LastRun(dir string) (last time.Time) {
	if info, err := os.Stat(filepath.Join(dir, runFile)); err == nil && IsSet(info.ModTime()) {
		return info.ModTime()
	}
	_ = fs.WalkDir(os.DirFS(dir), ".", func(_ string, entry fs.DirEntry, err error) error {
		if err == nil {
			if info, err := entry.Info(); err == nil && info.ModTime().After(last) {
				last = info.ModTime()
			}
		}
		return nil
	})
	return last
}
