package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"imroute/mesh/wire"
)

const (
	lockFile      = "lock"
	nodeFile      = "node.json"
	bootFile      = "boot.json"
	membersFile   = "members.json"
	recoveredFile = "recovered.json"
	leavingFile   = "leaving.json"
	raftDir       = "raft"
	identityDir   = "identity"
	secretsDir    = "secrets"
)

// Dir is an open data folder. Its methods are safe for concurrent use. After Close, only those that
// return paths may be called.
type Dir struct {
	// Fixed after Open.
	path     string
	id       wire.NodeID
	resetKey [32]byte
	fenced   wire.Boot

	mu      sync.Mutex
	lock    *os.File  // guarded by mu: nil after Close
	copied  bool      // guarded by mu: see ErrCopied
	moved   bool      // guarded by mu: see Moved
	begun   bool      // guarded by mu: the folder is whole, and the lock file says that it is in use
	marked  uint64    // guarded by mu: see Tick
	boot    wire.Boot // guarded by mu
	version int       // guarded by mu: as in node.json

	protected *contents   // guarded by mu: see Protect; a pointer keeps Dir comparable
	sameLock  atomic.Bool // see SameLock
	upgraded  bool        // see Upgraded
}

// Open opens the folder at path, or creates it (0700) with a new, random node id. It holds the
// folder's lock until Close. If another process has the lock, Open returns ErrInUse. It accepts
// another user's folder if the group may write to it, and others can neither write nor read its files.
//
// Open completes a folder that a crashed first start left behind. It refuses a folder with state
// but without an identity (ErrIncomplete): with a new identity, the node would be a voter that
// forgot its votes. It also refuses a folder with other files (ErrForeign), and the folder of a
// newer program (wire.ErrNewer).
func Open(path string) (_ *Dir, err error) {
	if path == "" {
		return nil, errors.New("no data folder given: name one, for example with --data")
	}
	if path, err = filepath.Abs(path); err != nil {
		return nil, err
	}
	if err := mkdirAll(path); err != nil {
		return nil, fmt.Errorf("create the data folder %s: %w", path, err)
	}
	d := &Dir{path: path, protected: &contents{}}
	if d.lock, err = acquire(filepath.Join(path, lockFile)); err != nil {
		return nil, err
	}
	was := readNote(filepath.Join(path, lockFile))
	defer func() {
		if err != nil {
			err = errors.Join(err, d.Close())
		}
	}()
	if err := checkVersion(path); err != nil {
		return nil, err
	}
	d.restoreJSON()
	if err := checkVersion(path); err != nil { // node.json may have been restored
		return nil, err
	}
	// Others may have rights in a folder that was created by hand or copied. Only its owner can take them away.
	if err := os.Chmod(path, 0o700); err != nil && !onlyForGroup(path) {
		return nil, fmt.Errorf("the data folder may be open to others, and that cannot be changed: %w", err)
	}
	if err := d.loadNode(); err != nil {
		return nil, err
	}
	if d.boot, err = d.readBoot(); err != nil {
		return nil, err
	}
	if err := d.makeFolders(); err != nil {
		return nil, fmt.Errorf("complete the data folder: %w", err)
	}
	if err := d.begin(was); err != nil {
		return nil, err
	}
	return d, nil
}

func (d *Dir) makeFolders() error {
	for _, sub := range []string{raftDir, identityDir, secretsDir} {
		if err := mkdir(filepath.Join(d.path, sub)); err != nil {
			return err
		}
	}
	return nil
}

// onlyForGroup tells whether the group may write to a folder, and others can at most list it. Kubernetes
// leaves a volume like that for fsGroup. The node's new files are closed to others in any folder.
func onlyForGroup(path string) bool {
	folder, err := os.Stat(path)
	if err != nil || folder.Mode()&0o072 != 0o070 {
		return false
	}
	if mayEnter := folder.Mode()&0o001 != 0; !mayEnter {
		return true
	}
	entries, err := os.ReadDir(path)
	return err == nil && !slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		info, err := os.Stat(filepath.Join(path, e.Name()))
		return err != nil || info.Mode()&0o007 != 0
	})
}

