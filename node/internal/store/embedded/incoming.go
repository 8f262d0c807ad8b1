package embedded

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"imroute/node/internal/store"
	"imroute/raftfsm/raftgroup"
)

// A copy from another member is written once, into a folder beside the state. Three steps make it the
// state, and the process may end after any of them:
//
//  1. Stage renames the complete folder from partial to ready. The next transfer takes it back.
//  2. Raft writes a snapshot with the copy's index. A start that finds the state behind that index
//     continues with step 3.
//  3. Restore renames the state away, and the ready folder into its place.
//
// From step 1 to step 3 the folder stays locked, so a snapshot never names a copy that is gone.

const (
	partialSuffix = ".partial"
	readySuffix   = ".ready"

	offerFile  = "offer" // in that folder: the offer to which its files belong
	partPrefix = "part-" // of a file that is incomplete or unchecked
)

// incoming is the state of that folder.
type incoming struct {
	lock     chan struct{} // capacity 1; guards the folder and the next two fields
	complete uint64        // the checksum of the offer whose files are all there, or 0
	index    uint64        // of that copy

	staged atomic.Bool // Stage has left the lock to Restore
	exists atomic.Bool // the folder may have files

	received, size, shortBy atomic.Uint64 // see store.Transfer
}

// acquireWait is how long a transfer waits for the end of an earlier one.
const acquireWait = 5 * time.Second

func (in *incoming) acquire() error {
	select {
	case in.lock <- struct{}{}:
		return nil
	case <-time.After(acquireWait):
		return errors.New("another replica is arriving")
	}
}

func (in *incoming) release() { <-in.lock }

// Write counts bytes that have arrived.
func (in *incoming) Write(b []byte) (int, error) {
	in.received.Add(uint64(len(b)))
	return len(b), nil
}

func (in *incoming) progress() store.Transfer {
	return store.Transfer{Received: in.received.Load(), Size: in.size.Load(), ShortBy: in.shortBy.Load()}
}

// discardIncoming deletes the folder. The caller has its lock.
func (m *machine) discardIncoming() error {
	in := &m.incoming
	in.complete = 0
	in.exists.Store(false)
	in.received.Store(0)
	in.size.Store(0)
	in.shortBy.Store(0)
	return errors.Join(m.FS.RemoveAll(m.Dir+partialSuffix), m.FS.RemoveAll(m.Dir+readySuffix))
}

// dropUnneededCopy precedes the entries that are applied. A member that gets entries needs no copy.
func (m *machine) dropUnneededCopy() {
	if !m.incoming.exists.Load() {
		return
	}
	select {
	case m.incoming.lock <- struct{}{}:
		defer m.incoming.release()
		if err := m.discardIncoming(); err != nil {
			m.Log.Warn("an incomplete replica of the stored conversations cannot be deleted", "err", err)
		}
	default:
	}
}

// dropPartialCopy frees the disk space of an unfinished transfer, once the member is closed.
func (m *machine) dropPartialCopy() error {
	if err := m.incoming.acquire(); err != nil {
		return err
	}
	defer m.incoming.release()
	return m.FS.RemoveAll(m.Dir + partialSuffix)
}

// prepareIncoming leaves only files of an offer in the folder, and returns how much it has of each.
func (m *machine) prepareIncoming(o offer) (has []uint64, err error) {
	in, dir := &m.incoming, m.Dir+partialSuffix
	in.complete = 0
	in.exists.Store(true)
	if _, err := m.FS.Stat(m.Dir + readySuffix); err == nil {
		if err := errors.Join(m.FS.RemoveAll(dir), m.FS.Rename(m.Dir+readySuffix, dir)); err != nil {
			return nil, err
		}
	}
	if err := m.FS.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if has, err = m.keepOffered(dir, o); err != nil {
		return nil, err
	}
	var received, size uint64
	for i, f := range o.files {
		received, size = received+min(has[i], f.size), size+f.size
	}
	in.received.Store(received)
	in.size.Store(size)
	if err := m.checkSpaceFor(size - received); err != nil {
		return nil, err
	}
	m.Log.Info("receiving the stored conversations from another member", "detail", fmt.Sprintf("%d of %d bytes are present", received, size))
	// The former offer must describe the files until the others are gone.
	if err := syncFolder(m.FS, dir); err != nil {
		return nil, err
	}
	next, encoded := m.FS.PathJoin(dir, partPrefix+offerFile), o.encode()
	if err := unpackFile(m.FS, next, bytes.NewReader(encoded), int64(len(encoded))); err != nil {
		return nil, err
	}
	if err := m.FS.Rename(next, m.FS.PathJoin(dir, offerFile)); err != nil {
		return nil, err
	}
	return has, errors.Join(syncFolder(m.FS, dir), syncFolder(m.FS, m.FS.PathDir(dir)))
}

