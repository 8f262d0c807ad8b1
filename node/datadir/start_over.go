package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// memberFiles are what the parts of a node keep of one membership. Other files stay when a node starts over,
// because operators put their own beside them.
var memberFiles = []string{
	raftDir, raftDir + ".damaged", "history", "history.old", "history.backup", "backup.tmp", identityDir, secretsDir,
	recoveredFile, leavingFile, membersFile, string(GivenUp), string(Founded), string(Left),
	"forced.txt", "former-role.txt", "restoring.txt", "restored.json", "backups.json", "corrections.json", "agreed-time.json",
}

// StartOver deletes the state of a former member, and gives the folder a new id. Call it before anything else
// uses the folder. The old id stays until the state is gone, so the caller can tell that it must retry an
// interrupted call.
func (d *Dir) StartOver() error {
	d.mu.Lock()
	d.protected.of, d.boot, d.fenced, d.upgraded = nil, 0, 0, false
	d.mu.Unlock()
	d.sameLock.Store(false)
	var err error
	for _, name := range memberFiles {
		err = errors.Join(err, os.RemoveAll(filepath.Join(d.path, name)))
	}
	if err = errors.Join(err, d.makeFolders(), SyncDir(d.path)); err != nil {
		return fmt.Errorf("delete the state of the former member: %w", err)
	}
	return d.newIdentity()
}
