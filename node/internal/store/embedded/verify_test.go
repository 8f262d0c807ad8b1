package embedded

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
	"imroute/node/internal/base/scrub"
	"imroute/node/internal/store"
	"imroute/raftfsm/raftgroup"
	"imroute/testdata/kit/wait"
)

func succeed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// noPeers is the network of a group with one member.
type noPeers struct{ net.Listener }

func (noPeers) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) { return nil, net.ErrClosed }

// loneGroup returns a writer, and a function that stores batchSize messages there.
func loneGroup(t testing.TB, report func(error) error) (g *Group, storeBatch func()) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	succeed(t, err)
	g, err = openGroup(GroupConfig{Dir: t.TempDir(), Founders: []wire.NodeID{1}, Raft: raftgroup.Config{
		Local: 1, Layer: noPeers{l}, Logger: slog.New(slog.DiscardHandler), Fatal: func(error) {},
	}}, report, 0)
	succeed(t, err)
	wait.Until(t, "a writer", g.IsLeader)
	random, id := rand.NewChaCha8([32]byte{}), uint64(0)
	return g, func() {
		id++
		ops := make([]store.Op, batchSize)
		for i := range ops {
			to := store.Address{Name: fmt.Sprint("user", i)}
			ops[i] = store.Op{Kind: store.Send, From: "shop", To: to, Sender: uint64(i + 1), ID: id, Payload: make([]byte, 300)}
			_, _ = random.Read(ops[i].Payload) // never fails
		}
		done := make(chan error, 1)
		g.Append(ops, func(_ []store.Answer, err error) { done <- err })
		succeed(t, <-done)
	}
}

const batchSize = 256

func unpaced(int) error { return nil }

func flipBit(t *testing.T, file string, at int64) {
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	succeed(t, err)
	var b [1]byte
	_, err = f.ReadAt(b[:], at)
	succeed(t, err)
	_, err = f.WriteAt([]byte{b[0] ^ 1}, at)
	succeed(t, errors.Join(err, f.Close()))
}

// The background check, the sender of a copy and its receiver each find a flipped bit.
func TestDamageStaysOnItsDisk(t *testing.T) {
	errReported := errors.New("reported")
	sender, storeBatch := loneGroup(t, func(error) error { return errReported })
	defer sender.Close()
	receiver, _ := loneGroup(t, nil)
	defer receiver.Close()
	storeBatch()
	m := sender.machine
	succeed(t, m.state.Flush())
	succeed(t, sender.checkFiles(t.Context(), unpaced))
	sendUnchecked := func() error {
		dir := m.newCopyDir()
		index, err := m.copyTo(dir)
		succeed(t, err)
		r, size, err := openCopy(m.FS, dir, index)
		succeed(t, err)
		defer r.Close()
		return receiver.Replace(t.Context(), farAhead, size, r)
	}
	for _, pattern := range []string{"*.sst", "*.blob", "MANIFEST-*"} {
		files, _ := filepath.Glob(filepath.Join(m.Dir, pattern))
		file := files[len(files)-1]
		info, err := os.Stat(file)
		succeed(t, err)
		for at := int64(0); at < info.Size(); at += info.Size()/5 + 1 {
			flipBit(t, file, at)
			if _, _, err := transfer(m, receiver.machine, unlimited); !errors.Is(err, errReported) {
				t.Fatalf("%s, byte %d: the transfer returns %v", pattern, at, err)
			}
			if checking := sender.checkFiles(t.Context(), unpaced); !errors.Is(checking, errReported) {
				t.Fatalf("%s, byte %d: the check returns %v", pattern, at, checking)
			}
			if hasBlocks(file) {
				if err := sendUnchecked(); !strings.Contains(fmt.Sprint(err), "not installed") {
					t.Fatalf("%s, byte %d: the receiver returns %v", pattern, at, err)
				}
			}
			if at == 0 { // a backup reads only the blocks with rows
				if _, _, err := m.backup(t.Context()); !errors.Is(err, errReported) {
					t.Fatalf("%s: the backup returns %v", pattern, err)
				}
			}
			flipBit(t, file, at)
		}
	}
	succeed(t, sendUnchecked())
}

// Files come and go while the check runs, and readers come after the end.
func TestBusyCopyIsNotDamaged(t *testing.T) {
	g, storeBatch := loneGroup(t, nil)
	ctx, cancel := context.WithCancel(t.Context())
	var checking sync.WaitGroup
	checking.Go(func() {
		for ctx.Err() == nil {
			if err := errors.Join(g.checkFiles(ctx, unpaced), g.checkPresent()); isDamage(err) {
				t.Error(err)
			}
		}
	})
	for range 10 {
		storeBatch()
		succeed(t, g.Snapshot(ctx))
	}
	succeed(t, g.Close())
	cancel()
	checking.Wait()
	if _, err := g.Ask(ctx, store.RulesQuery{}, 0); !errors.Is(err, store.ErrBehind) {
		t.Errorf("a closed copy returns %v", err)
	}
}

func TestOtherFailuresAreNoDamage(t *testing.T) {
	for _, cause := range []error{syscall.ENOSPC, syscall.EMFILE, syscall.EACCES, wire.ErrNewer, errClosed} {
		if isDamage(fmt.Errorf("%w: %w", raftgroup.ErrDamaged, cause)) {
			t.Errorf("%v counts as damage", cause)
		}
	}
}

// BenchmarkScrub stores messages in one member, in turns without and with a background check that
// never rests. An iteration is a pair of turns.
func BenchmarkScrub(b *testing.B) {
	const turn = 100 * time.Millisecond
	g, storeBatch := loneGroup(b, nil)
	defer g.Close()
	for range 1000 {
		storeBatch()
	}
	ctx, cancel := context.WithCancel(b.Context())
	var paused sync.RWMutex
	var checking sync.WaitGroup
	checking.Go(func() {
		for pace := scrub.Pace(ctx); ctx.Err() == nil; {
			err := g.checkFiles(ctx, func(bytes int) error {
				err := pace(bytes) // sleeps also pass in the other turns, which overstates the cost
				paused.RLock()
				defer paused.RUnlock()
				return err
			})
			if isDamage(err) {
				b.Error(err)
			}
		}
	})
	rate := func() float64 {
		began, messages := time.Now(), 0
		for ; time.Since(began) < turn; messages += batchSize {
			storeBatch()
		}
		return float64(messages) / time.Since(began).Seconds()
	}
	var without, with float64
	for b.Loop() {
		paused.Lock()
		without += rate()
		paused.Unlock()
		with += rate()
	}
	cancel()
	checking.Wait()
	b.ReportMetric(without/float64(b.N), "stored/s")
	b.ReportMetric(with/float64(b.N), "stored/s-checking")
	b.ReportMetric(100*(1-with/without), "%cost")
}