// keepOffered deletes the files that are not part of both the former offer and this one.
func (m *machine) keepOffered(dir string, o offer) (has []uint64, err error) {
	former, reusable := m.formerFiles(dir, o.sender), map[string]int{}
	for i, f := range o.files {
		if former[f] && hasBlocks(f.name) {
			reusable[f.name] = i
		}
	}
	has = make([]uint64, len(o.files))
	names, err := m.FS.List(dir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		path := m.FS.PathJoin(dir, name)
		st, err := m.FS.Stat(path)
		if err != nil {
			return nil, err
		}
		offered, isPart := strings.CutPrefix(name, partPrefix)
		switch i, reuse := reusable[offered]; {
		case reuse && !isPart && uint64(st.Size()) == o.files[i].size:
			has[i] = wholeFile
		case reuse && isPart && uint64(st.Size()) <= o.files[i].size:
			has[i] = max(has[i], uint64(st.Size()))
		case name != offerFile:
			if err := m.FS.RemoveAll(path); err != nil {
				return nil, err
			}
		}
	}
	return has, nil
}

// formerFiles returns the files of the folder's offer. Without a readable offer of that sender, there are none.
func (m *machine) formerFiles(dir string, sender uint64) map[offeredFile]bool {
	file, err := m.FS.Open(m.FS.PathJoin(dir, offerFile))
	if err != nil {
		return nil
	}
	defer file.Close()
	former, err := readOffer(bufio.NewReader(file))
	if err != nil || former.sender != sender {
		return nil
	}
	files := map[offeredFile]bool{}
	for _, f := range former.files {
		files[f] = true
	}
	return files
}

// spaceAfterCopy is the disk space that a large copy leaves to the logs.
const spaceAfterCopy = 64 << 20

// checkSpaceFor refuses a transfer that would fill the disk, or have checkCapacity close the member before its
// end. The rest of the store's reserve does not count: a member whose disk is short may need the new copy
// to get rid of a larger one.
func (m *machine) checkSpaceFor(missing uint64) error {
	need := missing + min(missing, spaceAfterCopy) + m.leastFree
	disk, err := m.FS.GetDiskUsage(m.FS.PathDir(m.Dir))
	if m.freeDisk != nil {
		disk.AvailBytes, err = m.freeDisk()
	}
	if err != nil || disk.AvailBytes >= need { // a disk that cannot be measured counts as large enough
		m.incoming.shortBy.Store(0)
		return nil
	}
	m.incoming.shortBy.Store(need - disk.AvailBytes)
	return fmt.Errorf("a replica of the stored conversations needs %d bytes of disk space, and %d are free", need, disk.AvailBytes)
}

// indexOfCopy returns the last entry in a folder that no State has open, once Pebble has accepted it.
func (m *machine) indexOfCopy(dir string) (uint64, error) {
	o := quietOptions(m.StateConfig, m.FS)
	o.ReadOnly = true
	db, err := pebble.Open(dir, o)
	if err != nil {
		return 0, err
	}
	row, err := (&State{db: db}).get([]byte{rowProgress})
	return number(row, 4), errors.Join(err, db.Close())
}

// Stage implements store.Copier.
func (m *machine) Stage(r io.Reader) (index uint64, size int64, err error) {
	in := &m.incoming
	if err := in.acquire(); err != nil {
		return 0, 0, err
	}
	if err := m.stage(r); err != nil {
		in.release()
		return 0, 0, fmt.Errorf("the writer's replica is not installed: %w", err)
	}
	in.complete = 0
	in.staged.Store(true)
	return in.index, int64(in.received.Load()), nil
}

