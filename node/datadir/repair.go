package datadir

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
)

// contents has what each protected file should hold, by its name.
type contents struct{ of map[string][]byte }

// Protect keeps the content of the JSON files and of these secrets in memory, for Repair. Call it
// once they are known to be sound. Later writes keep that content up to date.
func (d *Dir) Protect(secrets ...Secret) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range append([]Secret{nodeFile, bootFile, membersFile, recoveredFile, leavingFile}, secrets...) {
		b, err := os.ReadFile(d.SecretPath(s))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		d.protected.of[filepath.FromSlash(string(s))] = b
	}
	return nil
}

// rememberLocked notes the new content of a file, if that is protected; nil: it has none.
func (d *Dir) rememberLocked(name string, content []byte) {
	if _, ok := d.protected.of[name]; ok {
		d.protected.of[name] = bytes.Clone(content)
	}
}

// Repair writes those protected files anew that are missing or have changed, and returns their paths.
// It spares a file whose new content is accepted. Verify reports the damage that remains.
func (d *Dir) Repair(accepted func(Secret, []byte) bool) (repaired []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for name, want := range d.protected.of {
		path := filepath.Join(d.path, name)
		found, err := os.ReadFile(path)
		if want == nil || err == nil && (bytes.Equal(found, want) || accepted(Secret(filepath.ToSlash(name)), found)) {
			continue
		}
		if mkdir(filepath.Dir(path)) == nil && d.writeLocked(name, want) == nil {
			repaired = append(repaired, path)
		}
	}
	return repaired
}
