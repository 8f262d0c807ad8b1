package raftgroup

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"imroute/mesh/wire"
)

// folderVersion is the version of the folder as a whole: the keys in raft.db, the checksum around
// an entry, the list of segments and their files. It does not cover what the state machine puts
// into entries and snapshots. A folder without keyVersion has version 1.
const (
	folderVersion = 1
	keyVersion    = "FolderVersion"
)

// writeVersion marks a new folder.
func writeVersion(b db) error {
	return b.Set([]byte(keyVersion), sealValue(keyVersion, binary.BigEndian.AppendUint64(nil, folderVersion)))
}

// checkVersion refuses the folder of a newer program. It must run before anything else in the
// folder is read or cleaned up.
func checkVersion(b db) error {
	v, err := b.Get([]byte(keyVersion))
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return nil
	}
	if err == nil {
		v, err = openValue(keyVersion, v)
	}
	switch {
	case err != nil:
		return fmt.Errorf("its version: %w", err)
	case len(v) < 8:
		return fmt.Errorf("%w: its version has %d bytes", ErrDamaged, len(v))
	case binary.BigEndian.Uint64(v) > folderVersion:
		return newer("the folder", binary.BigEndian.Uint64(v), folderVersion)
	}
	return nil
}

func newer(what string, found, known uint64) error {
	return fmt.Errorf("%s has version %d, and this program reads up to %d: %w", what, found, known, wire.ErrNewer)
}

// advise adds what to do about a file that cannot be used. A newer program's file is intact, and
// its error has the advice already.
func advise(err error) error {
	if errors.Is(err, wire.ErrNewer) || strings.HasSuffix(err.Error(), Advice) {
		return err
	}
	return fmt.Errorf("%w; %s", err, Advice)
}
