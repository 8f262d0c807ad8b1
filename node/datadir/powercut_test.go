package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A power cut keeps the renames of the mark, and leaves an old text of any length in the lock file.
func TestPowerCutIsNoCopy(t *testing.T) {
	path := t.TempDir()
	lock := filepath.Join(path, lockFile)
	d := mustOpen(t, path)
	old, err := os.ReadFile(lock)
	if err != nil {
		t.Fatal(err)
	}
	old = append(old, 0, 0)
	for length := range len(old) + 1 {
		err := errors.Join(d.Tick(), d.Tick(), d.Close(), os.WriteFile(lock, old[:length], 0o600))
		if length%2 == 0 { // the mark also keeps a former name
			err = errors.Join(err, os.Link(d.markPath(d.marked), d.markPath(1)))
		}
		if err != nil {
			t.Fatal(err)
		}
		d = mustOpen(t, path)
		if err := d.CheckCopy(); err != nil {
			t.Fatalf("with %q in the lock file: %v", old[:length], err)
		}
	}
}
