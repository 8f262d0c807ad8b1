package embedded

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"math/rand/v2"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/raftfsm/raftgroup"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// trio is a group of three members in one process. It counts what the link to member 3 carries, and
// what that member writes of copies.
type trio struct {
	t        testing.TB
	dir      string
	logBytes int // between two snapshots; 0: the default
	payload  int // of each message
	spare    atomic.Uint64

	carried, written, installs atomic.Int64
	// onLink precedes each write of a copy or a receipt to member 3. An error
	// breaks the stream.
	onLink atomic.Pointer[func(b []byte) error]
	// onInstall delays the end of an installation.
	onInstall atomic.Pointer[func()]

	mu      sync.Mutex
	layers  map[wire.NodeID]*trioLayer
	members map[wire.NodeID]*Group
	streams []net.Conn // to member 3

	storing sync.Mutex
	random  *rand.ChaCha8
	stored  uint64 // messages
}

// The first bytes of the streams that carry copies.
const (
	raftInstall = 2
	sideCopy    = 0x80
)

func newTrio(t testing.TB, logBytes, payload int) *trio {
	tier.Long(t, "writes and copies many megabytes")
	r := &trio{
		t: t, dir: t.TempDir(), logBytes: logBytes, payload: payload, random: rand.NewChaCha8([32]byte{}),
		layers: map[wire.NodeID]*trioLayer{}, members: map[wire.NodeID]*Group{},
	}
	r.spare.Store(math.MaxInt64)
	t.Cleanup(func() {
		r.onLink.Store(nil)
		for id := range wire.NodeID(3) {
			r.stop(id + 1)
		}
	})
	r.start(1)
	r.start(2)
	return r
}

func (r *trio) dirOf(id wire.NodeID) string { return filepath.Join(r.dir, id.String()) }

func (r *trio) start(id wire.NodeID) {
	l := &trioLayer{trio: r, accept: make(chan net.Conn)}
	l.open, l.close = context.WithCancel(context.Background())
	r.mu.Lock()
	r.layers[id] = l
	r.mu.Unlock()
	g, err := OpenGroup(GroupConfig{
		Dir: r.dirOf(id), Founders: []wire.NodeID{3, 2, 1}, FS: countingFS{vfs.Default, &r.written},
		Raft: raftgroup.Config{
			Local: id, Layer: l, Await: r.await, Spare: r.spare.Load, Fatal: func(err error) { r.t.Error(err) },
			Logger: slog.New(installCounter{slog.DiscardHandler, r, id}), Heartbeat: 2 * time.Second, StoreDeadline: time.Hour,
			SnapshotBytes: int64(r.logBytes), SegmentBytes: r.logBytes, TrailingLogs: 1,
		},
	})
	succeed(r.t, err)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.members[id] = g
}

func (r *trio) member(id wire.NodeID) *Group {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.members[id]
}

func (r *trio) stop(id wire.NodeID) {
	r.mu.Lock()
	g := r.members[id]
	delete(r.members, id)
	r.mu.Unlock()
	if g != nil {
		succeed(r.t, g.Close())
	}
}

func (r *trio) await(ctx context.Context, id wire.NodeID) error {
	for r.member(id) == nil {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(10 * time.Millisecond):
		}
	}
	return nil
}

func (r *trio) writer() *Group {
	var writer *Group
	wait.Until(r.t, "a writer", func() bool {
		for id := range wire.NodeID(3) {
			if g := r.member(id + 1); g != nil && g.IsLeader() {
				writer = g
			}
		}
		return writer != nil
	})
	return writer
}

// storeUpTo stores messages until their payloads have that many bytes in all.
func (r *trio) storeUpTo(bytes int64) {
	const entryBytes = 128 << 10
	r.storing.Lock()
	defer r.storing.Unlock()
	for int64(r.stored)*int64(r.payload) < bytes {
		ops := make([]store.Op, max(entryBytes/r.payload, 1))
		for i := range ops {
			r.stored++
			to := store.Address{Name: fmt.Sprint("user", r.stored%1000)}
			ops[i] = store.Op{Kind: store.Send, From: "shop", To: to, Sender: 1, ID: r.stored, Payload: make([]byte, r.payload)}
			_, _ = r.random.Read(ops[i].Payload) // never fails
		}
		wait.For(r.t, "stored messages", func() error {
			done := make(chan error, 1)
			r.writer().Append(ops, func(_ []store.Answer, err error) { done <- err })
			return <-done
		})
	}
}

func (r *trio) storedBytes() int64 {
	r.storing.Lock()
	defer r.storing.Unlock()
	return int64(r.stored) * int64(r.payload)
}

// storeWithoutLog stores messages that member 3 can only get as a copy.
func (r *trio) storeWithoutLog(bytes int64) {
	spare := r.spare.Swap(0)
	defer r.spare.Store(spare)
	r.storeUpTo(r.storedBytes() + bytes)
	for range 2 {
		r.storeUpTo(r.storedBytes() + 1)
		r.snapshot()
	}
}

func (r *trio) snapshot() {
	for id := range wire.NodeID(2) {
		wait.For(r.t, "a snapshot", func() error { return r.member(id + 1).Snapshot(r.t.Context()) })
	}
}

