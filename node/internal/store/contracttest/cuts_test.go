package contracttest

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/embedded"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/wait"
)

var powerCuts = flag.Int("cuts", 10, "the length of TestPowerCutsOfAll; 1000 takes some minutes")

var errNoPower = errors.New("the power is gone")

// power feeds the disks with the logs of all members. It fails during one of their writes or syncs.
type power struct {
	*rand.Rand

	mu       sync.Mutex
	off      bool
	left     int     // writes and syncs until the power fails; 0: it does not
	unsynced []write // in their order
}

// write is a part of a file that a power cut may undo, sector by sector.
type write struct {
	f      *logFile
	at     int64
	before []byte
}

const sector = 512

// useLocked returns an error without power.
func (p *power) useLocked() error {
	if p.left > 0 {
		if p.left--; p.left == 0 {
			p.failLocked()
		}
	}
	if p.off {
		return errNoPower
	}
	return nil
}

func (p *power) fail() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failLocked()
}

// failLocked undoes a random part of what was not synced.
func (p *power) failLocked() {
	p.off = true
	lost := p.IntN(101)
	for _, w := range slices.Backward(p.unsynced) {
		for b := w.before; len(b) > 0; {
			n := min(len(b), int(sector-w.at%sector))
			if p.IntN(100) < lost {
				if _, err := w.f.WritableFile.WriteAt(b[:n], w.at); err != nil {
					panic(err)
				}
			}
			b, w.at = b[n:], w.at+int64(n)
		}
	}
	p.unsynced = nil
}

// logFS has the segments of a log. The process survives a cut, so nothing needs a real sync.
type logFS struct {
	*fs.FS
	*power
}

func (l logFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	return l.file(func() (types.WritableFile, error) { return l.FS.Create(dir, name, size) })
}

func (l logFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	return l.file(func() (types.WritableFile, error) { return l.FS.OpenWriter(dir, name) })
}

func (l logFS) file(open func() (types.WritableFile, error)) (types.WritableFile, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.off {
		return nil, errNoPower
	}
	f, err := open()
	return &logFile{f, l.power}, err
}

func (l logFS) Delete(dir, name string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.off {
		return errNoPower
	}
	return l.FS.Delete(dir, name)
}

type logFile struct {
	types.WritableFile
	power *power
}

func (f *logFile) WriteAt(b []byte, at int64) (int, error) {
	f.power.mu.Lock()
	defer f.power.mu.Unlock()
	if f.power.off {
		return 0, errNoPower
	}
	before := make([]byte, len(b))
	_, _ = f.ReadAt(before, at) // zeros behind the end
	n, err := f.WritableFile.WriteAt(b, at)
	f.power.unsynced = append(f.power.unsynced, write{f, at, before})
	return n, errors.Join(err, f.power.useLocked())
}

func (f *logFile) Sync() error {
	f.power.mu.Lock()
	defer f.power.mu.Unlock()
	if err := f.power.useLocked(); err != nil {
		return err
	}
	kept := f.power.unsynced[:0]
	for _, w := range f.power.unsynced {
		if w.f != f {
			kept = append(kept, w)
		}
	}
	f.power.unsynced = kept
	return nil
}

// Close keeps the file open, because a cut may still undo writes.
func (f *logFile) Close() error { return nil }

// TestPowerCutsOfAll cuts the power of all three members at once. What was answered as stored is
// there after each cut, once and in order, and the same on all members.
//
// Terms, votes and marks are in files that the cuts spare: bbolt maps its file into memory.
func TestPowerCutsOfAll(t *testing.T) {
	cuts := *powerCuts
	const atOnce = 10 // later cuts begin with a new group
	for seed := seed.Of(t); cuts > 0; cuts, seed = cuts-atOnce, seed+1 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g := &cutGroup{t: t, dir: t.TempDir(), random: rand.New(rand.NewPCG(seed, 1))}
			for i := range g.disks {
				g.disks[i] = newDisk(t, g.dir)
			}
			for range min(cuts, atOnce) {
				g.open()
				g.check()
				g.talk()
				g.cut()
			}
			g.open()
			g.check()
			g.cut()
		})
	}
}

