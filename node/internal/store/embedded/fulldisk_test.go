package embedded

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"imroute/node/internal/store"
	"imroute/testdata/kit/wait"
)

// blobFaults fails writes and syncs of blob files, beginning with the one at a position.
type blobFaults struct {
	at, times int64
	seen      atomic.Int64
	inSync    atomic.Bool
}

func (*blobFaults) String() string { return "a full disk" }

func (f *blobFaults) MaybeError(op errorfs.Op) error {
	sync := op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData
	if !strings.HasSuffix(op.Path, ".blob") || op.Kind != errorfs.OpFileWrite && !sync {
		return nil
	}
	if n := f.seen.Add(1) - 1; n < f.at || n-f.at >= f.times {
		return nil
	}
	if sync {
		f.inSync.Store(true)
	}
	return syscall.ENOSPC
}

func randomMessages(n, size int) (ops []store.Op) {
	random := rand.NewChaCha8([32]byte{})
	for i := range n {
		o := hello
		o.ID, o.Payload = uint64(i+1), make([]byte, size)
		_, _ = random.Read(o.Payload) // never fails
		ops = append(ops, o)
	}
	return ops
}

// TestFullDiskWithinBlobFile fills the disk at each write and at the sync of a blob file. The
// flush succeeds once there is space, or the member stops with advice. Nothing is ever lost.
func TestFullDiskWithinBlobFile(t *testing.T) {
	ops := randomMessages(10, 1000)
	for at, more := int64(0), true; more; at++ {
		for _, times := range []int64{1, 1 << 60} {
			t.Run(fmt.Sprintf("step %d, %d times", at, times), func(t *testing.T) {
				faults := &blobFaults{at: at, times: times}
				flushOnFullDisk(t, faults, ops)
				more = faults.seen.Load() > at
			})
		}
	}
}

func flushOnFullDisk(t *testing.T, faults *blobFaults, ops []store.Op) {
	disk, fatal := vfs.NewMem(), make(chan error, 1)
	s, err := OpenState(StateConfig{Dir: "history", FS: errorfs.Wrap(disk, faults), Log: slog.New(slog.DiscardHandler), Fatal: func(err error) {
		select {
		case fatal <- err:
		default:
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	staysFull := faults.times > 1
	if staysFull {
		s.fs.maxWait = 0
	}
	applyNext(t, s, ops...)
	flushed := make(chan error, 1)
	go func() { flushed <- s.Flush() }()
	for staysFull && len(flushed) == 0 && faults.seen.Load() < faults.at+20 { // Pebble tries forever
		time.Sleep(time.Millisecond)
	}
	if staysFull {
		s.fs.end(errClosing)
	}
	switch err := <-flushed; {
	case err == nil, errors.Is(err, errClosing):
	case !staysFull && !faults.inSync.Load():
		t.Errorf("the member stops although the disk has room again: %v", err)
	default:
		if err := <-fatal; !strings.HasSuffix(err.Error(), freeDisk) {
			t.Errorf("the member stops with %v", err)
		}
	}
	_ = s.Close() // it may repeat the failure
	if files, err := disk.List("history"); err != nil || strings.Count(fmt.Sprint(files), ".blob") > 1 {
		t.Errorf("failed attempts have left files: %v, %v", files, err)
	}

	s = openState(t, disk)
	defer s.Close()
	if _, err := s.Apply(1, time.UnixMilli(1000), ops); err != nil { // the log has the entry
		t.Fatal(err)
	}
	r, err := s.Ask(store.PageQuery{User: "bob", With: store.Address{Name: "alice"}, Limit: store.MaxPage}, 0)
	if err != nil || len(r.Changes) != len(ops) {
		t.Fatalf("%d messages after a restart: %v", len(r.Changes), err)
	}
	for i, c := range r.Changes {
		if string(c.Payload) != string(ops[i].Payload) {
			t.Errorf("message %d differs", i)
		}
	}
}

func TestClosingEndsACompactionOnAFullDisk(t *testing.T) {
	faults := &blobFaults{times: 1 << 60}
	s := openState(t, errorfs.Wrap(vfs.NewMem(), faults))
	defer s.Close()
	applyNext(t, s, randomMessages(10, 1000)...)
	freed := make(chan error, 1)
	go func() { freed <- s.Free(t.Context()) }()
	wait.Until(t, "a failed flush", func() bool { return faults.seen.Load() > 0 })
	s.fs.end(errClosing)
	wait.Until(t, "the end of the compaction", func() bool { return len(freed) > 0 })
}

func TestStartOnFullDisk(t *testing.T) {
	disk := vfs.NewMem()
	if err := openState(t, disk).Close(); err != nil {
		t.Fatal(err)
	}
	full := errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite {
			return syscall.ENOSPC
		}
		return nil
	}))
	_, err := OpenState(StateConfig{Dir: "history", FS: full, Log: slog.New(slog.DiscardHandler), Fatal: func(error) {}})
	if err == nil || !strings.HasSuffix(err.Error(), freeDisk) {
		t.Errorf("got %v, want the advice to free disk space", err)
	}
}

// TestFreeAfterSmallDeletion: the deleted messages share their files with others that stay.
func TestFreeAfterSmallDeletion(t *testing.T) {
	s := openState(t, vfs.NewMem())
	defer s.Close()
	ops := randomMessages(500, 10_000)
	for i := 0; i < len(ops); i += 10 {
		ops[i].To.Name = "carol"
	}
	applyNext(t, s, ops...)
	applyNext(t, s, store.Op{Kind: store.Check}) // nobody asks for its result
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	want := s.Size() - 40*10_000
	applyNext(t, s, store.Op{Kind: store.Forget, From: "alice", To: store.Address{Name: "carol"}, Seq: 50})
	wait.For(t, "free room", func() error {
		if err := s.Free(t.Context()); err != nil {
			t.Fatal(err)
		}
		if size := s.Size(); size > want {
			return fmt.Errorf("%d bytes, want at most %d", size, want)
		}
		return nil
	})
}
