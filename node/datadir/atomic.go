package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
)

// tmpSuffix marks an incomplete file, which the next write replaces.
const tmpSuffix = ".tmp"

// WriteFileAtomic replaces path by a file with this content and mode. Once it returns nil, the
// content survives a power loss. If it fails, or the power does, path has either the old or the new
// content. The folder must exist. Do not call it twice for one path at the same time.
func WriteFileAtomic(path string, content []byte, mode os.FileMode) error {
	next, err := createAnew(path+tmpSuffix, mode)
	if err == nil {
		err = Replace(path, next, func() error {
			_, err := next.Write(content)
			return err
		})
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// createAnew removes an old file first, so that the new one has the right mode from the beginning.
func createAnew(path string, mode os.FileMode) (*os.File, error) {
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
}

// Replace calls fill to write next, a new file in the folder of path, and then renames next to path.
// It has the guarantees of WriteFileAtomic. It closes next, and removes it after an error.
func Replace(path string, next *os.File, fill func() error) error {
	err := fill()
	if err == nil {
		err = next.Sync()
	}
	err = cmp.Or(err, next.Close()) // Windows cannot rename or remove an open file
	if err == nil {
		err = os.Rename(next.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(next.Name()))
	}
	return SyncDir(filepath.Dir(path))
}

// mkdir creates a folder that only its owner may enter, and makes its name survive a power loss.
func mkdir(path string) error {
	err := os.Mkdir(path, 0o700)
	if errors.Is(err, os.ErrExist) {
		if st, err := os.Stat(path); err != nil || !st.IsDir() {
			return fmt.Errorf("%s is not a folder", path)
		}
		return nil
	}
	if err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// mkdirAll is mkdir for path and all its parents.
func mkdirAll(path string) error {
	if parent := filepath.Dir(path); parent != path {
		if _, err := os.Stat(parent); errors.Is(err, os.ErrNotExist) {
			if err := mkdirAll(parent); err != nil {
				return err
			}
		}
	}
	return mkdir(path)
}

// SyncDir makes a rename or a new name in dir survive a power loss. NTFS journals changes of a
// folder, and flushing a folder needs special rights there.
func SyncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