// finishCompactions leaves members 1 and 2 with files that do not change until more is stored.
func (r *trio) finishCompactions() {
	for id := range wire.NodeID(2) {
		state := r.member(id + 1).machine.state
		succeed(r.t, state.compact(r.t.Context()))
		wait.Until(r.t, "the end of all compactions", func() bool { return state.db.Metrics().Compact.NumInProgress == 0 })
	}
}

// awaitSame waits until all members have the same rows.
func (r *trio) awaitSame() {
	r.t.Helper()
	wait.Until(r.t, "member 3 to catch up", r.caughtUp)
	r.onLink.Store(nil)
	sums := map[uint64]bool{}
	for id := range wire.NodeID(3) {
		g := r.member(id + 1)
		wait.Until(r.t, "all messages", func() bool { return g.Last() == r.writer().Last() })
		sum, _, err := checksum(r.t.Context(), g.machine.state.db, nil)
		succeed(r.t, err)
		sums[sum] = true
	}
	if len(sums) != 1 {
		r.t.Error("the members have different rows")
	}
}

// caughtUp reports whether the writer knows that member 3 has all entries.
func (r *trio) caughtUp() bool {
	writer := r.writer()
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // one look
	backlog, known := writer.Backlog(ctx)[3]
	return known && backlog == 0 && r.member(3).Last() == writer.Last()
}

// diskUse returns the bytes of the files below a folder.
func diskUse(dir string) (size int64) {
	_ = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error { // files come and go
		if err == nil && !e.IsDir() {
			if info, err := e.Info(); err == nil {
				size += info.Size()
			}
		}
		return nil
	})
	return size
}

// installCounter reads the log of a member.
type installCounter struct {
	slog.Handler
	trio *trio
	id   wire.NodeID
}

func (installCounter) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }

func (h installCounter) Handle(_ context.Context, line slog.Record) error {
	if h.id == 3 && strings.HasPrefix(line.Message, "got the stored conversations") {
		h.trio.installs.Add(1)
		if f := h.trio.onInstall.Load(); f != nil {
			(*f)()
		}
	}
	return nil
}

// countingFS counts the bytes that are written to folders beside a state.
type countingFS struct {
	vfs.FS
	written *atomic.Int64
}

func (c countingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := c.FS.Create(name, category)
	return c.count(name, f), err
}

func (c countingFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := c.FS.OpenReadWrite(name, category, opts...)
	return c.count(name, f), err
}

func (c countingFS) count(name string, f vfs.File) vfs.File {
	if f == nil || !strings.Contains(name, filepath.Join(wire.NodeID(3).String(), stateDir+".")) {
		return f
	}
	return countingFile{f, c.written}
}

type countingFile struct {
	vfs.File
	written *atomic.Int64
}

func (f countingFile) Write(b []byte) (int, error) {
	f.written.Add(int64(len(b)))
	return f.File.Write(b)
}

func (f countingFile) WriteAt(b []byte, at int64) (int, error) {
	f.written.Add(int64(len(b)))
	return f.File.WriteAt(b, at)
}

type trioLayer struct {
	trio   *trio
	accept chan net.Conn
	open   context.Context
	close  context.CancelFunc
}

func (l *trioLayer) Addr() net.Addr { return &net.TCPAddr{} }

func (l *trioLayer) Close() error {
	l.close()
	return nil
}

func (l *trioLayer) Accept() (net.Conn, error) {
	select {
	case c := <-l.accept:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

func (l *trioLayer) Dial(to raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	id, err := wire.ParseNodeID(string(to))
	l.trio.mu.Lock()
	other := l.trio.layers[id]
	l.trio.mu.Unlock()
	if other == nil {
		return nil, errors.Join(err, net.ErrClosed)
	}
	here, there := net.Pipe()
	select {
	case other.accept <- there:
	case <-other.open.Done():
		return nil, net.ErrClosed
	}
	if id != 3 {
		return here, nil
	}
	l.trio.mu.Lock()
	defer l.trio.mu.Unlock()
	l.trio.streams = append(l.trio.streams, here)
	return &linkConn{Conn: here, trio: l.trio}, nil
}

func (r *trio) breakStreams() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.streams {
		succeed(r.t, c.Close())
	}
}

// linkConn is a stream to member 3.
type linkConn struct {
	net.Conn
	trio *trio
	kind byte // of the present request
	busy bool // the request has begun, and no answer has come
}

func (c *linkConn) Write(b []byte) (int, error) {
	if !c.busy && c.kind != sideCopy {
		c.kind = b[0]
	}
	c.busy = true
	if f := c.trio.onLink.Load(); f != nil && (c.kind == sideCopy || c.kind == raftInstall) {
		if err := (*f)(b); err != nil {
			return 0, errors.Join(err, c.Close())
		}
	}
	n, err := c.Conn.Write(b)
	c.trio.carried.Add(int64(n))
	return n, err
}

func (c *linkConn) Read(b []byte) (int, error) {
	c.busy = false
	return c.Conn.Read(b)
}