func (m *machine) stage(r io.Reader) error {
	var head [raftgroup.MarkSize + 8]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return err
	}
	if number(head[:], 0) == receiptFiles {
		sum, err := readNumber(r, math.MaxUint64)
		if err = errors.Join(err, expectEnd(r)); err != nil {
			return err
		}
		if sum == 0 || sum != m.incoming.complete {
			return errors.New("a restart or another transfer has come in between")
		}
	} else if err := m.receiveStream(io.MultiReader(bytes.NewReader(head[raftgroup.MarkSize:]), r)); err != nil {
		return err
	}
	if err := m.FS.Rename(m.Dir+partialSuffix, m.Dir+readySuffix); err != nil {
		return err
	}
	return syncFolder(m.FS, m.FS.PathDir(m.Dir))
}

// receiveStream unpacks and checks a copy that comes as one stream, after its mark, as a backup does.
func (m *machine) receiveStream(r io.Reader) error {
	in, dir := &m.incoming, m.Dir+partialSuffix
	if err := m.discardIncoming(); err != nil {
		return err
	}
	in.exists.Store(true)
	err := unpack(m.FS, dir, io.TeeReader(r, in))
	if err == nil {
		err = expectEnd(r)
	}
	if err == nil {
		err = m.verifyCopy(dir)
	}
	if err == nil {
		in.index, err = m.indexOfCopy(dir)
	}
	err = asDamage(err)
	if m.refusedCopy.Store(isDamage(err)); err != nil {
		return errors.Join(err, m.discardIncoming())
	}
	return nil
}

// Restore implements raft.FSM. A staged copy always replaces the state: after a recovery, the state
// may have entries that no other member has. At the start, a mark only says what the state must have.
func (m *machine) Restore(r io.ReadCloser) error {
	if m.incoming.staged.Swap(false) {
		defer m.incoming.release()
		return m.install(m.Dir + readySuffix)
	}
	var mark [raftgroup.MarkSize]byte
	if _, err := io.ReadFull(r, mark[:]); err != nil {
		return err
	}
	index := binary.BigEndian.Uint64(mark[:])
	if m.Index() >= index {
		return nil
	}
	if err := m.incoming.acquire(); err != nil {
		return err
	}
	defer m.incoming.release()
	rest := bufio.NewReader(r)
	if _, err := rest.Peek(1); err == nil { // up to release 0.5.0, a snapshot could have a whole copy
		if err := unpack(m.FS, m.Dir+partialSuffix, rest); err != nil {
			return err
		}
		return m.install(m.Dir + partialSuffix)
	} else if !errors.Is(err, io.EOF) {
		return err
	}
	if _, err := m.FS.Stat(m.Dir + readySuffix); !errors.Is(err, os.ErrNotExist) {
		ready, err := m.indexOfCopy(m.Dir + readySuffix)
		if err != nil {
			return asDamage(err)
		}
		if ready == index {
			return m.install(m.Dir + readySuffix)
		}
	}
	return fmt.Errorf("the stored conversations end at entry %d, and entry %d was on the disk: %w", m.Index(), index, raftgroup.ErrDamaged)
}

// install makes a folder the state, and deletes the former one.
func (m *machine) install(dir string) error {
	old := m.Dir + ".old"
	if err := m.swapState(dir, old); err != nil {
		return err
	}
	m.Log.Info("got the stored conversations from another member", slog.Uint64("index", m.Index()))
	return errors.Join(m.FS.RemoveAll(m.FS.PathJoin(m.Dir, offerFile)), m.FS.RemoveAll(old), m.discardIncoming())
}

func (m *machine) swapState(dir, old string) error {
	close(m.replaced) // those who read for long give way
	m.mu.Lock()
	defer m.mu.Unlock()
	m.replaced = make(chan struct{})
	// The process may end at any moment. A state without some of its files would count as damaged.
	// One that is missing is replaced at the next start.
	if err := errors.Join(m.closeState(), m.FS.Rename(m.Dir, old)); err != nil {
		return err
	}
	if err := errors.Join(m.FS.Rename(dir, m.Dir), syncFolder(m.FS, m.FS.PathDir(m.Dir))); err != nil {
		return err
	}
	next, err := OpenState(m.StateConfig)
	if err != nil {
		return err
	}
	m.state = next
	m.closed.Store(false)
	return nil
}
