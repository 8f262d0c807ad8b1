package datadir

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"imroute/mesh/wire"
)

// The version in node.json stands for the whole folder: a program that knows less must not touch
// any file in it.
const (
	// versionShared is the version of formats 1 and 2. A folder keeps it for as long as the former
	// release may be started on it again.
	versionShared = 1
	// versionCurrent is the highest that this program reads. See Dir.CommitFormat.
	versionCurrent = 3
)

// checkVersion refuses the folder of a newer program. It assumes as little as it can about
// node.json, because that program may have changed the rest of the file.
func checkVersion(dir string) error {
	b, err := os.ReadFile(filepath.Join(dir, nodeFile))
	if err != nil {
		return nil //nolint:nilerr // loadNode reports it
	}
	var file checked
	var node struct {
		Version int `json:"version"`
	}
	if json.Unmarshal(b, &file) != nil || json.Unmarshal(file.Data, &node) != nil || node.Version <= versionCurrent {
		return nil //nolint:nilerr // loadNode reports damage
	}
	newer := fmt.Errorf("%w (the folder has format %d, this program reads up to %d)", wire.ErrNewer, node.Version, versionCurrent)
	if file.Sum != sum(file.Data) {
		return fmt.Errorf("%s is either %w, or it was %w", filepath.Join(dir, nodeFile), ErrDamaged, newer)
	}
	return fmt.Errorf("the data folder %s was %w", dir, newer)
}

// CommitFormat marks the folder with the current format, after which earlier releases refuse to
// open it. Call it once the cluster has agreed on what they cannot read. It may be called more than once.
func (d *Dir) CommitFormat() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.version == versionCurrent {
		return nil
	}
	b, err := encode(nodeJSON{versionCurrent, d.id, d.resetKey[:]})
	if err != nil {
		return err
	}
	if err := d.writeLocked(nodeFile, b); err != nil {
		return err
	}
	d.version = versionCurrent
	return nil
}
