package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

var (
	// ErrInUse: another process, or another Dir of this one, has the folder open.
	ErrInUse = errors.New("the data folder is in use")
	// ErrDamaged: a file is not what was written.
	ErrDamaged = errors.New("damaged")
	// ErrIncomplete: the folder has a node's state, but not the file that names the node.
	ErrIncomplete = errors.New("the data folder is incomplete")
	// ErrForeign: the folder has files, but none of a node.
	ErrForeign = errors.New("not a data folder")
	// ErrGone: the open folder was deleted or moved.
	ErrGone = errors.New("the data folder was deleted or moved while the node ran; put it back. If it is lost, remove this node " +
		"(imctl node remove) and let it join again as a new member. If no other node is left, restore a backup into a new cluster")
	// ErrCopied: the folder was copied while its node ran, or older files were copied into it.
	ErrCopied = errors.New("the data folder is a copy, or older files were copied into it: it may lack what the node promised since; " +
		"start the node with its original folder, and only then delete the copy. If the original is lost and the other nodes work, " +
		"remove the node (imctl node remove), and let it join again with a new folder, --join and a token. " +
		"If it is the only node, or most voters are lost, imctl raft recover continues with the copy")
	// ErrMissing: the file was never written.
	ErrMissing = errors.New("is not there")
	// ErrLocked: another process, or another open file of this one, holds the lock.
	ErrLocked = errors.New("locked by another process")
)

// acquire takes the lock. The file is never removed: a process that has just opened it would then
// lock a file without a name, next to the new one.
func acquire(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open the data folder's lock: %w", err)
	}
	if err := Lock(f); err != nil {
		if errors.Is(err, ErrLocked) {
			err = fmt.Errorf("%w: %s is held by %s; stop that process, or choose another folder", ErrInUse, filepath.Dir(path), holder(path))
		} else {
			err = fmt.Errorf("lock the data folder: %s: %w", path, err)
		}
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// note is the content of the lock file.
type note struct {
	pid     int    // of the process that has the lock; 0: the last one ended in order
	created int64  // when the file was created; no program can choose that time
	mark    uint64 // see Dir.Tick
}

// readNote returns the zero note for a file that says nothing. An older version wrote only the pid.
func readNote(path string) (n note) {
	if b, err := os.ReadFile(path); err == nil {
		if _, err := fmt.Sscan(string(b), &n.pid, &n.created, &n.mark); err != nil {
			n.created = 0 // a power cut can leave the text of one note with the length of another
		}
	}
	return n
}

func (n note) write(f *os.File) error {
	b := fmt.Appendln(nil, n.pid, n.created, n.mark)
	if _, err := f.WriteAt(b, 0); err != nil {
		return fmt.Errorf("write %s: %w", f.Name(), err)
	}
	return f.Truncate(int64(len(b)))
}

// holder describes the process that wrote the lock file last.
func holder(path string) string {
	switch pid := readNote(path).pid; {
	case pid == 0:
		return "another process"
	case pid == os.Getpid():
		return fmt.Sprintf("this process (pid %d)", pid)
	default:
		return fmt.Sprintf("the process with pid %d", pid)
	}
}
