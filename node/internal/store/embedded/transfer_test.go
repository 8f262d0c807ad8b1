package embedded

import (
	"bytes"
	"errors"
	"flag"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/node/internal/store"
	"imroute/testdata/kit/wait"
)

const (
	testLog     = 256 << 10 // so a member that is away may miss 2 MiB, or half of the store
	testPayload = 8 << 10
	testStore   = 12 << 20
)

var errLink = errors.New("the link is broken")

// lagging returns a group whose member 3 is stopped, and needs a copy of testStore bytes.
func lagging(t *testing.T) *trio {
	r := newTrio(t, testLog, testPayload)
	r.storeWithoutLog(testStore)
	return r
}

func (r *trio) expect(what string, got, least, most int64) {
	r.t.Helper()
	if got < least || got > most {
		r.t.Errorf("%s: %d, want %d to %d", what, got, least, most)
	}
}

// storeDuringCopy stores one byte for each three that the link carries of a copy.
func (r *trio) storeDuringCopy() {
	var copied atomic.Int64
	before := r.storedBytes()
	r.onLink.Store(new(func(b []byte) error {
		r.storeUpTo(before + copied.Add(int64(len(b)))/3)
		return nil
	}))
}

func TestOneCopyIsEnoughAndIsWrittenOnce(t *testing.T) {
	t.Parallel()
	r := lagging(t)
	r.storeDuringCopy()
	r.start(3)
	r.awaitSame()
	r.expect("bytes stored meanwhile", r.storedBytes()-testStore, testStore/3, testStore/2)
	r.expect("copies", r.installs.Load(), 1, 1)
	r.expect("bytes on the link", r.carried.Load(), testStore, r.storedBytes()*11/10)
	r.expect("bytes written of copies", r.written.Load(), testStore, testStore*11/10)
	r.expect("bytes in snapshots", diskUse(filepath.Join(r.dirOf(3), logDir, "snapshots")), 1, 4<<10)
	if beside, _ := filepath.Glob(filepath.Join(r.dirOf(3), stateDir+".*")); len(beside) > 0 {
		t.Errorf("%v is left", beside)
	}
}

// The member that leads when the absent one returns was a follower for most of the time.
func TestAbsentMemberNeedsNoCopy(t *testing.T) {
	t.Parallel()
	r := newTrio(t, testLog, testPayload)
	r.start(3)
	r.storeUpTo(testStore)
	r.awaitSame()
	r.stop(3)
	installs := r.installs.Load()
	r.storeUpTo(testStore * 3 / 2)
	r.snapshot()
	former := r.writer()
	wait.Until(t, "another writer", func() bool {
		_ = former.TransferLeadership(t.Context(), 0) // one that times out may still succeed
		return r.writer() != former
	})
	r.storeUpTo(r.storedBytes() + 4*testLog)
	r.snapshot()
	r.start(3)
	r.awaitSame()
	r.expect("copies", r.installs.Load()-installs, 0, 0)
	r.awaitShortLogs()
}

// awaitShortLogs stores nothing: an idle member must release its log, too.
func (r *trio) awaitShortLogs() {
	r.t.Helper()
	wait.Until(r.t, "short logs", func() bool {
		return max(r.member(1).Stats().StoreBytes, r.member(2).Stats().StoreBytes) < 12*testLog
	})
}

