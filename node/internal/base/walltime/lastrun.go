package walltime

import (
	"io/fs"
	"os"
	"time"
)

// LastWritten returns the latest time at which a file below dir was changed. It skips what it cannot read.
func LastWritten(dir string) (last time.Time) {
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