// markPrefix begins the name of an empty file. The rest of the name is a number, which the lock
// file holds as well. The number rises while the node runs. Older files that are copied over the
// folder also replace the lock file, but the mark with the higher number stays, and they bring a
// second mark. Neither file is synced, so a power cut can also leave the lock file behind the mark.
// It never leaves a second mark.
const markPrefix = "mark-"

// begin finds out whether the folder is older than it looks. was is what the lock file held.
func (d *Dir) begin(was note) error {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return err
	}
	var marks []uint64
	for _, e := range entries {
		if text, ok := strings.CutPrefix(e.Name(), markPrefix); ok {
			if n, err := strconv.ParseUint(text, 10, 64); err == nil {
				marks = append(marks, n)
			}
		}
	}
	slices.Sort(marks)
	if len(marks) > 0 {
		d.marked = marks[len(marks)-1]
	}
	now := created(d.lock)
	d.moved = was.created != 0 && now != 0 && was.created != now
	copiedInUse := was.pid != 0 && d.moved
	overwritten := was.mark != 0 && d.marked > was.mark+1 && d.hasSecondMark(marks)
	if d.copied = copiedInUse || overwritten; d.copied {
		return nil
	}
	for _, n := range marks[:max(len(marks)-1, 0)] {
		if err := errors.Join(os.Remove(d.markPath(n)), SyncDir(d.path)); err != nil {
			return err
		}
	}
	d.begun = true
	return d.tickLocked(os.Getpid())
}

// hasSecondMark compares files, because a file system that replays a rename after a power cut may
// leave one file under both names.
func (d *Dir) hasSecondMark(marks []uint64) bool {
	newest, err := os.Stat(d.markPath(d.marked))
	return err == nil && slices.ContainsFunc(marks, func(n uint64) bool {
		other, err := os.Stat(d.markPath(n))
		return err == nil && !os.SameFile(newest, other)
	})
}

func (d *Dir) markPath(n uint64) string {
	return filepath.Join(d.path, markPrefix+strconv.FormatUint(n, 10))
}

// Tick makes copies of the folder show their age: see CheckCopy. Call it about once a second.
func (d *Dir) Tick() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lock == nil || !d.begun {
		return nil
	}
	return d.tickLocked(os.Getpid())
}

func (d *Dir) tickLocked(pid int) error {
	next := d.markPath(d.marked + 1)
	err := os.Rename(d.markPath(d.marked), next)
	if errors.Is(err, os.ErrNotExist) {
		err = os.WriteFile(next, nil, 0o600)
	}
	if err != nil {
		return fmt.Errorf("mark the data folder: %w", err)
	}
	d.marked++
	return note{pid, created(d.lock), d.marked}.write(d.lock)
}

// MarkAsCopy makes CheckCopy fail from now on, also in later processes. Call it when the cluster has
// refused this process because the original runs. It leaves the folder as if older files had been
// copied over it.
func (d *Dir) MarkAsCopy() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lock == nil || !d.begun {
		return nil
	}
	d.begun, d.copied = false, true
	return errors.Join(d.lock.Sync(), SyncDir(d.path), WriteFileAtomic(d.markPath(d.marked+2), nil, 0o600))
}

// used returns a file of the folder that a first start cannot have left before it wrote the
// identity.
func (d *Dir) used() (string, error) {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return "", err
	}
	for _, e := range entries {
		name := e.Name()
		switch {
		case name == lockFile, name == bootFile, strings.HasPrefix(name, markPrefix), name == "lost+found", strings.HasSuffix(name, tmpSuffix):
		case e.IsDir() && (name == raftDir || name == identityDir || name == secretsDir):
			inside, err := os.ReadDir(filepath.Join(d.path, name))
			if err != nil {
				return "", err
			}
			if len(inside) > 0 {
				return filepath.Join(name, inside[0].Name()), nil
			}
		default:
			return name, nil
		}
	}
	return "", nil
}

// wasNode tells whether the folder was ever a node's: Open makes the folder for the Raft log.
func (d *Dir) wasNode() bool {
	_, err := os.Stat(d.RaftDir())
	return !errors.Is(err, os.ErrNotExist)
}