func TestLogForAbsentMemberIsBounded(t *testing.T) {
	for name, exceed := range map[string]func(*trio){
		"by free disk space": func(r *trio) {
			r.spare.Store(testLog)
			r.awaitShortLogs()
		},
		// A new leader does not know what the member has, and keeps its log up to that cost again.
		"by the cost of a copy": func(r *trio) {
			r.storeUpTo(3 * testStore)
			wait.Until(r.t, "logs below what the member has missed", func() bool {
				return max(r.member(1).Stats().StoreBytes, r.member(2).Stats().StoreBytes) < testStore*7/4
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newTrio(t, testLog, testPayload)
			r.start(3)
			r.storeUpTo(testStore)
			r.awaitSame()
			r.stop(3)
			installs := r.installs.Load()
			r.storeUpTo(testStore * 3 / 2)
			wait.Until(t, "a snapshot that shortens the log", func() bool {
				r.snapshot() // a late one keeps twice the entries that it covers
				return r.writer().Stats().StoreBytes <= testStore
			})
			r.expect("bytes of the log", r.writer().Stats().StoreBytes, testStore/2, testStore)
			exceed(r)
			r.start(3)
			r.awaitSame()
			r.expect("copies", r.installs.Load()-installs, 1, 1)
		})
	}
}

func TestBrokenTransferContinues(t *testing.T) {
	t.Parallel()
	r := lagging(t)
	r.finishCompactions() // the files that one replaces would be sent again
	var copied, breaks atomic.Int64
	var down atomic.Bool
	r.onLink.Store(new(func(b []byte) error {
		if down.Load() {
			return errLink
		}
		if copied.Add(int64(len(b))) < (breaks.Load()+1)*testStore/5 {
			return nil
		}
		down.Store(breaks.Add(1) == 2)
		return errLink
	}))
	r.start(3)
	wait.Until(t, "the second break", down.Load)
	progress := r.member(3).machine.incoming.progress()
	r.expect("bytes reported as received", int64(progress.Received), testStore*3/10, testStore*4/10)
	r.expect("bytes reported in all", int64(progress.Size), testStore, testStore*11/10)
	r.stop(3)
	down.Store(false)
	r.start(3)
	r.awaitSame()
	r.expect("breaks", breaks.Load(), 4, 6)
	r.expect("bytes on the link", r.carried.Load(), testStore, testStore*12/10)
	r.expect("bytes written of copies", r.written.Load(), testStore, testStore*12/10)
	if progress := r.member(3).machine.incoming.progress(); progress != (store.Transfer{}) {
		t.Errorf("after the end, the progress is %+v", progress)
	}
}

// The answer to the receipt is lost, and the writer takes later snapshots before it tries again.
func TestLostAnswerCostsNoSecondCopy(t *testing.T) {
	t.Parallel()
	r := lagging(t)
	installed, resume := make(chan struct{}), make(chan struct{})
	r.onInstall.Store(new(sync.OnceFunc(func() {
		close(installed)
		<-resume
	})))
	r.start(3)
	<-installed
	r.storeUpTo(r.storedBytes() + 8*testLog)
	r.snapshot()
	r.breakStreams()
	close(resume)
	r.awaitSame()
	r.expect("copies", r.installs.Load(), 1, 1)
	r.expect("bytes on the link", r.carried.Load(), testStore, r.storedBytes()*11/10)
}

// A restored backup has no entry in the log, and Raft cannot continue from it after a later snapshot.
func TestOneCopyAfterRestore(t *testing.T) {
	t.Parallel()
	r := lagging(t)
	backup, _, err := r.writer().Backup()
	succeed(t, err)
	succeed(t, errors.Join(r.writer().RestoreBackup(t.Context(), backup), backup.Close()))
	r.storeDuringCopy()
	r.start(3)
	r.awaitSame()
	r.expect("copies", r.installs.Load(), 1, 1)
}

// pair returns two members that know nothing of each other. The first has some messages.
func pair(t *testing.T) (sender, receiver *machine) {
	from, storeBatch := loneGroup(t, nil)
	t.Cleanup(func() { _ = from.Close() })
	storeBatch()
	return from.machine, offlineMachine(t, t.TempDir(), vfs.Default)
}

// offlineMachine opens a state without Raft.
func offlineMachine(t *testing.T, dir string, fs vfs.FS) *machine {
	cfg := GroupConfig{Dir: dir, FS: fs}
	cfg.Raft.Logger, cfg.Raft.Fatal = slog.New(slog.DiscardHandler), func(err error) { t.Error(err) }
	m, err := openMachine(&cfg)
	succeed(t, err)
	t.Cleanup(func() { _ = m.closeState() })
	return m
}

// transfer returns the receipt, the bytes that the receiver has read, and the errors of both ends.
// The link breaks after limit bytes.
func transfer(sender, receiver *machine, limit int64) (receipt []byte, carried int64, err error) {
	here, there := net.Pipe()
	limited := &io.LimitedReader{R: there, N: limit}
	received := make(chan error)
	go func() {
		err := receiver.Receive(struct {
			io.Reader
			io.Writer
		}{limited, there})
		received <- errors.Join(err, there.Close())
	}()
	receipt, err = sender.Send(here)
	err = errors.Join(err, here.Close(), <-received)
	return receipt, limit - limited.N, err
}

const unlimited = 1 << 40

func TestPowerCutDuringInstallation(t *testing.T) {
	sender, _ := pair(t)
	_, whole, err := transfer(sender, offlineMachine(t, t.TempDir(), vfs.Default), unlimited)
	succeed(t, err)
	for _, step := range []string{"received", "staged", "snapshot written", "state moved away"} {
		disk := vfs.NewCrashableMem()
		receiver := offlineMachine(t, "/member", disk)
		receipt, _, err := transfer(sender, receiver, unlimited)
		succeed(t, err)
		if step != "received" {
			_, _, err = receiver.Stage(bytes.NewReader(receipt))
			succeed(t, err)
		}
		if step == "state moved away" {
			succeed(t, errors.Join(disk.Rename(receiver.Dir, receiver.Dir+".old"), syncFolder(disk, "/member")))
		}
		receiver = offlineMachine(t, "/member", disk.CrashClone(vfs.CrashCloneCfg{}))
		if step == "received" || step == "staged" {
			if _, _, err := receiver.Stage(bytes.NewReader(receipt)); err == nil {
				t.Fatalf("%s: a receipt outlives the process", step)
			}
			receipt, carried, err := transfer(sender, receiver, unlimited)
			if err != nil || carried > whole/10 {
				t.Fatalf("%s: the next transfer carries %d of %d bytes: %v", step, carried, whole, err)
			}
			_, _, err = receiver.Stage(bytes.NewReader(receipt))
			succeed(t, err)
		}
		succeed(t, receiver.Restore(io.NopCloser(bytes.NewReader(numbers(sender.Index())))))
		if got, want := receiver.state.Last(), sender.state.Last(); got != want {
			t.Errorf("%s: the last change is %d, want %d", step, got, want)
		}
	}
}

func TestDamagedPartIsFetchedAgain(t *testing.T) {
	sender, receiver := pair(t)
	var parts []string
	for limit := int64(2 << 10); len(parts) == 0; limit += 2 << 10 {
		if _, _, err := transfer(sender, receiver, limit); err == nil {
			t.Fatal("no transfer has ended within a blob file")
		}
		parts, _ = filepath.Glob(filepath.Join(receiver.Dir+partialSuffix, partPrefix+"*.blob"))
	}
	flipBit(t, parts[0], 0)
	if _, _, err := transfer(sender, receiver, unlimited); !errors.Is(err, store.ErrDamaged) {
		t.Fatalf("the transfer that completes the file returns %v", err)
	}
	_, _, err := transfer(sender, receiver, unlimited)
	succeed(t, err)
}

func TestFilesOfAnotherSenderAreNotReused(t *testing.T) {
	sender, receiver := pair(t)
	_, whole, err := transfer(sender, receiver, unlimited)
	succeed(t, err)
	sender.self++
	if _, carried, err := transfer(sender, receiver, unlimited); err != nil || carried < whole {
		t.Errorf("the transfer carries %d of %d bytes: %v", carried, whole, err)
	}
	receiver.dropUnneededCopy()
	if _, err := os.Stat(receiver.Dir + partialSuffix); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a member that gets entries keeps the copy: %v", err)
	}
}

