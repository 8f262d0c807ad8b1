package raftgroup

import (
	"context"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/wait"
)

// breaking is a layer whose streams can break.
type breaking struct {
	*layer
	mu    sync.Mutex
	conns []net.Conn
	off   bool // no stream can be opened
}

func (b *breaking) Dial(addr raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	b.mu.Lock()
	off := b.off
	b.mu.Unlock()
	if off {
		time.Sleep(timeout)
		return nil, os.ErrDeadlineExceeded
	}
	return b.keep(b.layer.Dial(addr, timeout))
}

func (b *breaking) Accept() (net.Conn, error) { return b.keep(b.layer.Accept()) }

func (b *breaking) keep(c net.Conn, err error) (net.Conn, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil {
		b.conns = append(b.conns, c)
	}
	return c, err
}

// cut breaks all streams. Messages under way are lost.
func (b *breaking) cut(off bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range b.conns {
		_ = c.Close()
	}
	b.conns, b.off = nil, off
}

// TestStreamsBreak: streams break at any moment, members restart, and their logs are short. In the
// end all members agree. IMROUTE_SEED runs one seed again.
func TestStreamsBreak(t *testing.T) {
	seed := seed.Of(t)
	synctest.Test(t, func(t *testing.T) { breakStreams(t, rand.New(rand.NewPCG(seed, 0))) })
}

func breakStreams(t *testing.T, r *rand.Rand) {
	h := newHub()
	dirs, nodes, layers := map[wire.NodeID]string{}, map[wire.NodeID]*node{}, map[wire.NodeID]*breaking{}
	segments := r.IntN(2) * 64 << 10
	start := func(id wire.NodeID) {
		nodes[id] = open(t, h, id, dirs[id], func(c *Config) {
			layers[id] = &breaking{layer: c.Layer.(*layer)}
			c.Layer, c.SnapshotBytes, c.TrailingLogs, c.SegmentBytes = layers[id], 64, 1, segments
		})
	}
	for id := wire.NodeID(1); id <= 3; id++ {
		dirs[id] = t.TempDir()
		start(id)
		if err := nodes[id].Bootstrap(1, 2, 3); err != nil {
			t.Fatal(err)
		}
	}
	propose := func(wait time.Duration) bool {
		ctx, cancel := context.WithTimeout(t.Context(), wait)
		defer cancel()
		for _, n := range nodes {
			if _, _, err := n.Propose(ctx, num(1)); err == nil {
				return true
			}
		}
		return false
	}
	for range 60 {
		for range r.IntN(10) {
			propose(time.Duration(r.IntN(300)) * time.Millisecond)
		}
		id := wire.NodeID(1 + r.IntN(3))
		switch r.IntN(6) {
		case 0:
			layers[id].cut(true)
		case 1:
			layers[id].cut(false)
		case 2:
			for _, l := range layers {
				l.cut(false)
			}
		case 3:
			if err := nodes[id].Close(); err != nil {
				t.Fatal(err)
			}
			start(id)
		case 4:
			_ = nodes[id].Snapshot(t.Context()) // there may be nothing new
		}
		time.Sleep(time.Duration(r.IntN(1500)) * time.Millisecond)
	}
	for _, l := range layers {
		l.cut(false)
	}
	wait.Until(t, "a leader", func() bool { return propose(time.Second) })
	wait.Until(t, "all have applied the same", func() bool {
		var sums, last [4]uint64
		for id, n := range nodes {
			sums[id], _ = n.fsm.read()
			last[id] = n.raft.LastIndex()
		}
		return sums[1] == sums[2] && sums[2] == sums[3] && last[1] == last[2] && last[2] == last[3]
	})
	for _, n := range nodes {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
		select {
		case err := <-n.fatal:
			t.Error(err)
		default:
		}
	}
}
