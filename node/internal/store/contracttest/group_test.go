package contracttest

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/embedded"
	"imroute/raftfsm/raftgroup"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// hub connects the members of a group in memory.
type hub struct {
	mu     sync.Mutex
	layers map[raft.ServerAddress]*layer
}

type layer struct {
	alone
	hub    *hub
	accept chan net.Conn
}

func (l *layer) Accept() (net.Conn, error) {
	select {
	case c := <-l.accept:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *layer) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	l.hub.mu.Lock()
	other := l.hub.layers[to]
	l.hub.mu.Unlock()
	if other == nil {
		return nil, errors.New("no such member")
	}
	here, there := net.Pipe()
	select {
	case other.accept <- there:
		return here, nil
	case <-other.closed:
	case <-l.closed:
	case <-time.After(timeout):
	}
	return nil, errors.Join(net.ErrClosed, here.Close(), there.Close())
}

// member opens a member of a group of three that keeps little log.
func (h *hub) member(t *testing.T, dir string, id wire.NodeID, change ...func(*embedded.GroupConfig)) *embeddedStore {
	t.Helper()
	l := &layer{alone{make(chan struct{})}, h, make(chan net.Conn)}
	h.mu.Lock()
	h.layers[raft.ServerAddress(id.String())] = l
	h.mu.Unlock()
	cfg := embedded.GroupConfig{Dir: fmt.Sprint(dir, "/", id), Founders: []wire.NodeID{1, 2, 3}, Raft: raftgroup.Config{
		Local: id, Layer: l, Logger: slog.New(slog.DiscardHandler), Fatal: func(err error) { panic(err) },
		Heartbeat: 300 * time.Millisecond, Election: 300 * time.Millisecond, TrailingLogs: 1, SegmentBytes: 16 << 10,
	}}
	for _, f := range change {
		f(&cfg)
	}
	g, err := openEmbedded(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// TestMemberFarBehind: the log that a member needs is gone, so it gets the files of the state. It
// goes on from there, also if its process ends right after that.
func TestMemberFarBehind(t *testing.T) {
	tier.Long(t, "writes and copies many megabytes")
	dir, h := t.TempDir(), &hub{layers: map[raft.ServerAddress]*layer{}}
	members := map[wire.NodeID]*embeddedStore{}
	for id := range wire.NodeID(3) {
		members[id+1] = h.member(t, dir, id+1)
	}
	last := uint64(0)
	say := func(n int) {
		t.Helper()
		for end := last + uint64(n); last < end; {
			for _, g := range members {
				if !g.IsLeader() {
					continue
				}
				done := make(chan error, 1)
				g.Append([]store.Op{{Kind: store.Send, From: "alice", To: store.Address{Name: "bob"}, Sender: 1, ID: last + 1, Payload: make([]byte, 1000)}},
					func(_ []store.Answer, err error) { done <- err })
				if <-done == nil {
					last++
				}
			}
		}
	}
	close1 := func(id wire.NodeID) {
		t.Helper()
		if err := members[id].Close(); err != nil {
			t.Fatal(err)
		}
		delete(members, id)
	}
	same := func() {
		t.Helper()
		var want []store.Change
		for id, g := range members {
			wait.Until(t, fmt.Sprintf("member %d has all messages", id), func() bool { return g.Last() == store.At(last) })
			got := everything(t, g)
			if want == nil {
				want = got
			}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("member %d has other changes", id)
			}
		}
	}
	say(10)
	same()
	for range 3 {
		close1(3)
		for range 20 { // the log before the newest snapshots goes
			say(5)
			for _, g := range members {
				if err := g.Snapshot(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
		}
		say(3) // behind the snapshot, and in the files that are sent
		members[3] = h.member(t, dir, 3)
		same()
		if size := members[3].Stats().SnapshotBytes; size <= raftgroup.MarkSize {
			t.Error("the member got no files")
		}
		close1(3)
		members[3] = h.member(t, dir, 3)
		say(3)
		same()
	}
	for id := range members {
		close1(id)
	}
}

// TestMinority: a leader without a majority stores nothing, and nobody hears of such a message.
func TestMinority(t *testing.T) {
	dir, h := t.TempDir(), &hub{layers: map[raft.ServerAddress]*layer{}}
	var members []*embeddedStore
	for id := range wire.NodeID(3) {
		members = append(members, h.member(t, dir, id+1))
	}
	leader := leaderOf(t, members)
	last := leader.Last()
	for _, g := range members {
		if g != leader {
			if err := g.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
	done := make(chan error, 1)
	leader.Append([]store.Op{{Kind: store.Send, From: "alice", To: store.Address{Name: "bob"}, Sender: 1, ID: 1}},
		func(_ []store.Answer, err error) { done <- err })
	if err := <-done; err == nil {
		t.Error("one of three members is enough to store a message")
	}
	if some, _ := leader.Feed(t.Context(), last); len(some) > 0 {
		t.Errorf("the feed has %s, which no majority has", texts(some))
	}
	if err := leader.Close(); err != nil {
		t.Fatal(err)
	}
}

func leaderOf(t *testing.T, members []*embeddedStore) (leader *embeddedStore) {
	t.Helper()
	wait.Until(t, "a leader", func() bool {
		for _, g := range members {
			if g.IsLeader() {
				leader = g
			}
		}
		return leader != nil
	})
	return leader
}

// TestRecoverDropsOverruled: a deposed writer has more entries than its successor. A recovery
// applies them, so the successor's state must replace a state that is further on.
func TestRecoverDropsOverruled(t *testing.T) {
	h, dir := &hub{layers: map[raft.ServerAddress]*layer{}}, t.TempDir()
	recovered := func(id wire.NodeID, voters ...wire.NodeID) *embeddedStore {
		cfg := embedded.GroupConfig{Dir: fmt.Sprint(dir, "/", id), Raft: raftgroup.Config{Local: id, Logger: slog.New(slog.DiscardHandler)}}
		if err := embedded.Recover(cfg, voters); err != nil {
			t.Fatal(err)
		}
		return h.member(t, dir, id)
	}
	storeAlone := func(id wire.NodeID, messages uint64) {
		g, done := recovered(id, id), make(chan error, 1)
		wait.Until(t, "a writer", g.IsLeader)
		for n := range messages {
			op := store.Op{Kind: store.Send, From: "alice", To: store.Address{Name: "bob"}, Sender: uint64(id), ID: n + 1}
			g.Append([]store.Op{op}, func(_ []store.Answer, err error) { done <- err })
			if err := <-done; err != nil {
				t.Fatal(err)
			}
		}
		if err := g.Close(); err != nil {
			t.Fatal(err)
		}
	}
	storeAlone(1, 9)
	storeAlone(2, 0) // so its next term is higher
	storeAlone(2, 2)
	deposed, successor := recovered(1, 1, 2), recovered(2, 1, 2)
	wait.Until(t, "the deposed writer has the state of its successor", func() bool { return deposed.Last() == 2 })
	if err := errors.Join(deposed.Close(), successor.Close()); err != nil {
		t.Fatal(err)
	}
}
