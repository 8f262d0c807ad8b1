package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// Verify reads the small files that a member needs for its next start. Its error wraps ErrDamaged if
// one is missing, is unreadable or has a wrong checksum. Secrets have no checksum.
func (d *Dir) Verify() error {
	d.mu.Lock() // Windows cannot replace a file that is being read
	defer d.mu.Unlock()
	for _, name := range []string{nodeFile, bootFile, membersFile, string(NodeCert), string(NodeKey), string(CACert)} {
		path := filepath.Join(d.path, name)
		b, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, os.ErrNotExist) && !errors.Is(err, syscall.EIO) && !errors.Is(err, syscall.EISDIR) {
			return err
		}
		if err == nil && filepath.Ext(name) == ".json" {
			err = decode(b, new(json.RawMessage))
		}
		if err != nil {
			return fmt.Errorf("%s is %w: %w", path, ErrDamaged, err)
		}
	}
	return nil
}