// Path returns the absolute path of the folder.
func (d *Dir) Path() string { return d.path }

// RaftDir returns the folder for the Raft log and snapshots. It exists.
func (d *Dir) RaftDir() string { return filepath.Join(d.path, raftDir) }

// SetRaftAside renames that folder to raft.damaged, which it replaces, and makes an empty one.
func (d *Dir) SetRaftAside() error {
	aside := d.RaftDir() + ".damaged"
	if err := os.RemoveAll(aside); err != nil {
		return err
	}
	if err := os.Rename(d.RaftDir(), aside); err != nil {
		return err
	}
	return mkdir(d.RaftDir())
}

// HistoryDir returns the folder for stored conversations. It exists once a message was stored.
func (d *Dir) HistoryDir() string { return filepath.Join(d.path, "history") }

// Check returns ErrGone if the folder was deleted, moved or replaced. Everything written to open
// files is lost then.
func (d *Dir) Check() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.checkLocked()
}

func (d *Dir) checkLocked() error {
	if d.lock == nil {
		return nil
	}
	ours, err := d.lock.Stat()
	if err != nil {
		return fmt.Errorf("look at the data folder's lock: %w", err)
	}
	there, err := os.Stat(filepath.Join(d.path, lockFile))
	switch {
	case errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("%s: %w", d.path, ErrGone)
	case err != nil:
		return nil // unknown at the moment
	case !os.SameFile(ours, there):
		return fmt.Errorf("%s was replaced by another folder: %w", d.path, ErrGone)
	}
	return nil
}

// CheckCopy returns ErrCopied if the folder was copied while its node ran, or if older files were
// copied into it. Such a folder is older than it looks: the node may have voted, and acknowledged
// entries, after the copy was made. Nobody else can know that. The check works on Linux, for copies
// of files. A clone of a whole disk looks like the original until MarkAsCopy.
func (d *Dir) CheckCopy() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.copied {
		return fmt.Errorf("%s: %w", d.path, ErrCopied)
	}
	return nil
}

// Free returns how many bytes this process can still write on the folder's file system.
func (d *Dir) Free() (uint64, error) { return Free(d.path) }

// A disk with fewer than fewInodes has at most inodeBytes for each. So it passes the same limits as one that runs
// out of blocks, while the node can still create files. Below lastInodes it is full for any limit.
const (
	fewInodes  = 64
	lastInodes = 16
	inodeBytes = 4 << 20
)

// LacksInodes tells whether the disk of a folder can hold only a few more files.
func LacksInodes(path string) bool {
	_, inodes, err := free(path)
	return err == nil && inodes < fewInodes
}

// Free is Dir.Free for any folder.
func Free(path string) (uint64, error) {
	n, inodes, err := free(path)
	if err != nil {
		return 0, fmt.Errorf("free space of %s: %w", path, err)
	}
	if inodes < lastInodes {
		return 0, nil
	}
	if inodes < fewInodes {
		n = min(n, inodes*inodeBytes)
	}
	return n, nil
}

// Close releases the folder. It may be called more than once.
func (d *Dir) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lock == nil {
		return nil
	}
	var err error
	if d.begun && d.checkLocked() == nil { // otherwise the folder stays as it is
		err = d.tickLocked(0)
	}
	unlock(d.lock)
	err = errors.Join(err, d.lock.Close())
	d.lock = nil
	return err
}

// lockedLocked refuses to write without the lock, because another process may own the folder.
func (d *Dir) lockedLocked() error {
	if d.lock == nil {
		return fmt.Errorf("the data folder %s is closed", d.path)
	}
	return nil
}

// write replaces one of the folder's files.
func (d *Dir) write(name string, content []byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.writeLocked(name, content)
}

func (d *Dir) writeLocked(name string, content []byte) error {
	if err := d.lockedLocked(); err != nil {
		return err
	}
	if err := WriteFileAtomic(filepath.Join(d.path, name), content, 0o600); err != nil {
		return fmt.Errorf("%w; check the disk and its free space, then start the node again", err)
	}
	return d.rememberLocked(name, content)
}
