package raftgroup

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

// syncsFolders tells whether a system can sync a folder. Windows refuses that without special
// rights. It is not needed there either, because NTFS journals the changes of a folder.
func syncsFolders(goos string) bool { return goos != "windows" }

// syncDir makes a rename or a new file in dir survive a power loss.
func syncDir(dir string) error {
	if !syncsFolders(runtime.GOOS) {
		return nil
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// segmentFS returns the file system for segments on a system.
func segmentFS(goos string, files types.VFS) types.VFS {
	if syncsFolders(goos) {
		return files
	}
	return noFolderSync{files}
}

// osSegments is the file system for segments on this system.
func osSegments() types.VFS { return segmentFS(runtime.GOOS, fs.New()) }

// noFolderSync replaces the two methods with which raft-wal syncs a folder (its issue 42).
type noFolderSync struct{ types.VFS }

func (noFolderSync) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := os.OpenFile(filepath.Join(dir, name), os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := f.Truncate(int64(size)); err != nil { // NTFS reserves the room
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (noFolderSync) Delete(dir, name string) error { return os.Remove(filepath.Join(dir, name)) }