// newDisk returns a disk that has a folder, also after a cut.
func newDisk(t *testing.T, dir string) *vfs.MemFS {
	disk := vfs.NewCrashableMem()
	err := disk.MkdirAll(dir, 0o700)
	for child := ""; child != dir && err == nil; {
		child, dir = dir, filepath.Dir(dir)
		var d vfs.File
		if d, err = disk.OpenDir(dir); err == nil {
			err = errors.Join(d.Sync(), d.Close())
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return disk
}

// cutGroup is a group whose members lose power together.
type cutGroup struct {
	t       *testing.T
	dir     string
	random  *rand.Rand
	disks   [3]*vfs.MemFS // with the states
	power   *power
	members []*embeddedStore
	stored  [3][]store.Answer // by sender; the message with id 1 comes first
}

func (g *cutGroup) open() {
	h := &hub{layers: map[raft.ServerAddress]*layer{}}
	p := &power{Rand: rand.New(rand.NewPCG(g.random.Uint64(), 1))}
	g.power, g.members = p, nil
	for i, disk := range g.disks {
		g.members = append(g.members, h.member(g.t, g.dir, wire.NodeID(i+1), func(c *embedded.GroupConfig) {
			c.FS, c.Raft.SegmentFS = disk, logFS{fs.New(), p}
			c.Raft.Heartbeat, c.Raft.Election, c.Raft.CommitInterval = 50*time.Millisecond, 50*time.Millisecond, 5*time.Millisecond
			c.Raft.Fatal = func(err error) {
				p.mu.Lock()
				defer p.mu.Unlock()
				if !p.off {
					g.t.Errorf("a member ends: %v", err)
				}
			}
		}))
	}
}

// talk stores messages of three senders until the power fails.
func (g *cutGroup) talk() {
	leader := leaderOf(g.t, g.members)
	g.power.mu.Lock()
	g.power.left = 1 + g.random.IntN(200)
	g.power.mu.Unlock()
	var all sync.WaitGroup
	for i := range g.stored {
		random := rand.New(rand.NewPCG(g.random.Uint64(), 1))
		all.Go(func() {
			for g.send(leader, i, 1+random.IntN(mostAtOnce)) == nil {
				if random.IntN(20) == 0 {
					_ = g.members[random.IntN(3)].Snapshot(g.t.Context()) // fails without power
				}
			}
		})
	}
	all.Wait()
	g.power.fail() // the leader may have changed instead
}

const mostAtOnce = 20 // messages in one call

// send sends the next messages of a sender. After a failure they are sent again.
func (g *cutGroup) send(to *embeddedStore, sender, messages int) error {
	var ops []store.Op
	for i := range messages {
		id := len(g.stored[sender]) + i + 1
		ops = append(ops, store.Op{
			Kind: store.Send, From: "alice", To: store.Address{Name: fmt.Sprint("bob", sender)},
			Sender: uint64(sender + 1), ID: uint64(id), Payload: make([]byte, id%700),
		})
	}
	done := make(chan error, 1)
	to.Append(ops, func(answers []store.Answer, err error) {
		if err == nil {
			g.stored[sender] = append(g.stored[sender], answers...)
		}
		done <- err
	})
	return <-done
}

// cut ends the members. Their states keep what was synced, and any part of the rest.
func (g *cutGroup) cut() {
	g.power.fail()
	var all sync.WaitGroup
	for i, m := range g.members {
		random := rand.New(rand.NewPCG(g.random.Uint64(), 1))
		all.Go(func() {
			_ = m.Store.Close() // fails without power
			after := g.disks[i].CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: random.IntN(101), RNG: random})
			_ = m.Close() // writes to the former disk
			g.disks[i] = after
		})
	}
	all.Wait()
}

// check compares all members with the answers.
func (g *cutGroup) check() {
	g.t.Helper()
	total := 0
	for i := range g.stored {
		wait.Until(g.t, "messages in doubt are sent again", func() bool { return g.send(leaderOf(g.t, g.members), i, mostAtOnce) == nil })
		total += len(g.stored[i])
	}
	var want []store.Change
	for i, m := range g.members {
		wait.Until(g.t, fmt.Sprintf("member %d has all messages", i+1), func() bool { return m.Last() >= store.At(total) })
		got := everything(g.t, m)
		if i == 0 {
			want = got
		}
		if len(got) != total || !reflect.DeepEqual(got, want) {
			g.t.Fatalf("member %d has %d messages, member 1 has %d; %d were stored", i+1, len(got), len(want), total)
		}
	}
	for i, answers := range g.stored {
		for j, a := range answers {
			if a.Code != wire.Stored || a.Seq != store.Seq(j+1) || a.At == 0 || a.At > store.At(total) {
				g.t.Fatalf("message %d of sender %d is answered %+v", j+1, i+1, a)
			}
			if c := want[a.At-1]; c.At != a.At || c.Seq != a.Seq || c.Sender != uint64(i+1) || c.ID != uint64(j+1) {
				g.t.Fatalf("message %d of sender %d: %+v is stored, and the answer was %+v", j+1, i+1, c, a)
			}
		}
	}
}
