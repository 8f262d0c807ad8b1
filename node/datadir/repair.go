package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
)

// The small files of a member exist three times: under their names, in memory, and together in copiesFile.
// Memory restores them while the node runs, and Open loads it from copiesFile. A write returns only after both
// files have the new content, so a restored file has everything that the node has relied on. The other nodes
// could not help instead: a node needs these files to prove to them who it is. The file is JSON. It
// is named like a key, so that an archive which leaves out the keys leaves it out too.
const copiesFile = identityDir + "/copies.key"

// contents has what each protected file should hold; nil: it should not exist.
type contents struct {
	of       map[Secret][]byte
	restored []string // paths that Repair has not returned yet
}

// Protect keeps copies of the JSON files and of these secrets, for Repair. Call it once they are known
// to be sound. Later writes keep the copies up to date, also those of later processes.
func (d *Dir) Protect(secrets ...Secret) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := map[Secret][]byte{}
	for _, s := range append([]Secret{nodeFile, bootFile, membersFile, recoveredFile, leavingFile}, secrets...) {
		b, err := os.ReadFile(d.SecretPath(s))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		all[s] = b
	}
	d.protected.of = all
	return d.saveCopiesLocked()
}

// rememberLocked notes the new content of a file, if that is protected; nil: it has none.
func (d *Dir) rememberLocked(name string, content []byte) error {
	s := Secret(filepath.ToSlash(name))
	if was, ok := d.protected.of[s]; !ok || bytes.Equal(was, content) {
		return nil
	}
	d.protected.of[s] = bytes.Clone(content)
	return d.saveCopiesLocked()
}

// saveCopiesLocked writes copiesFile, unless that is up to date.
func (d *Dir) saveCopiesLocked() error {
	want, err := encode(d.protected.of)
	if err != nil || len(d.protected.of) == 0 {
		return err
	}
	if found, _ := os.ReadFile(d.SecretPath(copiesFile)); bytes.Equal(found, want) { // an unreadable file is replaced
		return nil
	}
	if err := mkdir(filepath.Join(d.path, identityDir)); err != nil {
		return err
	}
	return d.writeLocked(filepath.FromSlash(copiesFile), want)
}

// restoreJSON loads the copies, and restores the JSON files that cannot be read. A file that can be read
// wins, because an earlier release may have written it, which knows no copies.
func (d *Dir) restoreJSON() {
	var copies map[Secret][]byte
	if _, err := d.load(filepath.FromSlash(copiesFile), &copies, ""); err != nil {
		return // Protect makes new ones
	}
	maps.DeleteFunc(copies, func(s Secret, _ []byte) bool { return !filepath.IsLocal(string(s)) })
	d.protected.of = copies
	d.restoreLocked(func(s Secret, found []byte) bool {
		return filepath.Ext(string(s)) != ".json" || s == leavingFile && found == nil || decode(found, new(json.RawMessage)) == nil
	})
}

// Repair writes those protected files anew that are missing or have changed. It skips a file if its
// content is accepted, which is nil for a file that cannot be read. It returns the paths of the files
// that were restored since the last call, or by Open. Verify reports the damage that remains.
func (d *Dir) Repair(accepted func(Secret, []byte) bool) (repaired []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.restoreLocked(accepted)
	_ = d.saveCopiesLocked() // the next start needs them only after further damage
	repaired, d.protected.restored = d.protected.restored, nil
	return repaired
}

func (d *Dir) restoreLocked(accepted func(Secret, []byte) bool) {
	for s, want := range d.protected.of {
		path := d.SecretPath(s)
		found, err := os.ReadFile(path)
		if errors.Is(err, os.ErrPermission) { // an operator may have replaced it as another user
			continue
		}
		if err != nil {
			found = nil
		}
		if want == nil || bytes.Equal(found, want) || accepted(s, found) {
			continue
		}
		if mkdir(filepath.Dir(path)) == nil && d.writeLocked(filepath.FromSlash(string(s)), want) == nil {
			d.protected.restored = append(d.protected.restored, path)
		}
	}
}