// smallDisk has few free bytes.
type smallDisk struct{ vfs.FS }

func (smallDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: 1000}, nil
}

func TestCopyDoesNotFillTheDisk(t *testing.T) {
	sender, _ := pair(t)
	receiver := offlineMachine(t, t.TempDir(), smallDisk{vfs.Default})
	receiver.leastFree = 300
	_, _, err := transfer(sender, receiver, unlimited)
	if p := receiver.incoming.progress(); err == nil || p.Received != 0 || p.ShortBy != 2*p.Size+300-1000 {
		t.Errorf("the progress is %+v after %v", p, err)
	}
}

func FuzzOffer(f *testing.F) {
	f.Add(offer{7, []offeredFile{{"000012.sst", 4096, 1}, {"MANIFEST-000001", 80, 2}}}.encode())
	f.Add(offer{7, []offeredFile{{"../outside", 1, 1}}}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		o, err := readOffer(bytes.NewReader(b))
		if err != nil {
			return
		}
		if !bytes.HasPrefix(b, o.encode()) {
			t.Errorf("%+v has another encoding", o)
		}
		for _, file := range o.files {
			if filepath.Base(file.name) != file.name {
				t.Errorf("%q is a path", file.name)
			}
		}
	})
}

var (
	repairMB      = flag.Int64("repair-mb", 50, "megabytes of payload in the store of BenchmarkRepair")
	repairPayload = flag.Int("repair-payload", 4000, "bytes of each message in BenchmarkRepair")
	repairBreaks  = flag.Int64("repair-breaks", 0, "how often the link breaks in BenchmarkRepair")
)

// BenchmarkRepair lets an empty member catch up, with the default log. Until it has, one byte is stored
// for each three that its link carries. The link is a pipe, so processors and disks decide the time.
func BenchmarkRepair(b *testing.B) {
	for range b.N {
		r := newTrio(b, 0, *repairPayload)
		r.storeWithoutLog(*repairMB * 1e6)
		size, before := int64(r.writer().Size()), r.storedBytes()
		var breaks atomic.Int64
		r.onLink.Store(new(func([]byte) error {
			r.storeUpTo(before + r.carried.Load()/3)
			if n := breaks.Load(); n < *repairBreaks && r.carried.Load() > (n+1)*size/(*repairBreaks+1) {
				breaks.Add(1)
				return errLink
			}
			return nil
		}))
		began := time.Now()
		r.start(3)
		var copyTime time.Duration
		var copyPeak, peak, writerLog int64
		for !r.caughtUp() && r.installs.Load() < 3 {
			use := diskUse(r.dirOf(3))
			peak, writerLog = max(peak, use), max(writerLog, r.writer().Stats().StoreBytes)
			if r.installs.Load() == 0 {
				copyPeak, copyTime = peak, time.Since(began)
			} else {
				r.storeUpTo(min(before+r.carried.Load()/3, r.storedBytes()+size/100))
			}
			time.Sleep(20 * time.Millisecond) // between two samples
		}
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(float64(size)/1e6, "store-MB")
		b.ReportMetric(float64(r.installs.Load()), "copies")
		b.ReportMetric(float64(r.written.Load())/float64(size), "written/store")
		b.ReportMetric(float64(copyPeak)/float64(size), "copy-peak/store")
		b.ReportMetric(float64(peak)/float64(r.writer().Size()), "peak/final-store")
		b.ReportMetric(float64(writerLog)/1e6, "writer-log-MB")
		b.ReportMetric(copyTime.Seconds(), "copy-s")
		b.ReportMetric(time.Since(began).Seconds(), "repair-s")
	}
}
